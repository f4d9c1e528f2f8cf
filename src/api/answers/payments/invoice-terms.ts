/** Turns the input of a method that makes an invoice into the terms for `PaymentHub.createInvoice`. */
import { bytesOf } from '../../../../protocols/hex.ts';
import { invoicedMsat, worthOf, type FiatPrice } from '../../../common/currencies.ts';
import { readFiatPrice } from '../../../common/input/prices.ts';
import type { InvoiceRequest } from '../../../lightning/payments/receiving/invoice-maker.ts';
import { PRICED_EXPIRY_SECONDS } from '../../../lightning/rates/rate.ts';
import type { Input } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { invalidRequest } from '../../errors.ts';
import { defined } from './payment-views.ts';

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

/** Returns the terms that `invoice` and `holdinvoice` share. */
export async function invoiceTermsOf(
  node: Pick<ApiNode, 'rates'>,
  input: Omit<Input<'invoice'>, 'temporary'>,
): Promise<InvoiceRequest & { readonly label?: string }> {
  const { amountMsat, price, expirySeconds } = await amountTerms(node, input);
  const { description, descriptionHash, label, blind } = input;
  return defined({
    amountMsat,
    price,
    description,
    descriptionHash: descriptionHash === undefined ? undefined : bytesOf(descriptionHash),
    expirySeconds: input.expirySeconds ?? expirySeconds,
    label,
    blind,
  });
}
