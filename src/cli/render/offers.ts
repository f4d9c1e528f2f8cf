/** Renders offers and payouts for people. */
import { formatMsat } from '../../common/amounts.ts';
import { formatPrice } from '../../common/currencies.ts';
import { cut, list, table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { anyOr, DESCRIPTION_WIDTH, renderInvoice, requestLines, SHOWN_DIGITS, withTotal } from './payments.ts';

const codeLines = (code: Output<'offer' | 'payout'>) => ({
  description: code.description,
  issuer: code.issuer,
  label: code.label,
  'this node': code.blinded ? 'hidden behind blinded paths' : 'named in the code',
  'made by token': code.tokenId,
  expires: time(code.expiresAt),
});

export function renderOffer(offer: Output<'offer'>): string {
  const { maxQuantity } = offer;
  return list({
    offer: offer.offer,
    id: offer.offerId,
    status: offer.status,
    ...(offer.price ? { price: formatPrice(offer.price) } : { amount: anyOr(offer.amountMsat) }),
    quantity: maxQuantity === undefined ? undefined : maxQuantity === 0n ? 'any' : `up to ${maxQuantity}`,
    ...codeLines(offer),
    uses: offer.singleUse ? `${offer.uses} of 1` : offer.uses,
    received: formatMsat(offer.receivedMsat),
  });
}

/** A code does not fit a table, so a list of one shows all of it. */
export function renderOffers({ offers, total }: Output<'offers'>): string {
  if (total === 1 && offers[0] !== undefined) return renderOffer(offers[0]);
  const rows = offers.map((offer) => [
    offer.offerId.slice(0, SHOWN_DIGITS),
    offer.status,
    offer.price ? formatPrice(offer.price) : anyOr(offer.amountMsat),
    offer.uses,
    formatMsat(offer.receivedMsat),
    time(offer.createdAt),
    cut(offer.description ?? '', DESCRIPTION_WIDTH),
    offer.label,
  ]);
  const titles = ['OFFER ID', 'STATUS', 'AMOUNT', 'USES', 'RECEIVED', 'CREATED', 'DESCRIPTION', 'LABEL'];
  const none = 'No such offers; `runnel offer <amount in sat> <description>` makes one.';
  return withTotal(table(titles, rows, none), rows.length, total);
}

export const renderPayout = (payout: Output<'payout'>): string =>
  list({
    request: payout.request,
    id: payout.payoutId,
    status: payout.status === 'canceling' ? 'canceled, unless the payment in flight succeeds' : payout.status,
    amount: formatMsat(payout.amountMsat),
    'max fee': formatMsat(payout.maxFeeMsat),
    ...codeLines(payout),
    'payment hash': payout.paymentHash,
    problem: payout.problem,
  });

export function renderPayouts({ payouts, total }: Output<'payouts'>): string {
  if (total === 1 && payouts[0] !== undefined) return renderPayout(payouts[0]);
  const rows = payouts.map((payout) => [
    payout.payoutId.slice(0, SHOWN_DIGITS),
    payout.status,
    formatMsat(payout.amountMsat),
    time(payout.expiresAt),
    cut(payout.description ?? '', DESCRIPTION_WIDTH),
    payout.label,
  ]);
  const titles = ['PAYOUT ID', 'STATUS', 'AMOUNT', 'EXPIRES', 'DESCRIPTION', 'LABEL'];
  const none = 'No such payouts; `runnel payout <amount in sat> <description>` makes one.';
  return withTotal(table(titles, rows, none), rows.length, total);
}

export const renderFetched = (fetched: Output<'fetchinvoice'>): string =>
  list({
    invoice: fetched.invoice,
    'payment hash': fetched.paymentHash,
    amount: formatMsat(fetched.amountMsat),
    description: fetched.description,
    ...requestLines(fetched),
    'signed by': fetched.signedBy,
    expires: time(fetched.expiresAt),
  });

export const renderCollected = (invoice: Output<'sendinvoice'>): string =>
  `${renderInvoice(invoice)}${invoice.alreadyPaid === true ? '\n\nThis node has already claimed this payout. Nothing was received now.' : ''}`;
