/** Chooses how many HTLCs the peer of a new channel may offer. Each output that it may add raises our fee reserve. */
import type { ChannelData } from '../../../machines/channel/data.ts';
import { formatOf, type ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { FORMATS } from '../../../machines/commitment/formats.ts';
import type { Sat } from '../../../protocols/units.ts';
import { MIN_FEERATE_PER_KW, worstCloseSat } from '../../bitcoin/sweep/enforcement.ts';
import { formatSat } from '../../common/amounts.ts';
import type { LightningOptions } from '../options.ts';

/** A channel accepts this many HTLC outputs even if the wallet is empty. It is also eclair's default. */
export const MIN_HTLC_OUTPUTS = 30;

/**
 * The part of the wallet, in thousandths, that the worst force close of a new channel may cost.
 *
 * - A peer that knows `max_htlc_outputs` waits for a free slot, so a low limit costs it little. We count on only what
 *   is usually left of a wallet once its owner has opened channels.
 * - Another peer may fail its payments beyond the limit, so it gets half of one peer's share, which backs a forward.
 */
const PERMILLE = { waiting: 5n, other: 375n };

export type HtlcSlots = Pick<ChannelPolicy, 'maxAcceptedHtlcs' | 'maxHtlcOutputs'>;

/** Returns limits that fit the wallet. `knowsOutputLimit` is true if `option_htlc_output_limit` is negotiated. */
export function htlcSlotsFor(walletSat: Sat, format: ChannelFormat, knowsOutputLimit: boolean): HtlcSlots {
  const { maxAcceptedHtlcs } = FORMATS[format];
  const budgetSat = (walletSat * (knowsOutputLimit ? PERMILLE.waiting : PERMILLE.other)) / 1_000n;
  let count = maxAcceptedHtlcs;
  while (count > MIN_HTLC_OUTPUTS && worstCloseSat(format, count, MIN_FEERATE_PER_KW) > budgetSat) count--;
  if (!knowsOutputLimit) return { maxAcceptedHtlcs: count };
  return count < maxAcceptedHtlcs ? { maxAcceptedHtlcs, maxHtlcOutputs: count } : { maxAcceptedHtlcs };
}

/** Tells the owner that the wallet has lowered a new channel's `max_accepted_htlcs`, if it has. */
export function slotsWarning(
  data: ChannelData,
  options: Pick<LightningOptions, 'fitsHtlcsToWallet' | 'signer'>,
): string | undefined {
  const [format, { maxAcceptedHtlcs }] = [formatOf(data), data.local];
  const all = FORMATS[format].maxAcceptedHtlcs;
  // A validating signer has a lower limit of its own.
  if (options.fitsHtlcsToWallet !== true || options.signer.isRemote || maxAcceptedHtlcs === all) return undefined;
  const neededSat = (worstCloseSat(format, all, MIN_FEERATE_PER_KW) * 1_000n) / PERMILLE.other + 1n;
  return (
    `the channel accepts ${maxAcceptedHtlcs} HTLCs at once instead of ${all}, because the wallet is small, and the peer ` +
    `may fail payments beyond that number. For ${all} in later channels, keep ${formatSat(neededSat)} on chain, or set ` +
    `channel.max_accepted_htlcs`
  );
}
