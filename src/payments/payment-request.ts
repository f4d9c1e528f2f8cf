import type { PaymentPurpose } from '../../machines/payment/payment.ts';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import type { Invoice, RouteHint } from '../../protocols/invoice/invoice.ts';
import type { Currency } from '../../protocols/invoice/prefix.ts';
import type { Msat, NodeId } from '../../protocols/units.ts';
import { hasFeature } from '../../protocols/wire/features.ts';
import type { RawRecord } from '../../protocols/wire/tlv.ts';
import { localTime } from '../local-time.ts';
import { RoutingError } from '../routing/errors.ts';
import { checkNodeId } from '../routing/graph/channel.ts';
import { finalPayloadExtraBytes, type PayeeDetails } from '../routing/hop-payloads.ts';
import { MAX_HTLC_CLTV, type RouteHintHop, type RouteRequest } from '../routing/route-request.ts';
import type { Weights } from '../routing/weights.ts';
import type { RandomBytes } from '../runtime/clock.ts';
import type { PurchaseTerms } from '../trade/purchases.ts';
import { checkCustomRecords } from './custom-records.ts';
import { PaymentError } from './errors.ts';
import { checkAmount } from './invoice-maker.ts';
import type { PaymentSearch } from './payment-store.ts';

/** The limits of a payment's fee, time and parts. */
export interface PaymentLimits {
  /** The default is 1 % of the amount, and at least 5 sat. */
  readonly maxFeeMsat?: Msat;
  /** The most blocks for which funds may be locked. The default is BOLT 4's limit, 2016. */
  readonly maxCltvExpiryDelta?: number;
  /** No attempt begins after this time. The default is 60 seconds. */
  readonly timeoutSeconds?: number;
  /** The most HTLCs that are tried in all. Each part counts. */
  readonly maxAttempts?: number;
  /** The most HTLCs that are in flight at once. The default is 16, or 1 if the payee does not accept several parts. */
  readonly maxParts?: number;
}

export interface PayRequest extends PaymentLimits {
  readonly invoice: string;
  /** Needed if the invoice has no amount. */
  readonly amountMsat?: Msat;
}

export interface KeysendRequest extends PaymentLimits {
  readonly nodeId: NodeId;
  readonly amountMsat: Msat;
  /** Records that the payee gets with the payment, as `checkCustomRecords` allows them. */
  readonly customRecords?: readonly RawRecord[];
}

/** A request for a route that is not paid. */
export interface FindRouteRequest extends Pick<PaymentLimits, 'maxFeeMsat' | 'maxCltvExpiryDelta'> {
  readonly nodeId: NodeId;
  readonly amountMsat: Msat;
  /** Weights that are left out are the node's own. */
  readonly weights?: Weights;
}

/** The plan of a payment or a probe. */
export interface PaymentPlan {
  readonly purpose: PaymentPurpose;
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat;
  readonly payee: NodeId;
  /** The token with limits that pays, or undefined for the one that may do all. */
  readonly tokenId?: number | undefined;
  /** The payment buys this by HTTP, if a payer said so. */
  readonly purchase?: PurchaseTerms | undefined;
  readonly isKeysend: boolean;
  /** The payment hash of the invoice that a refund gives back. */
  readonly refundOf?: Uint8Array;
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly deadlineMs: number;
  readonly maxAttempts: number;
  readonly search: PaymentSearch;
}

/** The time and the height at which a payment begins. */
export interface Moment {
  readonly nowMs: number;
  readonly blockHeight: number;
}

const DEFAULT_TIMEOUT_SECONDS = 60;
const DEFAULT_MAX_ATTEMPTS = 100;
const DEFAULT_MAX_PARTS = 16;
const MIN_DEFAULT_FEE_MSAT = 5_000n;
/**
 * The final CLTV delta of a spontaneous payment, whose payee has not said how many blocks it needs. Eclair refuses
 * fewer than 30, and Core Lightning gives 42.
 */
const KEYSEND_FINAL_CLTV_DELTA = 42;

export const defaultMaxFeeMsat = (amountMsat: Msat): Msat => {
  const percent = amountMsat / 100n;
  return percent > MIN_DEFAULT_FEE_MSAT ? percent : MIN_DEFAULT_FEE_MSAT;
};

const limitsOf = (amountMsat: Msat, { maxFeeMsat, maxCltvExpiryDelta = MAX_HTLC_CLTV }: PaymentLimits) => ({
  maxFeeMsat: maxFeeMsat ?? defaultMaxFeeMsat(amountMsat),
  // BOLT 4, "`max_htlc_cltv` Selection": nodes refuse HTLCs that expire later.
  maxTotalCltvDelta: Math.min(maxCltvExpiryDelta, MAX_HTLC_CLTV),
});

/**
 * BOLT 11, "Payer / Payee Requirements": plans the payment of an invoice. Throws `InvoiceError` if the text is not an
 * invoice, `PaymentError` if the invoice cannot be paid.
 */
