/**
 * A peer can pin a splice in the mempools, and no commitment of the channel then gets into a block. No feerate rules
 * that out, since the peer can lower it by a large witness or a cheap parent of its input. So a channel carries only a
 * limited amount in HTLCs until its splice is deep. Dust is never claimed on chain, and has a limit of its own.
 */
import { htlcSums } from '../../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { splicesOf } from '../../../../machines/channel/splice/fundings.ts';
import { hasViableSplice } from '../../../../machines/channel/splice/rivals.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { sumOf, toMsat, toSatFloor, type Msat, type Sat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../live-channel.ts';

type Channel = Pick<LiveChannel, 'data' | 'htlcs'>;

/** Tells whether a splice has been asked for or can still confirm, unless this node has locked it and a block holds it. */
export const awaitsSplice = (data: ChannelData): boolean =>
  hasViableSplice(data)
    ? !splicesOf(data).some(({ isLockedLocally, confirmation }) => isLockedLocally && confirmation !== undefined)
    : data.spliceRequest !== undefined || data.spliceConstruction !== undefined;

/** Returns the part of an HTLC's amount that counts. */
export const exposedMsat = ({ data }: Channel, amountMsat: Msat): Msat =>
  amountMsat < toMsat(data.local.dustLimitSatoshis) ? 0n : amountMsat;

export const exposureMsat = ({ data, htlcs }: Channel): Msat =>
  sumOf(Array.from(htlcSums(data, htlcs, 'local'), ({ amountMsat, dustMsat }) => amountMsat - dustMsat));

/** Returns why no splice of the channel may begin now. */
export function exposureFault(channel: Channel, limitSat: Sat): string | undefined {
  const gotMsat = exposureMsat(channel);
  return gotMsat > toMsat(limitSat)
    ? `expected at most ${limitSat} sat in HTLCs during a splice, got ${toSatFloor(gotMsat)}: try again when they have ended`
    : undefined;
}

/** Tells whether a received HTLC must be failed. Of many that come together, the first ones fit. */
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
