/**
 * Makes the peer keep an adequate channel reserve after a splice. If the reserve did not grow with the capacity, a
 * malicious peer could open a small channel, splice in, and later cheat with almost nothing at stake.
 *
 * We cannot enforce a higher reserve as a protocol rule, because Core Lightning keeps the original reserve when the
 * capacity grows. Instead we compute a reserve from the new capacity, and fail back any HTLC that would take the peer
 * below that reserve. The channel stays open.
 */
import { maxOf, minOf, toMsat, type Msat } from '../../../protocols/units.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import type { HtlcDetails } from '../../htlc/htlc.machine.ts';
import { balancesExcludingHtlcs, spendableMsat } from '../commitments/balances.ts';
import type { NegotiatedChannel } from '../data.ts';
import { channelReserve, type ChannelPolicy } from '../policy.ts';
import { onEachFunding, reserveFor } from './funding-views.ts';

/**
 * Returns the peer's spare balance: its balance minus its pending HTLCs and its channel reserve. The reserve is
 * computed from the capacity after the splice. Returns undefined if the channel has no past or pending splice.
 */
function spareMsat(channel: NegotiatedChannel, htlcs: HtlcRows, policy: ChannelPolicy): Msat | undefined {
  if (channel.formerFundings === undefined && channel.splices === undefined) return undefined;
  return onEachFunding(channel)
    .map((each) => {
      const reserveSat = minOf(reserveFor(each.fundingSatoshis, each), channelReserve(each.fundingSatoshis, policy));
      return balancesExcludingHtlcs(each, htlcs).remoteMsat - toMsat(reserveSat);
    })
    .reduce(minOf);
}

/**
 * Returns whether we must fail a received HTLC because it takes the peer's balance below the channel reserve. If the
 * peer can afford only some of its HTLCs, the HTLCs with lower ids take priority.
 */
export function breaksPeerReserve(
  channel: NegotiatedChannel,
  htlcs: HtlcRows,
  { id }: Pick<HtlcDetails, 'id'>,
  policy: ChannelPolicy,
): boolean {
  let leftMsat = spareMsat(channel, htlcs, policy);
  if (leftMsat === undefined || leftMsat >= 0n) return false;
  for (const { details, removal } of htlcs.rows()) {
    const isPaid = removal?.kind === 'fulfilled';
    if (details.direction === 'offered') leftMsat += isPaid ? details.amountMsat : 0n;
    else if (!isPaid && (removal !== undefined || details.id > id)) leftMsat += details.amountMsat;
  }
  return leftMsat < 0n;
}

/**
 * Returns a copy of the channel in which the peer's channel reserve is the higher of two amounts: the original reserve,
 * and the reserve for the capacity after the splice. Implementations differ in which of the two reserves they keep.
 */
function withKeptReserve(each: NegotiatedChannel): NegotiatedChannel {
  const openingSat = each.formerFundings?.[0]?.localReserveSatoshis;
  const channelReserveSatoshis =
    openingSat === undefined
      ? each.local.channelReserveSatoshis
      : maxOf(openingSat, reserveFor(each.fundingSatoshis, each));
  return { ...each, splices: undefined, local: { ...each.local, channelReserveSatoshis } };
}

/**
 * Returns the amount of the largest HTLC that we can receive from the peer now. After a splice, the peer may keep
 * either the original reserve or a recomputed reserve, so we assume whichever is higher.
 */
export function receivableMsat(channel: NegotiatedChannel, htlcs: HtlcRows, policy: ChannelPolicy): Msat {
  const leftMsat = spareMsat(channel, htlcs, policy);
  if (leftMsat === undefined) return spendableMsat(channel, htlcs, 'remote');
  return onEachFunding(channel)
    .map((each) => spendableMsat(withKeptReserve(each), htlcs, 'remote'))
    .reduce(minOf, maxOf(leftMsat, 0n));
}
