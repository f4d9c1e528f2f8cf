/** The rules in this file are those of BOLT 12, "Invoices". */
import { equals } from 'uint8arrays/equals';
import type { PayablePath } from '../onion/blinded-path.ts';
import type { Msat } from '../units.ts';
import { FEATURES, hasFeature, requiresFeature } from '../wire/features.ts';
import { OfferError } from './errors.ts';
import { INVOICE_FIELDS as FIELDS, type Having, type ValuesOf } from './fields.ts';
import { Form } from './form.ts';
import {
  expectedAmountMsat,
  payable,
  requestId,
  requestOf,
  requireRequestChain,
  type InvoiceRequest,
} from './invoice-request.ts';
import { merkleRoot } from './merkle.ts';
import { requireEntries, requireKnownFeatures, requireUnexpired, toMs, unknownEvenBit, type Context } from './rules.ts';
import { requireSignature, signatureHash, type Sign } from './signature.ts';
import { fromText, toText } from './text.ts';

const REQUIRED = [
  'invreqMetadata',
  'invreqPayerId',
  'invoicePaths',
  'invoiceBlindedPay',
  'invoiceCreatedAt',
  'invoicePaymentHash',
  'invoiceAmountMsat',
  'invoiceNodeId',
  'signature',
] as const;

/** An invoice of BOLT 12 answers a request, whose fields it repeats. It is paid over blinded paths. */
export type Bolt12Invoice = Having<ValuesOf<typeof FIELDS>, (typeof REQUIRED)[number]>;

export const DEFAULT_RELATIVE_EXPIRY_SECONDS = 7_200;

export const invoiceForm = new Form('invoice', FIELDS);

export const encodeBolt12Invoice = (invoice: Bolt12Invoice): Uint8Array => invoiceForm.encode(invoice);
export const writeBolt12Invoice = (invoice: Bolt12Invoice): string => toText('lni', encodeBolt12Invoice(invoice));
export const readBolt12Invoice = (text: string): Bolt12Invoice => decodeBolt12Invoice(fromText('lni', text));
/** Reads an invoice that this node has made or checked before. The signature, which costs most, is not checked again. */
export const readStoredInvoice = (text: string): Bolt12Invoice => wellFormed(fromText('lni', text));

/** Reads an invoice and checks its signature. `checkInvoice` and `checkAnswer` then tell whether to pay it. */
export function decodeBolt12Invoice(bytes: Uint8Array): Bolt12Invoice {
  const invoice = wellFormed(bytes);
  requireSignature('invoice', merkleRoot(invoiceForm.records(invoice)), invoice.signature, invoice.invoiceNodeId);
  return invoice;
}

/** The payee adds this to a request. */
export interface InvoiceTerms {
  /** The best path comes first. */
  readonly paths: readonly PayablePath[];
  /** In seconds since 1970. */
  readonly createdAt: number;
  /** In seconds after `createdAt`. */
  readonly relativeExpiry?: number | undefined;
  readonly paymentHash: Uint8Array;
  /** `checkRequest` or `checkRefund` gives the amount. */
  readonly amountMsat: Msat;
  /** This is the offer's `offerIssuerId`, or else the last blinded id of the path by which the request came. */
  readonly nodeId: Uint8Array;
  readonly features?: Uint8Array | undefined;
}

/** Makes the invoice for a request, signed by the key of `nodeId`. Throws if the payer must refuse it. */
export function makeInvoice(request: InvoiceRequest, terms: InvoiceTerms, sign: Sign): Bolt12Invoice {
  const { paths, relativeExpiry } = terms;
  const fields = {
    ...requestOf(request),
    invoicePaths: paths.map(({ path }) => path),
    invoiceBlindedPay: paths.map(({ payInfo }) => payInfo),
    invoiceCreatedAt: BigInt(terms.createdAt),
    invoiceRelativeExpiry: relativeExpiry === DEFAULT_RELATIVE_EXPIRY_SECONDS ? undefined : relativeExpiry,
    invoicePaymentHash: terms.paymentHash,
    invoiceAmountMsat: terms.amountMsat,
    invoiceFeatures: terms.features,
    invoiceNodeId: terms.nodeId,
  };
  const signature = sign(signatureHash('invoice', merkleRoot(invoiceForm.records(fields))));
  const invoice = wellFormed(invoiceForm.encode({ ...fields, signature }));
  checkAnswer(invoice, request);
  return invoice;
}

