import { fromString } from 'uint8arrays';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { writeBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer, type Offer } from '../../../../protocols/offer/offer.ts';
import { toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { formatPrice, invoicedMsat } from '../../../common/currencies.ts';
import { kindOf } from '../../../common/input/payment-code.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { OffersError } from '../../../lightning/offers/errors.ts';
import type { FetchTerms } from '../../../lightning/offers/fetch-invoice.ts';
import { fiatPriceOf } from '../../../lightning/offers/offer-price.ts';
import { noAddresses } from '../../../lightning/payments/addresses/addresses.ts';
import { paymentHashOf } from '../../../lightning/payments/payable.ts';
import type { PaymentKey } from '../../../lightning/payments/payment-keys.ts';
import { DEFAULT_TIMEOUT_SECONDS } from '../../../lightning/payments/payment-request.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import { RateError } from '../../../lightning/rates/rate.ts';
import type { Input, NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { defined, paymentView } from './payment-views.ts';

/** The API's method that pays an invoice, or asks for the invoice of an offer or an address and pays that. */
export function payApi(node: ApiNode): Pick<NodeApi, 'pay'> {
  // A payment that begins now is in flight at first.
  const view = (payment: PaymentRecord) => ({
    ...paymentView(payment, node),
    ...(payment.status === 'succeeded' && { alreadyPaid: true }),
  });
  return {
    pay: async (input, caller, hangup) => {
      const { quantity, payerNote, idempotencyKey, ...request } = input;
      const key = idempotencyKey === undefined ? undefined : keyOf(idempotencyKey, input, caller?.id);
      const earlier = key && node.payments.paymentOfKey(key);
      if (earlier !== undefined) return view(earlier);
      try {
        const asked = await invoiceToPay(node, request.invoice, { ...request, quantity, payerNote, hangup });
        return view(await node.payments.pay(defined({ key, ...request, ...asked }), caller?.id));
      } catch (error) {
        // Another call with the key may have paid meanwhile. An error would then say wrongly that nothing is paid.
        const meanwhile = key && node.payments.paymentOfKey(key);
        if (meanwhile === undefined) throw error;
        return view(meanwhile);
      }
    },
  };
}

/** The limits of fee and time are no terms of a key: a payer may raise them when it tries again. */
export function keyOf(
  key: string,
  { invoice, amountMsat, quantity = 1, payerNote }: Input<'pay'>,
  tokenId?: number,
): PaymentKey {
  const terms = JSON.stringify([invoice, amountMsat?.toString(), quantity, payerNote]);
  return { key, tokenId, terms: sha256(fromString(terms)) };
}

/** Returns the invoice that a code is or leads to, and the time that is left to pay it. */
export async function invoiceToPay(node: ApiNode, code: string, terms: FetchTerms) {
  const kind = kindOf(code);
  if (kind === 'offer') return invoiceOfOffer(node, readOffer(code), terms);
  if (kind === 'address' || kind === 'lnurl') return invoiceOfAddress(node, code, terms);
  if (terms.quantity === undefined && terms.payerNote === undefined) return { invoice: code };
  throw new ApiError('invalid', 'invalid_request', 'only an offer takes a quantity or a note, and this is an invoice');
}

async function invoiceOfAddress(node: ApiNode, code: string, terms: FetchTerms) {
  const { addresses = noAddresses, clock } = node.options;
  if ((terms.quantity ?? 1) !== 1) throw new ApiError('invalid', 'invalid_request', 'an address takes no quantity');
  const secondsLeft = countdown(clock, terms);
  const found = await addresses.resolve(code, terms);
  if (terms.hangup?.hasHappened === true) throw new OffersError('request_abandoned', 'the caller has hung up');
  if ('invoice' in found) {
    const { invoice, successAction } = found;
    if (successAction !== undefined) node.payments.successActions.add(paymentHashOf(invoice), successAction);
    return { invoice, isNew: true, timeoutSeconds: secondsLeft() };
  }
  const offer = readOffer(found.offer);
  // The domain can put any price into its record, and nobody would see that before it is paid.
  if (terms.amountMsat === undefined) {
    const priceMsat = offer.offerCurrency === undefined ? offer.offerAmount : undefined;
    const price = priceMsat === undefined ? '' : `, and this one asks for ${formatMsat(priceMsat)} sat or more`;
    throw new ApiError('invalid', 'amount_missing', `an address needs an amount${price}`);
  }
  return invoiceOfOffer(node, offer, { ...terms, bip353Name: found.bip353Name, timeoutSeconds: secondsLeft() });
}

async function invoiceOfOffer({ offers, rates, options: { clock } }: ApiNode, offer: Offer, terms: FetchTerms) {
  const secondsLeft = countdown(clock, terms);
  const isConverted = offer.offerCurrency !== undefined && terms.amountMsat === undefined;
  const check = isConverted ? await conversionCheck(rates, offer, terms) : undefined;
  const invoice = await offers.fetchInvoice(offer, { ...terms, timeoutSeconds: secondsLeft() });
  check?.(invoice.invoiceAmountMsat);
  return { invoice: writeBolt12Invoice(invoice), isNew: true, timeoutSeconds: secondsLeft() };
}

/**
 * Returns the function that refuses an amount above what an offer's price is worth at this node's own rate. The issuer
 * converts as it likes, and nobody would see that amount before it is paid.
 */
async function conversionCheck(rates: ApiNode['rates'], offer: Offer, { quantity = 1 }: FetchTerms) {
  const price = fiatPriceOf(offer, BigInt(quantity));
  if (price === undefined || rates.settings.sources.length === 0) {
    const hint =
      '`runnel fetchinvoice <offer>` shows what the issuer asks now; pay that invoice, or name --amount <sat>';
    throw new ApiError('invalid', 'amount_missing', "the offer's price is in another currency than bitcoin", { hint });
  }
  const worthMsat = invoicedMsat(price, (await rates.get(price.currency)).rate);
  const percent = rates.settings.maxSpreadPercent;
  return (askedMsat: Msat): void => {
    if (askedMsat <= toMsat(toSatCeil((worthMsat * BigInt(100 + percent)) / 100n))) return;
    const asked = `the issuer asks ${formatMsat(askedMsat)} sat for ${formatPrice(price)}`;
    throw new RateError(
      'rate_exceeded',
      `${asked}, over ${percent} % more than the ${formatMsat(worthMsat)} sat at your rate`,
    );
  };
}

/** Returns a function that tells how much of the caller's time is left, and at least a second. */
function countdown(clock: Clock, { timeoutSeconds = DEFAULT_TIMEOUT_SECONDS }: FetchTerms): () => number {
  const deadlineMs = clock.now() + timeoutSeconds * 1_000;
  return () => Math.max(1, Math.round((deadlineMs - clock.now()) / 1_000));
}
