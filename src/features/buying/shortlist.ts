import { slotsOf } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { dependsOnPeer, isOpen } from '../../../machines/channel/lifecycle.ts';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { receivableMsat } from '../../../machines/channel/splice/peer-reserve.ts';
import { isNearExposureLimit } from '../../../machines/channel/updates/fee-exposure.ts';
import { HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import type { Msat } from '../../../protocols/units.ts';
import { ChannelRanking, type Rank } from '../../lightning/channels/channel-ranking.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { awaitsSplice } from '../../lightning/channels/splicing/splice-exposure.ts';
import type { BuyerParts } from './parts.ts';

/** This is more than an invoice has route hints. */
const FIRST_PER_KIND = 6;
const GROWTH = 8;

const NO_HTLCS = new HtlcTable();

/** Returns what a channel could receive if it had no HTLCs in flight. */
export const idleReceivableMsat = ({ data }: LiveChannel, policy: ChannelPolicy): Msat =>
  receivableMsat(negotiated(data), NO_HTLCS, policy);

/** Channels are of one kind if payers find them in the same way, and the same limits apply to their HTLCs. */
function rankOf(channel: LiveChannel, policy: ChannelPolicy): Rank<string> | undefined {
  const { data, value, htlcs, lifecycle } = channel;
  const score = isOpen(lifecycle) ? idleReceivableMsat(channel, policy) : 0n;
  if (score === 0n) return undefined;
  const kind = [
    lifecycle,
    value.announcement === 'announced',
    value.connection === 'online',
    channel.isFunded,
    channel.isConfirmed && !dependsOnPeer(data),
    data.isJit,
    htlcs.size > 0,
    formatOf(data),
    slotsOf(data.local, 'output'),
    awaitsSplice(data),
    isNearExposureLimit(negotiated(data), policy, htlcs),
  ];
  return { groups: [kind.join()], score };
}

/** Finds the channels that decide whether a payment can arrive, so that an invoice need not examine all of a hub's. */
export class Shortlists {
  readonly #ranking: ChannelRanking;

  constructor({ channels, channelPolicy }: Pick<BuyerParts, 'channels' | 'channelPolicy'>) {
    this.#ranking = new ChannelRanking(channels, (channel) => rankOf(channel, channelPolicy));
  }

  /**
   * Examines the channels of each kind that have the most inbound liquidity. Repeats that with longer lists, until the
   * result is enough or covers every open channel with inbound liquidity.
   */
  examine<Result>(resultOf: (channels: LiveChannel[]) => Result, isEnough: (result: Result) => boolean): Result {
    const kinds = this.#ranking.groups();
    for (let perKind = FIRST_PER_KIND; ; perKind *= GROWTH) {
      const channels: LiveChannel[] = [];
      for (const kind of kinds) {
        const end = channels.length + perKind;
        for (const channel of this.#ranking.of(kind)) if (channels.push(channel) === end) break;
      }
      const result = resultOf(channels.sort((a, b) => a.index - b.index));
      if (isEnough(result) || kinds.every((kind) => this.#ranking.count(kind) <= perKind)) return result;
    }
  }
}
