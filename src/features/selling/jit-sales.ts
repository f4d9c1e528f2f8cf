/** Finds or opens a channel for each payment that is held (bLIP 52, "5. Channel Opening And Forwarding"). */
import { isOpen } from '../../../machines/channel/lifecycle.ts';
import { chainCostSat, forceCloseExtraSat } from '../../../machines/liquidity/sale-prices.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { maxOf, type Msat } from '../../../protocols/units.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { Selling } from './context.ts';
import { PRICE_VALID_MS, roomMsat, sharesOver, type JitPayment } from './jit-payments.ts';
import type { SaleOpenings } from './sale-openings.ts';
import type { Sale } from './sale-store.ts';

/** A probe may leave a channel that does not suit the next payment, so a buyer may have a second unpaid one. */
const MAX_UNPAID_OF_BUYER = 2;
/** An honest buyer pays within this time, which frees the budget for the payments that wait. */
const PAYS_WITHIN_MS = 30_000;

/** Must be called within a turn. A payment about which nothing can be decided yet stays held. */
export function deliverPayments(selling: Selling, openings: SaleOpenings, payments: readonly JitPayment[]): void {
  const { channels, sales, peers, wake } = selling;
  const nowMs = selling.options.clock.now();
  const served = new Set<LiveChannel>();
  for (const payment of payments) {
    const { buyer } = payment.reservation;
    if (!peers.isUp(buyer)) continue;
    const sold = channels.ofPeer(buyer).flatMap((channel) => {
      const sale = sales.ofChannel(channel.index);
      return sale === undefined ? [] : [{ sale, channel }];
    });
    const paid = sold.find(
      ({ sale, channel }) =>
        isJustPaid(sale, nowMs) && channel.lifecycle === 'normal' && roomMsat(channel) >= payment.amountMsat,
    )?.channel;
    if (paid !== undefined) {
      // A channel takes its HTLCs after this review, so only the next one knows the room that is left.
      if (served.has(paid)) wake();
      else if (paid.isUsable) {
        served.add(paid);
        release(selling, payment, paid, []);
      }
      continue;
    }
    if (sold.some(({ sale }) => sale.state === 'opening' || sale.state === 'forwarding')) continue;
    // A channel past its deadline takes no payment, or a buyer could keep it by stalling one after another.
    const unpaid = sold.filter(({ sale }) => sale.state === 'unpaid' && nowMs < sale.deadlineMs);
    const suited = unpaid.find(({ sale, channel }) => suits(sale, channel, payment));
    if (suited !== undefined) charge(selling, payment, suited.sale, suited.channel);
    else if (unpaid.length >= MAX_UNPAID_OF_BUYER) fail(selling, payment);
    else open(selling, openings, payment);
  }
}

/** A paid channel carries payments for free until all invoices that were made before its sale have expired. */
const isJustPaid = ({ paidAtMs }: Sale, nowMs: number): boolean =>
  paidAtMs !== undefined && nowMs < paidAtMs + PRICE_VALID_MS;

/** Tells whether this node has spliced money out of a channel, or is about to. */
const hasShrunk = ({ data: { formerFundings = [], splices = [], spliceRequest } }: LiveChannel): boolean =>
  formerFundings.some(({ localContributionSat }) => localContributionSat < 0n) ||
  [...splices, spliceRequest].some((splice) => splice !== undefined && splice.contribution.amountSat < 0n);

/** The fee of a small payment does not buy the channel that a large probe has opened. */
const suits = (sale: Sale, channel: LiveChannel, payment: JitPayment): boolean =>
  isOpen(channel.lifecycle) &&
  !hasShrunk(channel) &&
  (payment.capacitySat >= sale.capacitySat || payment.feeMsat >= sale.feeMsat) &&
  sharesOver(channel, payment) !== undefined;

function charge(selling: Selling, payment: JitPayment, sale: Sale, channel: LiveChannel): void {
  if (!channel.isUsable) return;
  const { paymentHash, feeMsat, parts } = payment;
  const extraSat = forceCloseExtraSat(channel.data.openingFeeratePerKw, parts.length, selling.options.channelPolicy);
  const riskSat = maxOf(sale.riskSat, sale.costSat + extraSat);
  if (!selling.capital.mayRisk(riskSat - sale.riskSat)) return fail(selling, payment);
  selling.sales.send(sale.id, { type: 'forward', paymentHash, feeMsat, numParts: parts.length, riskSat });
  release(selling, payment, channel, sharesOver(channel, payment) ?? []);
}

function open(selling: Selling, openings: SaleOpenings, payment: JitPayment): void {
  const { sales, capital, options } = selling;
  const { reservation, capacitySat, feeMsat, paymentHash, parts } = payment;
  const feerates = selling.feerates.now();
  if (feerates === undefined) return;
  // The node pays for no channel over which it would then refuse to forward.
  if (!selling.risk.mayUseUnconfirmed(reservation.buyer, payment.amountMsat - feeMsat, false))
    return fail(selling, payment);
  const nowMs = options.clock.now();
  const costSat = chainCostSat(feerates.fundingFeeratePerKw);
  const riskSat = costSat + forceCloseExtraSat(feerates.fundingFeeratePerKw, parts.length, options.channelPolicy);
  const reserveSat = selling.reserve.newChannelSat(parts.map(({ incoming }) => incoming));
  const shortage = capital.shortage(capacitySat, riskSat, reserveSat);
  if (shortage !== undefined) {
    const pending = sales.inState('opening', 'unpaid', 'forwarding');
    if (pending.some(({ createdAtMs }) => nowMs < createdAtMs + PAYS_WITHIN_MS)) return;
    capital.refuse(shortage);
    return fail(selling, payment);
  }
  const sale: Sale = {
    id: hexOf(options.randomBytes(16)),
    kind: 'jit',
    state: 'opening',
    buyer: reservation.buyer,
    capacitySat,
    leaseBlocks: reservation.params.min_lifetime,
    feeMsat,
    paymentHash,
    createdAtMs: nowMs,
    deadlineMs: reservation.expiresAtMs,
    attempts: 1,
    costSat,
    riskSat,
  };
  const [channel] = openings.begin([sale], feerates, payment);
  sales.set({ ...sale, channelIndex: channel?.index });
}

function release({ payments }: Selling, payment: JitPayment, channel: LiveChannel, sharesMsat: readonly Msat[]): void {
  const terms = { channelIndex: channel.index, cltvExpiryDelta: payment.reservation.cltvExpiryDelta };
  for (const [place, { key }] of payment.parts.entries())
    payments.inTurnApi.held.release(key, { extraFeeMsat: sharesMsat[place] ?? 0n, ...terms });
}

function fail({ payments }: Selling, { parts }: JitPayment): void {
  for (const { key } of parts) payments.inTurnApi.held.fail(key);
}
