/** Turns the input of a method that makes an invoice into the terms for `PaymentHub.createInvoice`. */
import { bytesOf } from '../../../../protocols/hex.ts';
import { invoicedMsat, worthOf, type FiatPrice } from '../../../common/currencies.ts';
import { readFiatPrice } from '../../../common/input/prices.ts';
import type { InvoiceRequest } from '../../../lightning/payments/receiving/invoice-maker.ts';
import { PRICED_EXPIRY_SECONDS } from '../../../lightning/rates/rate.ts';
import type { Input } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { invalidRequest } from '../../errors.ts';
import type { Token } from '../../tokens/token.ts';
import { defined } from './payment-views.ts';
import { readRouteHints } from './route-hints.ts';

type Asked = Pick<Input<'invoice'>, 'amountMsat' | 'price' | 'convertedAt'>;

/** Returns the price of an input, if it has one. Throws `ApiError` if it has an amount too. */
export function priceIn({ amountMsat, price }: Asked): FiatPrice | undefined {
  if (price === undefined) return undefined;
  if (amountMsat === undefined) return readFiatPrice(price);
  throw invalidRequest([{ field: 'price', message: 'expected either an amount or a price, got both' }]);
}

/** Returns the amount to ask for, and with a price its rate and the default expiry. Rejects with `RateError`. */
export async function amountTerms(
  { rates }: Pick<ApiNode, 'rates'>,
  asked: Asked,
): Promise<Pick<InvoiceRequest, 'amountMsat' | 'price' | 'expirySeconds'>> {
  const { amountMsat, convertedAt } = asked;
  const price = priceIn(asked);
  const expirySeconds = PRICED_EXPIRY_SECONDS;
  if (convertedAt !== undefined) {
    if (amountMsat === undefined) throw invalidRequest([{ field: 'convertedAt', message: 'expected amountMsat too' }]);
    const used = rates.recall(convertedAt.currency, convertedAt.rate);
    return { amountMsat, price: { amount: worthOf(amountMsat, used.currency, used.rate), ...used }, expirySeconds };
  }
  if (price === undefined) return amountMsat === undefined ? {} : { amountMsat };
  const used = await rates.get(price.currency);
  return { amountMsat: invoicedMsat(price, used.rate), price: { amount: price.amount, ...used }, expirySeconds };
}

type Terms = Input<'invoice'> & Pick<Input<'holdinvoice'>, 'holdBlocks'>;

/** The pairs of terms that exclude each other, with the reason. */
const CONFLICTS: readonly (readonly [keyof Terms, keyof Terms, string])[] = [
  ['routeHints', 'blind', 'route hints would reveal the node that blinded paths hide'],
  ['amp', 'blind', 'AMP does not work over blinded paths'],
  ['amp', 'preimage', 'the payer of an AMP invoice chooses the preimages'],
  ['amp', 'temporary', 'an AMP invoice stays with its payments'],
  ['finalCltvDelta', 'holdBlocks', 'each determines the other'],
];

/** lnd's default. */
const AMP_EXPIRY_SECONDS = 30 * 86_400;

/** Returns the terms of an invoice, except those of holding and deleting it. Rejects with `ApiError` or `RateError`. */
export async function invoiceTermsOf(
  node: ApiNode,
  input: Terms,
  caller?: Token,
): Promise<InvoiceRequest & { readonly label?: string }> {
  const isSet = (field: keyof Terms): boolean => (input[field] ?? false) !== false;
  for (const [field, other, reason] of CONFLICTS)
    if (isSet(field) && isSet(other))
      throw invalidRequest([{ field, message: `expected either ${field} or ${other}, since ${reason}` }]);
  const routeHints = input.routeHints && readRouteHints(node, input.routeHints, caller);
  const { amountMsat, price, expirySeconds } = await amountTerms(node, input);
  const { description, descriptionHash, label, blind, preimage, finalCltvDelta, amp: isAmp } = input;
  return defined({
    amountMsat,
    price,
    description,
    descriptionHash: descriptionHash === undefined ? undefined : bytesOf(descriptionHash),
    expirySeconds: input.expirySeconds ?? expirySeconds ?? (isAmp === true ? AMP_EXPIRY_SECONDS : undefined),
    label,
    blind,
    preimage: preimage === undefined ? undefined : bytesOf(preimage),
    routeHints,
    finalCltvDelta,
    isAmp,
  });
}
