/** Extracts the fields that a payer needs from a BOLT 11 or BOLT 12 invoice. */
import { hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import type { Invoice, RouteHint } from '../../../../protocols/invoice/invoice.ts';
import type { Currency } from '../../../../protocols/invoice/prefix.ts';
import { requestOf } from '../../../../protocols/offer/invoice-request.ts';
import {
  checkAnswer,
  checkInvoice,
  invoiceExpiresAtMs,
  multiPart,
  readBolt12Invoice,
} from '../../../../protocols/offer/invoice.ts';
import type { PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { hasFeature, requiresFeature } from '../../../../protocols/wire/features.ts';
import { localTime } from '../../../common/local-time.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { PayeeDetails } from '../../routing/hop-payloads.ts';
import { DEFAULT_EXPIRY_MARGIN, type RouteHintHop } from '../../routing/route-request.ts';
import { PaymentError } from '../errors.ts';

/** The payer's network. BOLT 11 identifies a network by a currency prefix. BOLT 12 uses the genesis block hash. */
export interface PayerNetwork {
  readonly currency: Currency;
  readonly chainHash: Uint8Array;
}

/** The fields of a valid, unexpired invoice. */
export interface Payable {
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat | undefined;
  /** The key that signed the invoice. With blinded paths, it may differ from the payee's node id. */
  readonly payee: NodeId;
  readonly description: string | undefined;
  readonly expiresAtMs: number;
  readonly parts: 'required' | 'allowed' | 'forbidden';
  /** True if the invoice requires AMP. One that merely allows it is paid by its hash, so that it is paid only once. */
  readonly isAmp: boolean;
  readonly way: NamedPayee | HiddenPayee;
}

interface NamedPayee {
  readonly details: PayeeDetails;
  readonly finalCltvDelta: number;
  readonly routeHints: readonly (readonly RouteHintHop[])[];
}

interface HiddenPayee {
  readonly paths: readonly PayablePath[];
  /** The number of blocks that the payer adds to a path's CLTV delta. */
  readonly expiryMargin: number;
}

/** Throws `InvoiceError` or `OfferError` if the text is not an invoice, and `PaymentError` if it cannot be paid. */
export const readPayable = (text: string, network: PayerNetwork, nowMs: number): Payable =>
  /^lni1/i.test(text) ? ofBolt12(text, network, nowMs) : ofBolt11(text, network, nowMs);

/**
 * Returns the payment hash of an invoice, even if the invoice cannot be paid. Throws `InvoiceError` or `OfferError` if
 * the invoice is malformed.
 */
export const paymentHashOf = (text: string): Uint8Array =>
  /^lni1/i.test(text) ? readBolt12Invoice(text).invoicePaymentHash : decodeOnce(text).paymentHash;

const decoded = new BoundedMap<string, Invoice>(256);

/** Several steps of one payment read its invoice, and each decoding would recover a public key. */
export function decodeOnce(text: string): Invoice {
  const invoice = decoded.get(text) ?? decodeInvoice(text);
  decoded.set(text, invoice);
  return invoice;
}

/** Returns when a BOLT 11 invoice expires, in milliseconds since 1970. */
export const expiryMs = ({ timestamp, expirySeconds }: Pick<Invoice, 'timestamp' | 'expirySeconds'>): number =>
  (timestamp + expirySeconds) * 1_000;

/** Decodes an invoice and validates it according to BOLT 11, "Payer / Payee Requirements". */
function ofBolt11(text: string, { currency }: PayerNetwork, nowMs: number): Payable {
  const invoice = decodeOnce(text);
  if (invoice.currency !== currency) {
    const message = `expected an invoice for this node's network, ln${currency}…, got ln${invoice.currency}…`;
    throw new PaymentError('invoice_wrong_network', message, { expected: currency, got: invoice.currency });
  }
  const expiresAtMs = expiryMs(invoice);
  if (nowMs >= expiresAtMs)
    throw new PaymentError('invoice_expired', `the invoice expired at ${localTime(expiresAtMs)}`, { expiresAtMs });
  const { paymentHash, amountMsat, description, blindedPaths } = invoice;
  return {
    paymentHash,
    amountMsat,
    payee: hexOf(invoice.payeeNodeId),
    description,
    expiresAtMs,
    // BOLT 9, `basic_mpp`: a payee without this feature accepts only a single part.
    parts: hasFeature(invoice.features, 'basic_mpp') ? 'allowed' : 'forbidden',
    isAmp: requiresFeature(invoice.features, 'amp'),
    // Blinded paths in a BOLT 11 invoice are an lnd feature, and lnd already includes an expiry margin in each path's
    // CLTV delta. We add no margin of our own, because it could push the HTLC's expiry past the maximum that a
    // short-lived path allows.
    way: blindedPaths === undefined ? namedPayee(invoice) : { paths: blindedPaths, expiryMargin: 0 },
  };
}

const namedPayee = ({ paymentSecret, paymentMetadata, minFinalCltvExpiryDelta, routeHints }: Invoice): NamedPayee => ({
  details: { ...(paymentSecret && { paymentSecret }), ...(paymentMetadata && { paymentMetadata }) },
  finalCltvDelta: minFinalCltvExpiryDelta,
  routeHints: routeHints.map((hint) => hint.map(hintHop)),
});

export const hintHop = ({ nodeId, ...hop }: RouteHint): RouteHintHop => ({ nodeId: hexOf(nodeId), ...hop });

/**
 * Validates an invoice according to BOLT 12, "Invoices". The user may have pasted the invoice, in which case we do not
 * have the original `invoice_request`. We therefore check the issuer and the amount against the invoice's own copy of
 * the request fields.
 */
function ofBolt12(text: string, { chainHash }: PayerNetwork, nowMs: number): Payable {
  const invoice = readBolt12Invoice(text);
  checkInvoice(invoice, { chainHash, nowMs });
  checkAnswer(invoice, requestOf(invoice));
  const paths = invoice.invoiceBlindedPay.flatMap((payInfo, index) => {
    const path = invoice.invoicePaths[index];
    return path === undefined ? [] : [{ path, payInfo }];
  });
  return {
    paymentHash: invoice.invoicePaymentHash,
    amountMsat: invoice.invoiceAmountMsat,
    payee: hexOf(invoice.invoiceNodeId),
    description: invoice.offerDescription,
    expiresAtMs: invoiceExpiresAtMs(invoice),
    parts: multiPart(invoice),
    isAmp: false,
    way: { paths, expiryMargin: DEFAULT_EXPIRY_MARGIN },
  };
}