export function planInvoice(request: PayRequest, currency: Currency, { nowMs, blockHeight }: Moment): PaymentPlan {
  const invoice = decodeInvoice(request.invoice);
  if (invoice.currency !== currency) {
    const message = `expected an invoice for this node's network, ln${currency}…, got ln${invoice.currency}…`;
    throw new PaymentError('invoice_wrong_network', message, { expected: currency, got: invoice.currency });
  }
  const expiresAtMs = expiryMs(invoice);
  if (nowMs >= expiresAtMs) {
    throw new PaymentError('invoice_expired', `the invoice expired at ${localTime(expiresAtMs)}`, {
      expiresAtMs,
    });
  }
  const amountMsat = amountOf(invoice, request.amountMsat);
  const { timeoutSeconds = DEFAULT_TIMEOUT_SECONDS, maxAttempts = DEFAULT_MAX_ATTEMPTS } = request;
  const { paymentSecret, paymentMetadata, payeeNodeId, minFinalCltvExpiryDelta, routeHints, paymentHash } = invoice;
  const details: PayeeDetails = {
    ...(paymentSecret && { paymentSecret }),
    ...(paymentMetadata && { paymentMetadata }),
  };
  return {
    purpose: 'payment',
    paymentHash,
    amountMsat,
    payee: hexOf(payeeNodeId),
    isKeysend: false,
    invoice: request.invoice,
    description: invoice.description,
    deadlineMs: Math.min(nowMs + timeoutSeconds * 1_000, expiresAtMs),
    maxAttempts,
    search: {
      details,
      // BOLT 9, `basic_mpp`: a payee without this feature accepts only a single part.
      maxParts: hasFeature(invoice.features, 'basic_mpp') ? (request.maxParts ?? DEFAULT_MAX_PARTS) : 1,
      request: {
        payee: hexOf(payeeNodeId),
        amountMsat,
        blockHeight,
        ...limitsOf(amountMsat, request),
        finalCltvDelta: minFinalCltvExpiryDelta,
        finalPayloadExtraBytes: finalPayloadExtraBytes(details, amountMsat),
        routeHints: routeHints.map((hint) => hint.map(hintHop)),
        invoiced: true,
      },
    },
  };
}

/**
 * Plans a spontaneous payment (bLIP 3): we make the preimage, and it travels in the onion. Throws `PaymentError` or
 * `RoutingError`.
 */
export function planKeysend(
  request: KeysendRequest,
  randomBytes: RandomBytes,
  { nowMs, blockHeight }: Moment,
): PaymentPlan {
  const { customRecords = [] } = request;
  checkCustomRecords(customRecords);
  const keysendPreimage = randomBytes(32);
  const details: PayeeDetails = { keysendPreimage, ...(customRecords.length > 0 && { customRecords }) };
  const unasked = planUnasked(request, sha256(keysendPreimage), details, { nowMs, blockHeight });
  return { ...unasked, purpose: 'payment', isKeysend: true };
}

/** Plans a payment to a payee who made no invoice, in one part. Throws `PaymentError` or `RoutingError`. */
export function planUnasked(
  request: KeysendRequest,
  paymentHash: Uint8Array,
  details: PayeeDetails,
  { nowMs, blockHeight }: Moment,
): Omit<PaymentPlan, 'purpose' | 'isKeysend'> {
  const { nodeId, amountMsat, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS, maxAttempts = DEFAULT_MAX_ATTEMPTS } = request;
  return {
    paymentHash,
    amountMsat,
    payee: nodeId,
    invoice: undefined,
    description: undefined,
    deadlineMs: nowMs + timeoutSeconds * 1_000,
    maxAttempts,
    search: {
      details,
      // No payment secret tells the payee which parts belong together.
      maxParts: 1,
      request: {
        ...routeQuestion(request, blockHeight),
        finalPayloadExtraBytes: finalPayloadExtraBytes(details, amountMsat),
      },
    },
  };
}

/** Returns the router's request for a payee who made no invoice. Throws `PaymentError` or `RoutingError`. */
export function routeQuestion(request: FindRouteRequest, blockHeight: number): RouteRequest {
  const { nodeId, amountMsat } = request;
  checkAmount(amountMsat);
  checkNodeId(nodeId);
  if (!secp256k1.isPublicKey(bytesOf(nodeId))) {
    throw new RoutingError('invalid_node_id', `expected a node id that is a public key, got ${nodeId}`);
  }
  return {
    payee: nodeId,
    amountMsat,
    blockHeight,
    ...limitsOf(amountMsat, request),
    finalCltvDelta: KEYSEND_FINAL_CLTV_DELTA,
    ...('weights' in request && request.weights !== undefined && { weights: request.weights }),
  };
}

/** Returns when an invoice expires, in milliseconds since 1970. */
export const expiryMs = ({ timestamp, expirySeconds }: Pick<Invoice, 'timestamp' | 'expirySeconds'>): number =>
  (timestamp + expirySeconds) * 1_000;

function amountOf({ amountMsat: asked }: Invoice, given: Msat | undefined): Msat {
  if (asked !== undefined) {
    if (given === undefined || given === asked) return asked;
    throw new PaymentError('amount_not_asked', `expected the amount of the invoice, ${asked} msat, got ${given} msat`, {
      asked,
      given,
    });
  }
  if (given === undefined) throw new PaymentError('amount_missing', 'the invoice names no amount, so the payer must');
  checkAmount(given);
  return given;
}

const hintHop = ({ nodeId, ...hop }: RouteHint): RouteHintHop => ({ nodeId: hexOf(nodeId), ...hop });
