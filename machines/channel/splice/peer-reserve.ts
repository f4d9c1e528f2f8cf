/**
 * Core Lightning keeps the original reserve after a splice, so the channel rules cannot require more. A peer could then
 * open a small channel, splice in, and cheat with almost nothing at stake. To prevent that without closing the channel,
 * we fail back HTLCs that would take the peer below the reserve for the new capacity.
 */
import { maxOf, minOf, toMsat, type Msat } from '../../../protocols/units.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import type { HtlcDetails } from '../../htlc/htlc.machine.ts';
import { balancesExcludingHtlcs, spendableMsat } from '../commitments/balances.ts';
import type { NegotiatedChannel } from '../data.ts';
import { channelReserve, type ChannelPolicy } from '../policy.ts';
import { onEachFunding, reserveFor } from './funding-views.ts';

/**
 * Returns the peer's balance minus its pending HTLCs and the reserve for the new capacity. Returns undefined if the
 * channel was never spliced.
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
 * Returns whether a received HTLC takes the peer below its reserve and must be failed. If several arrive together,
 * lower ids have priority.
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
 * Sets the peer's reserve in a channel view to the highest value that the peer might use: the original reserve, or the
 * reserve for the new capacity.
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
 * Returns the largest HTLC that the peer can offer now and that we would accept, assuming the higher of its two
 * possible reserves.
 */
export function receivableMsat(channel: NegotiatedChannel, htlcs: HtlcRows, policy: ChannelPolicy): Msat {
  const leftMsat = spareMsat(channel, htlcs, policy);
  if (leftMsat === undefined) return spendableMsat(channel, htlcs, 'remote');
  return onEachFunding(channel)
    .map((each) => spendableMsat(withKeptReserve(each), htlcs, 'remote'))
    .reduce(minOf, maxOf(leftMsat, 0n));
}
