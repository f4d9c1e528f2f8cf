import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { totalSat } from '../../../machines/interactive/construction.ts';
import { RESERVE_PER_CHANNEL_SAT } from '../../bitcoin/wallet/fee-reserve.ts';
import type { Rank } from '../channels/channel-ranking.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { unconfirmedPart } from '../channels/opening/awaited-change.ts';
import { channelOutputs } from './htlcs-at-stake.ts';

/**
 * These channels need no fee reserve:
 * - An inbound channel that is still being negotiated, since neither side is committed yet.
 * - A channel restored from a backup, since we have no commitment to fee-bump.
 * - An unconfirmed dual-funded channel, if our change output in the funding transaction covers the reserve. That output
 *   becomes available as soon as the channel confirms.
 */
const needsReserve = ({ lifecycle, data }: LiveChannel): boolean =>
  !data.isRecovered &&
  (lifecycle !== 'opening' || data.isOpener) &&
  totalSat(unconfirmedPart(data)?.outputs ?? []) < RESERVE_PER_CHANNEL_SAT;

const GROUPS = {
  needsReserve,
  closed: (channel) => needsReserve(channel) && channel.data.fundingSpend !== undefined,
  /** Unlike the others, these channels cannot be opened for free by an attacker who wants to raise our reserve. */
  funded: ({ data }) =>
    !data.isRecovered && data.fundingSpend === undefined && (data.isOpener || data.confirmation !== undefined),
  normal: ({ lifecycle }) => lifecycle === 'normal',
  public: ({ data }) => data.announce,
  zeroFee: ({ data }) => formatOf(data) === 'zero_fee',
  unspentZeroFee: ({ data }) => formatOf(data) === 'zero_fee' && data.fundingSpend === undefined,
} satisfies Record<string, (channel: LiveChannel) => boolean>;

export type ReserveGroup = keyof typeof GROUPS;

/** Sorts a channel into the groups that the fee reserve depends on. The cheapest to force close ranks first. */
export const reserveRankOf = (channel: LiveChannel): Rank<ReserveGroup> => ({
  groups: (Object.keys(GROUPS) as ReserveGroup[]).filter((group) => GROUPS[group](channel)),
  score: channel.lifecycle === 'normal' ? -BigInt(channelOutputs(channel).outputs?.max ?? 0) : 0n,
});