/** Throws unless a node on this chain can pay the invoice now. */
export function checkInvoice(invoice: Bolt12Invoice, context: Context): void {
  requireRequestChain('invoice', invoice, context);
  requireUnexpired('invoice', invoiceExpiresAtMs(invoice), context.nowMs, FIELDS.invoiceRelativeExpiry);
  payable(invoice.invoiceAmountMsat);
}

/**
 * Throws unless the invoice answers the request. `sentTo` has the last blinded ids of the offer's paths by which the
 * request was sent. The caller checks by which path the invoice came, and the amount if the price is in a currency.
 */
export function checkAnswer(invoice: Bolt12Invoice, request: InvoiceRequest, sentTo?: readonly Uint8Array[]): void {
  if (!equals(requestId(invoice), requestId(request))) {
    throw new OfferError('bolt12_mismatch', 'The invoice does not repeat the request that it answers.');
  }
  requireIssuer(invoice, sentTo ?? pathEnds(request));
  const expectedMsat = expectedAmountMsat(request);
  if (expectedMsat === undefined || expectedMsat === invoice.invoiceAmountMsat) return;
  const message = `The invoice is for ${invoice.invoiceAmountMsat} msat, but ${expectedMsat} msat were agreed.`;
  throw new OfferError('bolt12_bad_amount', message, FIELDS.invoiceAmountMsat);
}

/**
 * Throws unless the invoice's key is the offer's, or for an offer without a key one of `pathEnds`. Otherwise anybody
 * could sign an invoice that shows the offer of another.
 */
export function requireIssuer(
  { offerIssuerId, invoiceNodeId }: Pick<Bolt12Invoice, 'offerIssuerId' | 'invoiceNodeId'>,
  pathEnds?: readonly Uint8Array[],
): void {
  const issuers = offerIssuerId === undefined ? pathEnds : [offerIssuerId];
  if (issuers === undefined || issuers.some((id) => equals(id, invoiceNodeId))) return;
  throw new OfferError('bolt12_mismatch', "The invoice is not signed by the offer's issuer.", FIELDS.invoiceNodeId);
}

const pathEnds = ({ offerPaths }: InvoiceRequest): Uint8Array[] | undefined =>
  offerPaths?.flatMap(({ hops }) => hops.slice(-1).map(({ blindedNodeId }) => blindedNodeId));

/** Returns the paths that require no unknown feature, the best first. An invoice that was read has at least one. */
export function payablePaths({ invoicePaths, invoiceBlindedPay }: Bolt12Invoice): PayablePath[] {
  return invoicePaths.flatMap((path, index) => {
    const payInfo = invoiceBlindedPay[index];
    return payInfo === undefined || unknownEvenBit(payInfo.features) !== undefined ? [] : [{ path, payInfo }];
  });
}

export const invoiceExpiresAtMs = (invoice: Bolt12Invoice): number =>
  toMs(invoice.invoiceCreatedAt + BigInt(invoice.invoiceRelativeExpiry ?? DEFAULT_RELATIVE_EXPIRY_SECONDS));

/** Returns whether the payment may have several parts (BOLT 12, "Invoice Features"). */
export function multiPart({ invoiceFeatures = new Uint8Array() }: Bolt12Invoice): 'required' | 'allowed' | 'forbidden' {
  if (requiresFeature(invoiceFeatures, 'basic_mpp')) return 'required';
  return hasFeature(invoiceFeatures, 'basic_mpp') ? 'allowed' : 'forbidden';
}

function wellFormed(bytes: Uint8Array): Bolt12Invoice {
  const invoice = invoiceForm.having(invoiceForm.decode(bytes), ...REQUIRED);
  requireKnownFeatures('invoice', invoice.invoiceFeatures, FIELDS.invoiceFeatures, [FEATURES.basic_mpp.bit]);
  requireIssuer(invoice, pathEnds(invoice));
  requireEntries('invoice', invoice.invoicePaths, 'paths', FIELDS.invoicePaths);
  if (invoice.invoiceBlindedPay.length !== invoice.invoicePaths.length) {
    const message = 'The invoice does not give the fees of each of its paths once.';
    throw new OfferError('bolt12_malformed', message, FIELDS.invoiceBlindedPay);
  }
  if (payablePaths(invoice).length === 0) {
    const message = 'Each path of the invoice requires a feature that Runnel lacks.';
    throw new OfferError('bolt12_unknown_feature', message, FIELDS.invoiceBlindedPay);
  }
  return invoice;
}
