/**
 * Limits the total value of a channel's HTLCs until a pending splice has enough confirmations. The HTLCs are at risk
 * because the peer can pin the splice in the mempool, and no commitment can confirm while the splice is pinned.
 * Requiring a minimum feerate would not prevent pinning, since the peer can lower the effective feerate with a large
 * witness or a low-fee parent.
 *
 * Dust HTLCs are exempt: they are never claimed on chain, and have their own limit.
 */
import { htlcSums } from '../../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasViableSplice } from '../../../../machines/channel/splice/double-spends.ts';
import { splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { sumOf, toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import type { LiveChannel } from '../live-channel.ts';

type Channel = Pick<LiveChannel, 'data' | 'htlcs'>;

/**
 * Returns whether a splice is pending. A splice is pending from the moment it is requested until either:
 * - it is confirmed and we have locked it, or
 * - it can no longer confirm.
 */
export const awaitsSplice = (data: ChannelData): boolean =>
  hasViableSplice(data)
    ? !splicesOf(data).some(({ isLockedLocally, confirmation }) => isLockedLocally && confirmation !== undefined)
    : data.spliceRequest !== undefined || data.spliceConstruction !== undefined;

/** Returns how much of an HTLC counts towards the splice exposure limit: the full amount, or 0 for a dust HTLC. */
export const exposedMsat = ({ data }: Channel, amountMsat: Msat): Msat =>
  amountMsat < toMsat(data.local.dustLimitSatoshis) ? 0n : amountMsat;

export const exposureMsat = ({ data, htlcs }: Channel): Msat =>
  sumOf(Array.from(htlcSums(data, htlcs, 'local'), ({ amountMsat, dustMsat }) => amountMsat - dustMsat));

/**
 * Returns an error message if the channel's HTLCs are worth more than `limitSat`, in which case a splice must not
 * start.
 */
export function exposureFault(channel: Channel, limitSat: Sat): string | undefined {
  const gotMsat = exposureMsat(channel);
  return gotMsat > toMsat(limitSat)
    ? `expected at most ${formatSat(limitSat)} in HTLCs during a splice, got ${formatMsat(gotMsat)}: try again when they are resolved`
    : undefined;
}

/**
 * Returns whether the incoming `htlc` exceeds the limit on the channel's total HTLC value during a splice. Unresolved
 * HTLCs that arrived after `htlc` are not counted. This way, the first HTLCs of a batch can be accepted even if the
 * whole batch exceeds the limit.
 */
export function exceedsSpliceExposure(channel: Channel, htlc: HtlcDetails, limitSat: Sat): boolean {
  if (!awaitsSplice(channel.data) || exposedMsat(channel, htlc.amountMsat) === 0n) return false;
  let restMsat = exposureMsat(channel);
  if (restMsat <= toMsat(limitSat)) return false;
  for (const { details, removal } of channel.htlcs.rows()) {
    const isAtStake = removal === undefined ? details.id <= htlc.id : removal.kind === 'fulfilled';
    if (details.direction === 'received' && !isAtStake) restMsat -= exposedMsat(channel, details.amountMsat);
  }
  return restMsat > toMsat(limitSat);
}
