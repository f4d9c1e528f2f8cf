/** The rules in this file are those of BOLT 12, "Requirements for Invoice Requests". */
import { equals } from 'uint8arrays/equals';
import { sha256 } from '../crypto/hash.ts';
import type { BlindedPath } from '../onion/blinded-path.ts';
import { MAX_MSAT, type Msat } from '../units.ts';
import { OfferError } from './errors.ts';
import { REQUEST_FIELDS as FIELDS, type Bip353Name, type Having, type ValuesOf } from './fields.ts';
import { Form } from './form.ts';
import { merkleRoot, SIGNATURE_TYPES, withoutSignatures } from './merkle.ts';
import { checkOffer, offerId, offerOf, type Offer } from './offer.ts';
import {
  MAINNET,
  namedChain,
  requireChain,
  requireEntries,
  requireKnownFeatures,
  requireUnexpired,
  toMs,
  type Context,
} from './rules.ts';
import { requireSignature, signatureHash, type Sign } from './signature.ts';
import { fromText, toText } from './text.ts';

type Fields = ValuesOf<typeof FIELDS>;

/** A payer asks for an invoice with this. A request that answers no offer is a refund: its payer shows it as a code. */
export type InvoiceRequest = Having<Fields, 'invreqMetadata' | 'invreqPayerId'>;

const form = new Form('invoice request', FIELDS, [[0n, 159n], ...SIGNATURE_TYPES, [1_000_000_000n, 2_999_999_999n]]);

export const encodeInvoiceRequest = (request: InvoiceRequest): Uint8Array => form.encode(request);
export const writeInvoiceRequest = (request: InvoiceRequest): string => toText('lnr', form.encode(request));
export const readInvoiceRequest = (text: string): InvoiceRequest => decodeInvoiceRequest(fromText('lnr', text));

/** Reads a request and checks its signature. `checkRequest` or `checkRefund` then tells whether to answer it. */
export function decodeInvoiceRequest(bytes: Uint8Array): InvoiceRequest {
  const request = wellFormed(form.decode(bytes));
  // The BOLT forbids the writer of a refund to sign it, and LDK does not. Core Lightning signs it.
  if (isRefund(request) && request.signature === undefined) return request;
  const { signature } = form.having(request, 'signature');
  requireSignature('invoice request', merkleRoot(form.records(request)), signature, request.invreqPayerId);
  return request;
}

export const isRefund = (request: Offer): boolean =>
  request.offerIssuerId === undefined && request.offerPaths === undefined;

/** Returns the fields of a request that an invoice repeats: all but the signatures. */
export const requestOf = (answer: InvoiceRequest): InvoiceRequest =>
  form.having(form.fromRecords(withoutSignatures(form.records(answer))), 'invreqMetadata', 'invreqPayerId');

/** Returns the hash of those fields, also from an invoice. Core Lightning calls it `invreq_id`. */
export const requestId = (request: InvoiceRequest): Uint8Array => sha256(form.encode(requestOf(request)));

/** The payer adds this to an offer. */
export interface RequestTerms {
  /** Nobody else can guess these bytes. They keep the hidden fields of a payer proof secret. */
  readonly metadata: Uint8Array;
  /** The key is new for each request. */
  readonly payerId: Uint8Array;
  /** An offer without a price needs an amount. For others it may be more than the price. */
  readonly amountMsat?: Msat | undefined;
  /** The quantity is 1 by default, if the offer has quantities. */
  readonly quantity?: bigint | undefined;
  readonly payerNote?: string | undefined;
  readonly bip353Name?: Bip353Name | undefined;
}

/** Makes the request for an offer, signed by the key of `payerId`. Throws if the offer's issuer must refuse it. */
export function makeInvoiceRequest(offer: Offer, terms: RequestTerms, context: Context, sign: Sign): InvoiceRequest {
  checkOffer(offer, context);
  const { quantity = 1n } = terms;
  const request: InvoiceRequest = {
    ...offerOf(offer),
    invreqMetadata: terms.metadata,
    invreqChain: namedChain(context.chainHash),
    invreqAmountMsat: terms.amountMsat,
    invreqQuantity: offer.offerQuantityMax === undefined && quantity === 1n ? undefined : quantity,
    invreqPayerId: terms.payerId,
    invreqPayerNote: terms.payerNote,
    invreqBip353Name: terms.bip353Name,
  };
  requireQuantity(request);
  expectedAmountMsat(request);
  return finished(request, sign);
}

/** The payer of a refund says this about it. */
export interface RefundTerms extends Pick<RequestTerms, 'metadata' | 'payerId' | 'payerNote'> {
  readonly chainHash: Uint8Array;
  readonly amountMsat: Msat;
  readonly description: string;
  /** In seconds since 1970. */
  readonly absoluteExpiry?: bigint | undefined;
  readonly issuer?: string | undefined;
  /** The invoice comes by one of these paths. Without them it goes to the node `payerId`. */
  readonly paths?: readonly BlindedPath[] | undefined;
}

/** Makes a refund. LDK reads only one without a signature, and Core Lightning answers only one with a signature. */
export function makeRefund(terms: RefundTerms, sign?: Sign): InvoiceRequest {
  const refund: InvoiceRequest = {
    invreqMetadata: terms.metadata,
    offerDescription: terms.description,
    offerAbsoluteExpiry: terms.absoluteExpiry,
    offerIssuer: terms.issuer,
    invreqChain: namedChain(terms.chainHash),
    invreqAmountMsat: terms.amountMsat,
    invreqPayerId: terms.payerId,
    invreqPayerNote: terms.payerNote,
    invreqPaths: terms.paths,
  };
  expectedAmountMsat(refund);
  return finished(refund, sign);
}

