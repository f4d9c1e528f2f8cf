/** Explains a refund that failed for lack of outbound liquidity, as the first refund of a new shop does. */
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import { minOf, sumOf, toMsat, toSatCeil, type Msat } from '../../protocols/units.ts';
import { formatMsat, formatSat } from '../common/amounts.ts';
import { defaultMaxFeeMsat } from '../lightning/payments/sending/fee-limit.ts';
import type { CoreContract, Input, Output } from './contract.ts';
import type { Answers } from './method.ts';

type Api = Answers<Pick<CoreContract, 'channels' | 'channel'>>;

/** This advice does not help if the amount that is left to refund limits the fees. */
const RAISE_FEE_LIMIT = /Raise the fee limit .*/;

/** Adds the missing amount and the remedy to the failure's message. Any other result is returned unchanged. */
export async function withShortfall(
  api: Api,
  request: Input<'refund'>,
  refund: Output<'refund'>,
): Promise<Output<'refund'>> {
  const { failure, leftMsat } = refund;
  if (failure?.code !== 'no_route' && failure?.code !== 'insufficient_balance') return refund;
  // The payment's own amount may be lower, since a refund falls back to the sale less the price of its channel.
  const { amountMsat: askedMsat } = decodeInvoice(request.invoice);
  const neededMsat = askedMsat ?? request.amountMsat ?? leftMsat;
  const forFeesMsat = (request.amountMsat ?? leftMsat) - neededMsat;
  if (
    askedMsat !== undefined &&
    forFeesMsat <= (request.maxFeeMsat ?? defaultMaxFeeMsat(askedMsat)) &&
    RAISE_FEE_LIMIT.test(failure.message)
  ) {
    const advice = 'The fees of a refund come out of the refunded amount, so ask for an invoice without an amount';
    return { ...refund, failure: { ...failure, message: failure.message.replace(RAISE_FEE_LIMIT, advice) } };
  }
  const { channels } = await api.channels({ state: 'normal' });
  const spendableMsat = sumOf(channels.map((channel) => channel.spendableMsat));
  if (spendableMsat >= neededMsat) return refund;
  const gaps =
    spendableMsat > 0n ? [] : await Promise.all(channels.map(({ channelId }) => belowReserve(api, channelId)));
  const gapMsat = gaps.length === 0 ? 0n : gaps.reduce(minOf);
  // This is a lower bound: the opener of a channel must also cover the commitment fee.
  const missing = formatSat(toSatCeil(neededMsat - spendableMsat + gapMsat));
  const reserve = gapMsat > 0n ? `, including ${formatSat(toSatCeil(gapMsat))} to reach the channel reserve` : '';
  const remedy = spendableMsat > 0n ? 'refund a smaller amount' : 'open a channel';
  const message =
    `${failure.message}. To refund ${formatMsat(neededMsat)}, the node needs at least ${missing} more in its ` +
    `channels${reserve}. Try again after receiving that much, or ${remedy}`;
  return { ...refund, failure: { ...failure, message } };
}

/** Returns how far our balance is below the reserve that the peer requires. */
async function belowReserve(api: Api, channel: string): Promise<Msat> {
  const { localMsat, limits } = await api.channel({ channel });
  const reserveMsat = toMsat(limits.remote?.channelReserveSat ?? 0n);
  return reserveMsat - minOf(reserveMsat, localMsat);
}
