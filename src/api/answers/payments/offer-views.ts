import { hexOf } from '../../../../protocols/hex.ts';
import { readInvoiceRequest } from '../../../../protocols/offer/invoice-request.ts';
import { invoiceExpiresAtMs, writeBolt12Invoice, type Bolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer, type Offer } from '../../../../protocols/offer/offer.ts';
import type { Code } from '../../../lightning/offers/code-store.ts';
import { fiatPriceOf } from '../../../lightning/offers/offer-price.ts';
import type { OwnOffer } from '../../../lightning/offers/offers.ts';
import type { Payout } from '../../../lightning/offers/payouts.ts';
import type { Output } from '../../contract.ts';
import type { NodeEvent } from '../../events.ts';
import type { Token } from '../../tokens/token.ts';
import { defined, seconds } from './payment-views.ts';
import { requestFactsOf } from './request-facts.ts';

export function offerView(offer: OwnOffer): Output<'offer'> {
  const { id, text, state, isSingleUse, uses, receivedMsat } = offer;
  const fields = readOffer(text);
  return defined({
    offerId: id,
    offer: text,
    status: state,
    amountMsat: fields.offerCurrency === undefined ? fields.offerAmount : undefined,
    price: fiatPriceOf(fields),
    maxQuantity: fields.offerQuantityMax,
    singleUse: isSingleUse,
    uses,
    receivedMsat,
    blinded: fields.offerPaths !== undefined,
    ...codeFacts(offer, fields),
  });
}

/** The code of a payout is worth its money, so of the restricted tokens only its maker sees it. */
export function payoutView(payout: Payout, caller: Token | undefined): Output<'payout'> {
  const { id, text, state, tokenId, maxFeeMsat, tries, paymentHash, problem } = payout;
  const fields = readInvoiceRequest(text);
  return defined({
    payoutId: id,
    request: caller === undefined || caller.id === tokenId ? text : undefined,
    status: state,
    amountMsat: fields.invreqAmountMsat ?? 0n,
    maxFeeMsat,
    tries,
    paymentHash: paymentHash && hexOf(paymentHash),
    problem,
    blinded: fields.invreqPaths !== undefined,
    ...codeFacts(payout, fields),
  });
}

const codeFacts = ({ label, tokenId, createdAtMs, expiresAtMs }: Code, { offerDescription, offerIssuer }: Offer) => ({
  description: offerDescription,
  issuer: offerIssuer,
  label,
  tokenId,
  createdAt: seconds(createdAtMs),
  expiresAt: expiresAtMs && seconds(expiresAtMs),
});

export function fetchedView(invoice: Bolt12Invoice): Output<'fetchinvoice'> {
  const text = writeBolt12Invoice(invoice);
  return defined({
    invoice: text,
    paymentHash: hexOf(invoice.invoicePaymentHash),
    amountMsat: invoice.invoiceAmountMsat,
    description: invoice.offerDescription,
    signedBy: hexOf(invoice.invoiceNodeId),
    ...requestFactsOf(text),
    expiresAt: seconds(invoiceExpiresAtMs(invoice)),
  });
}

export const offerEvent = ({ id, state, label, uses, receivedMsat }: OwnOffer, timeMs: number): NodeEvent =>
  defined({ type: 'offer', timeMs, offerId: id, label, status: state, uses, receivedMsat } as const);

export function payoutEvent({ id, state, label, tokenId, paymentHash, problem }: Payout, timeMs: number): NodeEvent {
  const progress = { status: state, paymentHash: paymentHash && hexOf(paymentHash), problem };
  return defined({ type: 'payout', timeMs, payoutId: id, label, tokenId, ...progress } as const);
}