/**
 * Returns the amount of the invoice that answers a request for this offer, or throws why there is none. The caller
 * checks by which path the request came. For an offer in a currency, `convertedMsat` is what all items cost now.
 */
export function checkRequest(request: InvoiceRequest, offer: Offer, context: Context, convertedMsat?: Msat): Msat {
  if (!equals(offerId(request), offerId(offer))) {
    throw new OfferError('bolt12_mismatch', 'The invoice request is for another offer.');
  }
  checkOffer(offer, context);
  requireRequestChain('invoice request', request, context);
  requireQuantity(request);
  const amountMsat = expectedAmountMsat(request);
  if (amountMsat !== undefined && offer.offerCurrency === undefined) return amountMsat;
  if (convertedMsat !== undefined) return covering(payable(convertedMsat), amountMsat);
  throw new OfferError(
    'bolt12_bad_amount',
    'The issuer has no exchange rate now. Try again later.',
    FIELDS.offerCurrency,
  );
}

/** Returns the amount of the invoice that answers a refund, or throws why there is none. */
export function checkRefund(refund: InvoiceRequest, context: Context): Msat {
  if (!isRefund(refund)) {
    throw new OfferError('bolt12_mismatch', 'This invoice request is no refund: it belongs to an offer.');
  }
  requireRequestChain('refund', refund, context);
  if (refund.offerAbsoluteExpiry !== undefined) {
    requireUnexpired('refund', toMs(refund.offerAbsoluteExpiry), context.nowMs, FIELDS.offerAbsoluteExpiry);
  }
  return payable(form.having(refund, 'invreqAmountMsat').invreqAmountMsat);
}

/**
 * Returns what a request asks to pay: its own amount, or else the price of its items. Returns undefined if only the
 * issuer knows that, because the price is in a currency. Throws if the amount is missing or below the price.
 */
export function expectedAmountMsat(request: InvoiceRequest): Msat | undefined {
  const { offerAmount, invreqAmountMsat: amountMsat } = request;
  if (offerAmount === undefined && amountMsat === undefined) {
    throw badAmount('The offer leaves the amount to the payer. Name one.');
  }
  if (offerAmount === undefined || request.offerCurrency !== undefined || isRefund(request)) {
    return amountMsat === undefined ? undefined : payable(amountMsat);
  }
  return covering(payable(offerAmount * (request.invreqQuantity ?? 1n)), amountMsat);
}

/** BOLT 12, "Requirements for Invoice Requests": a payer may name more than the expected amount, and not less. */
function covering(priceMsat: Msat, amountMsat: Msat | undefined): Msat {
  if (amountMsat === undefined || amountMsat >= priceMsat) return amountMsat ?? priceMsat;
  throw badAmount(`The offer asks for ${priceMsat} msat, which is more than ${amountMsat} msat.`);
}

/** An invoice names its chain in the request's field too. */
export function requireRequestChain(noun: string, request: Fields, { chainHash }: Context): void {
  requireChain(noun, [request.invreqChain ?? MAINNET], chainHash, FIELDS.invreqChain);
}

/** Returns the amount if an HTLC can carry it. */
export function payable(amountMsat: Msat): Msat {
  if (amountMsat > 0n && amountMsat <= MAX_MSAT) return amountMsat;
  throw badAmount(`An amount of ${amountMsat} msat cannot be paid.`);
}

const badAmount = (message: string): OfferError =>
  new OfferError('bolt12_bad_amount', message, FIELDS.invreqAmountMsat);

function requireQuantity({ offerQuantityMax: most, invreqQuantity: quantity }: Fields): void {
  const refusal = (message: string) => new OfferError('bolt12_bad_quantity', message, FIELDS.invreqQuantity);
  if (most === undefined) {
    if (quantity !== undefined) throw refusal('The offer is for a single item. Leave out the quantity.');
  } else if (quantity === undefined || quantity < 1n) {
    throw refusal('The offer needs a quantity of 1 or more.');
  } else if (most > 0n && quantity > most) {
    throw refusal(`The offer is for at most ${most} items at a time, not ${quantity}.`);
  }
}

function wellFormed(fields: Fields): InvoiceRequest {
  const request = form.having(fields, 'invreqMetadata', 'invreqPayerId');
  requireKnownFeatures(form.noun, request.invreqFeatures, FIELDS.invreqFeatures);
  requireEntries(form.noun, request.invreqPaths, 'paths', FIELDS.invreqPaths);
  if (!isRefund(request)) return request;
  const stray = (['offerChains', 'offerFeatures', 'offerQuantityMax'] as const).find(
    (name) => request[name] !== undefined,
  );
  if (stray !== undefined) {
    const field = FIELDS[stray];
    throw new OfferError('bolt12_malformed', `A refund must not have a field of type ${field.type}.`, field);
  }
  return form.having(request, 'invreqMetadata', 'invreqPayerId', 'invreqAmountMsat');
}

/** Signs a request, and returns it as its reader will have it. */
function finished(request: InvoiceRequest, sign: Sign | undefined): InvoiceRequest {
  const signature = sign?.(signatureHash('invoice request', merkleRoot(form.records(request))));
  return wellFormed(form.decode(form.encode({ ...request, signature })));
}
