import { equals, fromString } from 'uint8arrays';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { INVOICE_FIELDS } from '../../../../protocols/offer/fields.ts';
import { invoiceForm, readStoredInvoice, writeBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { readOffer, type Offer } from '../../../../protocols/offer/offer.ts';
import { writePayerProof } from '../../../../protocols/offer/payer-proof.ts';
import { sumOf, toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { formatPrice, invoicedMsat } from '../../../common/currencies.ts';
import { kindOf } from '../../../common/input/payment-code.ts';
import { refundAmountsOf } from '../../../common/paid-amount.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { OffersError } from '../../../lightning/offers/errors.ts';
import type { FetchTerms } from '../../../lightning/offers/offer-hub.ts';
import { fiatPriceOf } from '../../../lightning/offers/offer-price.ts';
import { noAddresses } from '../../../lightning/payments/addresses/addresses.ts';
import { PaymentError, stillInFlight } from '../../../lightning/payments/errors.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import { defaultMaxFeeMsat } from '../../../lightning/payments/sending/fee-limit.ts';
import type { IdempotencyKey } from '../../../lightning/payments/sending/idempotency-keys.ts';
import { paymentHashOf } from '../../../lightning/payments/sending/payable.ts';
import { DEFAULT_TIMEOUT_SECONDS } from '../../../lightning/payments/sending/payment-request.ts';
import { RateError } from '../../../lightning/rates/rate.ts';
import type { Input, NodeApi, Output } from '../../contract.ts';
import { DEFAULT_PROOF_PARTS, PROOF_PARTS } from '../../contract/payer-proof.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { aliasOf } from '../channels/shown-channel.ts';
import { findHash } from '../refs/find-hash.ts';
import { defined, paymentView, routeView } from './payment-views.ts';

/** The API's methods that pay, estimate, prove and refund. For an offer or an address, `pay` first asks for an invoice. */
export function payApi(node: ApiNode): Pick<NodeApi, 'pay' | 'estimatepayment' | 'payerproof' | 'refund'> {
  const { options, payments } = node;
  // A payment that begins now is in flight at first.
  const view = (payment: PaymentRecord) => ({
    ...paymentView(payment, node),
    ...(payment.status === 'succeeded' && { alreadyPaid: true }),
  });
  return {
    pay: async (input, caller, hangup) => {
      const { quantity, payerNote, idempotencyKey, ...request } = input;
      const key = idempotencyKey === undefined ? undefined : keyOf(idempotencyKey, input, caller?.id);
      const earlier = key && payments.paymentOfKey(key);
      if (earlier !== undefined) return view(earlier);
      try {
        const asked = await invoiceToPay(node, request.invoice, { ...request, quantity, payerNote, hangup });
        return view(await payments.pay(defined({ key, ...request, ...asked }), caller?.id));
      } catch (error) {
        // Another call with the key may have paid meanwhile. An error would then say wrongly that nothing is paid.
        const meanwhile = key && payments.paymentOfKey(key);
        if (meanwhile === undefined) throw error;
        return view(meanwhile);
      }
    },
    // This plans a payment as `pay` does, and stops before the first HTLC.
    async estimatepayment({ invoice: code, maxFeeMsat, ...terms }, _, hangup) {
      const { inTurnApi } = node.payments;
      // Without rates, `pay` refuses an offer in another currency, since nobody would see its amount. This caller does.
      const invoice =
        kindOf(code) === 'offer' && node.rates.settings.sources.length === 0
          ? writeBolt12Invoice(await node.offers.fetchInvoice(readOffer(code), { hangup, ...terms }))
          : (await invoiceToPay(node, code, { hangup, ...terms })).invoice;
      const paymentHash = paymentHashOf(invoice);
      const { amountMsat, payee, description, search } = await inTurnApi.command(() => {
        // This comes before the expiry, which would invite the payer to ask for another invoice and pay again.
        const state = inTurnApi.payments.stateOf(paymentHash);
        if (state === 'succeeded') throw paidBefore(invoice !== code);
        if (state !== undefined && state !== 'failed') throw stillInFlight(hexOf(paymentHash));
        return inTurnApi.plan(defined({ invoice, amountMsat: terms.amountMsat, maxFeeMsat }));
      });
      const result = node.router.findParts(search.request, search.maxParts);
      if (!result.found) throw new ApiError('refused', 'no_route', `no route: ${result.cause}`);
      return {
        invoice,
        paymentHash: hexOf(paymentHash),
        destination: payee,
        amountMsat,
        feeMsat: sumOf(result.parts.map(({ route }) => routeView(route).feeMsat)),
        maxFeeMsat: maxFeeMsat ?? defaultMaxFeeMsat(amountMsat),
        ...defined({ description, destinationAlias: aliasOf(node, payee) }),
        ...(search.request.blindedPaths !== undefined && { blinded: true }),
      };
    },
    // This stores nothing: the payer's key follows from the seed and the invoice.
    payerproof: async ({ paymentHash: digits, show = DEFAULT_PROOF_PARTS, note }, caller) => {
      const paymentHash = findHash(payments, 'payment', digits, caller?.id);
      const { invoice: text, preimage, status, tokenId } = payments.getPayment(paymentHash);
      // A proof speaks for the payer, so a token makes one only for what it paid itself.
      if (caller !== undefined && tokenId !== caller.id) {
        throw new ApiError('notFound', 'payment_unknown', `this token made no payment with the payment hash ${digits}`);
      }
      if (status !== 'succeeded' || preimage === undefined) throw noProof('the payment has not succeeded');
      if (text?.startsWith('lni1') !== true) throw noProof('it was not made for an offer or a payout', PREIMAGE_HINT);
      const invoice = readStoredInvoice(text);
      const signer = options.signer.offers;
      const key = (['node', { role: 'payer', metadata: invoice.invreqMetadata }] as const).find((each) =>
        equals(signer.publicKey(each), invoice.invreqPayerId),
      );
      if (key === undefined) throw noProof('another node requested its invoice', PREIMAGE_HINT);

      const words = show.split(',');
      const names = PROOF_PARTS.filter((part) => words.includes(part)).flatMap((part) => FIELDS_OF[part]);
      // Without its chain, a payment on a test network would look like one on mainnet.
      const chosen = words.includes('all')
        ? invoiceForm.records(invoice)
        : [INVOICE_FIELDS.invreqChain, ...names.map((name) => INVOICE_FIELDS[name])];
      const terms = { preimage, note, shown: chosen.map(({ type }) => type) };
      return {
        paymentHash: hexOf(paymentHash),
        proof: writePayerProof(invoice, terms, (hash) => signer.sign(hash, key)),
      };
    },
    refund: async ({ paymentHash: digits, ...request }, caller): Promise<Output<'refund'>> => {
      const paymentHash = findHash(payments, 'invoice', digits, caller?.id);
      const payment = await payments.refund({ ...defined(request), paymentHash }, caller?.id);
      return { ...paymentView(payment, node), ...refundAmountsOf(payments.getInvoice(paymentHash)) };
    },
  };
}

/** The limits of fee and time are no terms of a key: a payer may raise them when it tries again. */
export function keyOf(
  key: string,
  { invoice, amountMsat, quantity = 1, payerNote }: Input<'pay'>,
  tokenId?: number,
): IdempotencyKey {
  const terms = JSON.stringify([invoice, amountMsat?.toString(), quantity, payerNote]);
  return { key, tokenId, terms: sha256(fromString(terms)) };
}

/** Returns the invoice that a code is or leads to, and the time that is left to pay it. */
export async function invoiceToPay(node: ApiNode, code: string, terms: FetchTerms) {
  const kind = kindOf(code);
  if (kind === 'offer') return invoiceOfOffer(node, readOffer(code), terms);
  if (kind === 'address' || kind === 'lnurl') return invoiceOfAddress(node, code, terms);
  if (terms.quantity === undefined && terms.payerNote === undefined) return { invoice: code };
  throw new ApiError(
    'invalid',
    'invalid_request',
    'a quantity or a note applies only to an offer, and this is an invoice',
  );
}

async function invoiceOfAddress(node: ApiNode, code: string, terms: FetchTerms) {
  const { addresses = noAddresses, clock } = node.options;
  if ((terms.quantity ?? 1) !== 1)
    throw new ApiError('invalid', 'invalid_request', 'a quantity does not apply to a Lightning address');
  const secondsLeft = countdown(clock, terms);
  const found = await addresses.resolve(code, terms);
  if (terms.hangup?.hasHappened === true) throw new OffersError('request_abandoned', 'the caller has disconnected');
  if ('invoice' in found) {
    const { invoice, successAction } = found;
    if (successAction !== undefined) node.payments.successActions.add(paymentHashOf(invoice), successAction);
    return { invoice, isNew: true, timeoutSeconds: secondsLeft() };
  }
  const offer = readOffer(found.offer);
  // The domain can put any price into its record, and nobody would see that before it is paid.
  if (terms.amountMsat === undefined) {
    const priceMsat = offer.offerCurrency === undefined ? offer.offerAmount : undefined;
    const price = priceMsat === undefined ? '' : `, and this one asks for ${formatMsat(priceMsat)} or more`;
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
      "`runnel fetchinvoice <offer>` shows the issuer's current price; pay that invoice, or set --amount <sat>";
    throw new ApiError('invalid', 'amount_missing', 'the offer is priced in a currency other than bitcoin', { hint });
  }
  const worthMsat = invoicedMsat(price, (await rates.get(price.currency)).rate);
  const percent = rates.settings.maxSpreadPercent;
  return (askedMsat: Msat): void => {
    if (askedMsat <= toMsat(toSatCeil((worthMsat * BigInt(100 + percent)) / 100n))) return;
    const asked = `the issuer asks ${formatMsat(askedMsat)} for ${formatPrice(price)}`;
    throw new RateError(
      'rate_exceeded',
      `${asked}, over ${percent} % more than the ${formatMsat(worthMsat)} at your rate`,
    );
  };
}

/** Returns a function that tells how much of the caller's time is left, and at least a second. */
function countdown(clock: Clock, { timeoutSeconds = DEFAULT_TIMEOUT_SECONDS }: FetchTerms): () => number {
  const deadlineMs = clock.now() + timeoutSeconds * 1_000;
  return () => Math.max(1, Math.round((deadlineMs - clock.now()) / 1_000));
}

const paidBefore = (isFetched: boolean): Error =>
  isFetched
    ? new PaymentError('payment_hash_used', 'the payee has sent an invoice that this node has paid before')
    : new ApiError('conflict', 'already_paid', 'this node has paid this invoice already');

const FIELDS_OF: Readonly<Record<(typeof PROOF_PARTS)[number], readonly (keyof typeof INVOICE_FIELDS)[]>> = {
  amount: ['invoiceAmountMsat'],
  description: ['offerDescription'],
  issuer: ['offerIssuer', 'offerIssuerId'],
  time: ['invoiceCreatedAt'],
  quantity: ['invreqQuantity'],
  note: ['invreqPayerNote'],
  address: ['invreqBip353Name'],
};

const PREIMAGE_HINT = 'the invoice and its preimage show that it was paid, but not by whom: see `runnel payment`';

const noProof = (reason: string, hint?: string): ApiError =>
  new ApiError('refused', 'proof_unavailable', `this payment has no payer proof: ${reason}`, hint ? { hint } : {});
