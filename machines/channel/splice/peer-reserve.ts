/**
 * Core Lightning keeps the reserve of the opening after a splice, so a channel demands no more than that. A peer could
 * then open a small channel, splice in, and cheat with next to nothing at stake. So this node fails back the HTLCs that
 * take the peer below the reserve of the new capacity, which closes no channel.
 */
import { maxOf, minOf, toMsat, type Msat } from '../../../protocols/units.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import type { HtlcDetails } from '../../htlc/htlc.machine.ts';
import { balancesBeside, spendableMsat } from '../commitments/balances.ts';
import type { NegotiatedChannel } from '../data.ts';
import { channelReserve, type ChannelPolicy } from '../policy.ts';
import { onEachFunding, reserveFor } from './fundings.ts';

/** Returns how far the peer's balance beside its HTLCs is above that reserve, or undefined without a splice. */
function spareMsat(channel: NegotiatedChannel, htlcs: HtlcRows, policy: ChannelPolicy): Msat | undefined {
  if (channel.formerFundings === undefined && channel.splices === undefined) return undefined;
  return onEachFunding(channel)
    .map((each) => {
      const reserveSat = minOf(reserveFor(each.fundingSatoshis, each), channelReserve(each.fundingSatoshis, policy));
      return balancesBeside(each, htlcs).remoteMsat - toMsat(reserveSat);
    })
    .reduce(minOf);
}

/** Tells whether a received HTLC must be failed. Of many that come together, the first ones fit. */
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

/** Returns the channel on one funding with the highest reserve that the peer may keep there: the opening's, or the new one. */
function withKeptReserve(each: NegotiatedChannel): NegotiatedChannel {
  const openingSat = each.formerFundings?.[0]?.localReserveSatoshis;
  const channelReserveSatoshis =
    openingSat === undefined
      ? each.local.channelReserveSatoshis
      : maxOf(openingSat, reserveFor(each.fundingSatoshis, each));
  return { ...each, splices: undefined, local: { ...each.local, channelReserveSatoshis } };
}

/** Returns the largest HTLC that the peer can offer now, whichever reserve it keeps, and that this node would not fail. */
export function receivableMsat(channel: NegotiatedChannel, htlcs: HtlcRows, policy: ChannelPolicy): Msat {
  const leftMsat = spareMsat(channel, htlcs, policy);
  if (leftMsat === undefined) return spendableMsat(channel, htlcs, 'remote');
  return onEachFunding(channel)
    .map((each) => spendableMsat(withKeptReserve(each), htlcs, 'remote'))
    .reduce(minOf, maxOf(leftMsat, 0n));
}
