import type { PaymentPurpose } from '../../../../machines/payment/payment.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { minOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import type { RawRecord } from '../../../../protocols/wire/tlv.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import type { BlindedTail } from '../../routing/blinded/blinded-tail.ts';
import { RoutingError } from '../../routing/errors.ts';
import { checkNodeId } from '../../routing/graph/channel.ts';
import { finalPayloadExtraBytes, type PayeeDetails } from '../../routing/hop-payloads.ts';
import {
  MAX_HTLC_CLTV,
  MAX_PARTS,
  type RouteHintHop,
  type RouteRequest,
  type Steering,
} from '../../routing/route-request.ts';
import type { Weights } from '../../routing/weights.ts';
import { blindedTails, ownInvoice, type PathReader } from '../blinding/blinded-tails.ts';
import { PaymentError } from '../errors.ts';
import type { PurchaseTerms } from '../http-records/purchases.ts';
import { checkAmount } from '../receiving/invoice-maker.ts';
import type { PaymentSearch } from '../storage/payment-store.ts';
import { checkCustomRecords } from './custom-records.ts';
import { defaultMaxFeeMsat } from './fee-limit.ts';
import { readPayable, type Payable, type PayerNetwork } from './payable.ts';

/** Limits on a payment's fee, duration and number of parts. */
export interface PaymentLimits {
  /** The maximum routing fee. The default is 1 % of the amount or 5 sat, whichever is greater. */
  readonly maxFeeMsat?: Msat;
  /** The maximum number of blocks for which funds may be locked. The default is BOLT 4's limit, 2016. */
  readonly maxCltvExpiryDelta?: number;
  /** No new attempt starts once this many seconds have passed. The default is 60. */
  readonly timeoutSeconds?: number;
  /** The maximum total number of HTLCs to try. Each MPP part counts as one attempt. */
  readonly maxAttempts?: number;
  /** The maximum number of HTLCs in flight at once. The default is 16, or 1 if the payee does not support MPP. */
  readonly maxParts?: number;
  readonly steering?: Steering | undefined;
  /** The pathfinding weights. The default is the node's setting. */
  readonly weights?: Weights;
}

/** What a payer adds to the payment, with or without an invoice. */
interface PayerExtras {
  /** Custom TLV records for the payee. They must pass `checkCustomRecords`. */
  readonly customRecords?: readonly RawRecord[];
  readonly routeHints?: readonly (readonly RouteHintHop[])[];
}

export interface PayRequest extends PaymentLimits, PayerExtras {
  readonly invoice: string;
  /** The amount to pay. Required if the invoice has no amount. */
  readonly amountMsat?: Msat;
  /** Allows paying our own invoice. */
  readonly circular?: boolean;
  /** Pays by AMP. An AMP payment has no proof of payment, so the payer must ask for it. */
  readonly amp?: boolean;
  /** A probe pays nothing, so it may test the way to any kind of invoice. */
  readonly isProbe?: boolean;
}

export interface KeysendRequest extends PaymentLimits, PayerExtras {
  readonly nodeId: NodeId;
  readonly amountMsat: Msat;
  readonly finalCltvDelta?: number;
  /** The preimage in hex, if the caller chooses it. */
  readonly preimage?: string;
  /** Pays by AMP instead of keysend, which allows several parts. */
  readonly amp?: boolean;
}

/** A request to pay a hash without an invoice. */
export interface HashRequest extends Omit<KeysendRequest, 'preimage' | 'amp'>, Pick<PayRequest, 'circular'> {
  readonly paymentHash: Uint8Array;
  readonly paymentSecret?: Uint8Array | undefined;
}

/** A request to find a route without paying. */
export interface FindRouteRequest extends Pick<
  PaymentLimits,
  'maxFeeMsat' | 'maxCltvExpiryDelta' | 'steering' | 'weights'
> {
  readonly nodeId: NodeId;
  readonly amountMsat: Msat;
  readonly finalCltvDelta?: number;
}

/** Everything that is needed to start a payment or a probe. */
export interface PaymentPlan {
  readonly purpose: PaymentPurpose;
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat;
  readonly payee: NodeId;
  /** The restricted API token that requested the payment, or undefined for the full-access token. */
  readonly tokenId?: number | undefined;
  /** The HTTP resource that this payment buys, if the client specified one. */
  readonly purchase?: PurchaseTerms | undefined;
  readonly isKeysend: boolean;
  /** For a refund, the payment hash of the refunded invoice. */
  readonly refundOf?: Uint8Array;
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly deadlineMs: number;
  readonly maxAttempts: number;
  readonly search: PaymentSearch;
}

/** The information about our own node that is needed to plan a payment. */
export interface Payer extends PayerNetwork, PathReader {
  readonly randomBytes: RandomBytes;
  /** Returns whether this node issued the invoice with the given payment hash and invoice string. */
  readonly isOwnInvoice: (paymentHash: Uint8Array, text: string) => boolean;
}

/** The time and the height at which a payment begins. */
export interface Moment {
  readonly nowMs: number;
  readonly blockHeight: number;
}

export const DEFAULT_TIMEOUT_SECONDS = 60;
const DEFAULT_MAX_ATTEMPTS = 100;
/**
 * The final CLTV delta of a keysend payment. Without an invoice, we do not know which delta the payee requires. Eclair
 * rejects a delta below 30 blocks, and Core Lightning uses 42 when it sends.
 */
const KEYSEND_FINAL_CLTV_DELTA = 42;

/** The invoices of lnd ask for 80 blocks, which is more than those of Core Lightning, eclair and Runnel do. */
const HASH_FINAL_CLTV_DELTA = 80;

const limitsOf = (
  amountMsat: Msat,
  { maxFeeMsat, maxCltvExpiryDelta = MAX_HTLC_CLTV, steering, weights }: PaymentLimits,
) => ({
  ...(weights && { weights }),
  ...(steering && { steering }),
  maxFeeMsat: maxFeeMsat ?? defaultMaxFeeMsat(amountMsat),
  // BOLT 4, "`max_htlc_cltv` Selection": nodes reject HTLCs that expire more than `MAX_HTLC_CLTV` blocks from now.
  maxTotalCltvDelta: Math.min(maxCltvExpiryDelta, MAX_HTLC_CLTV),
});

/**
 * Plans the payment of a BOLT 11 or BOLT 12 invoice. Throws `InvoiceError` or `OfferError` if the text is not an
 * invoice, and `PaymentError` if the invoice cannot be paid.
 */
export function planInvoice(request: PayRequest, payer: Payer, { nowMs, blockHeight }: Moment): PaymentPlan {
  const invoice = readPayable(request.invoice, payer, nowMs);
  const { paymentHash, payee } = invoice;
  const way = withExtras(invoice.way, request);
  const amountMsat = amountOf(invoice.amountMsat, request.amountMsat);
  const { timeoutSeconds = DEFAULT_TIMEOUT_SECONDS, maxAttempts = DEFAULT_MAX_ATTEMPTS } = request;
  const maxParts = invoice.parts === 'forbidden' ? 1 : (request.maxParts ?? MAX_PARTS);
  // Refuse to pay our own blinded invoice. A blinded path hides its destination, so we recognize our own invoice by the
  // signing key or by the invoice string.
  if ('paths' in way && (payee === payer.nodeId || payer.isOwnInvoice(paymentHash, request.invoice)))
    throw ownInvoice();
  if (request.isProbe !== true) checkAmp(invoice, request.amp === true);
  checkSteering(request.steering, payee, 'paths' in way);
  const { details, ...end } =
    'paths' in way
      ? {
          details: {},
          finalCltvDelta: 0,
          expiryMargin: way.expiryMargin,
          blindedPaths: inPartsIfRequired(invoice, amountMsat, maxParts, blindedTails(way.paths, amountMsat, payer)),
        }
      : { finalPayloadExtraBytes: finalPayloadExtraBytes(way.details, amountMsat), ...way };
  const plan: PaymentPlan = {
    purpose: 'payment',
    paymentHash,
    amountMsat,
    payee,
    isKeysend: false,
    invoice: request.invoice,
    description: invoice.description,
    deadlineMs: Math.min(nowMs + timeoutSeconds * 1_000, invoice.expiresAtMs),
    maxAttempts,
    search: {
      details,
      maxParts,
      request: { payee, amountMsat, blockHeight, invoiced: true, ...limitsOf(amountMsat, request), ...end },
    },
  };
  return request.amp === true ? asAmp(plan, request, payer.randomBytes) : plan;
}

function withExtras(way: Payable['way'], { customRecords = [], routeHints = [] }: PayerExtras): Payable['way'] {
  if (customRecords.length === 0 && routeHints.length === 0) return way;
  if ('paths' in way) throw new PaymentError('route_invalid', 'a blinded path takes neither route hints nor records');
  checkCustomRecords(customRecords);
  const details = { ...way.details, ...(customRecords.length > 0 && { customRecords }) };
  return { ...way, details, routeHints: [...routeHints, ...way.routeHints] };
}

function checkAmp({ isAmp, way }: Payable, isWanted: boolean): void {
  if (isAmp && !isWanted)
    throw new PaymentError('invoice_needs_amp', 'this is an AMP invoice, whose payment yields no proof of payment');
  if (isWanted && (!isAmp || 'paths' in way))
    throw new PaymentError('amp_unsupported', 'this is not an AMP invoice: pay it without --amp');
}

function checkSteering({ lastHop, avoidNodes }: Steering = {}, payee: NodeId, isBlinded = false): void {
  const refusal = (message: string): PaymentError => new PaymentError('route_invalid', message);
  if (lastHop !== undefined && isBlinded) throw refusal('the last hop cannot be chosen, since blinded paths hide it');
  if (lastHop === payee) throw refusal('expected the node before the payee as the last hop, got the payee');
  if (avoidNodes?.includes(payee) === true) throw refusal('the payee is among the nodes to avoid');
  if (lastHop !== undefined && avoidNodes?.includes(lastHop) === true)
    throw refusal('the last hop is among the nodes to avoid');
}

/** Turns a plan into one for AMP. The payment is known by its random set id, as in lnd. */
function asAmp(plan: PaymentPlan, { maxParts = MAX_PARTS }: PaymentLimits, randomBytes: RandomBytes): PaymentPlan {
  const { request, details } = plan.search;
  const [setId, root] = [randomBytes(32), randomBytes(32)];
  const longest = { rootShare: root, setId, childIndex: plan.maxAttempts + MAX_PARTS };
  const extraBytes = finalPayloadExtraBytes({ amp: longest, ...details }, plan.amountMsat);
  const search = { details, maxParts, request: { ...request, finalPayloadExtraBytes: extraBytes } };
  return { ...plan, paymentHash: setId, search: { amp: { root, children: {} }, ...search } };
}

/**
 * If the payee requires MPP, forces a split by limiting each blinded path to less than the total amount
 * (BOLT 12, "Invoice Features").
 */
function inPartsIfRequired({ parts }: Payable, amountMsat: Msat, maxParts: number, tails: readonly BlindedTail[]) {
  if (parts !== 'required' || amountMsat === 1n) return tails;
  if (maxParts === 1)
    throw new PaymentError('parts_required', 'the invoice must be paid in several parts: allow at least 2');
  return tails.map(({ policy, ...tail }) => ({
    ...tail,
    policy: { ...policy, htlcMaximumMsat: minOf(policy.htlcMaximumMsat, amountMsat - 1n) },
  }));
}

/**
 * Plans a keysend payment (bLIP 3), in which we choose the preimage and send it to the payee in the onion. Throws
 * `PaymentError` or `RoutingError`.
 */
export function planKeysend(
  request: KeysendRequest,
  randomBytes: RandomBytes,
  { nowMs, blockHeight }: Moment,
): PaymentPlan {
  const { customRecords = [] } = request;
  checkCustomRecords(customRecords);
  if (request.amp === true) {
    const hash = { paymentHash: new Uint8Array(), paymentSecret: randomBytes(32) };
    return {
      ...asAmp(planHash({ ...request, ...hash }, { nowMs, blockHeight }), request, randomBytes),
      isKeysend: true,
    };
  }
  const keysendPreimage = request.preimage === undefined ? randomBytes(32) : bytesOf(request.preimage);
  const details: PayeeDetails = { keysendPreimage, ...(customRecords.length > 0 && { customRecords }) };
  const unasked = planWithoutInvoice(request, sha256(keysendPreimage), details, { nowMs, blockHeight });
  return { ...unasked, purpose: 'payment', isKeysend: true };
}

/** Plans the payment of a hash. MPP needs the payment secret. Throws `PaymentError` or `RoutingError`. */
export function planHash(request: HashRequest, moment: Moment): PaymentPlan {
  const { paymentHash, paymentSecret, customRecords = [], finalCltvDelta = HASH_FINAL_CLTV_DELTA } = request;
  checkCustomRecords(customRecords);
  const details = { ...(paymentSecret && { paymentSecret }), ...(customRecords.length > 0 && { customRecords }) };
  const { search, ...plan } = planWithoutInvoice(request, paymentHash, details, moment);
  const maxParts = paymentSecret === undefined ? 1 : (request.maxParts ?? MAX_PARTS);
  return {
    ...plan,
    purpose: 'payment',
    isKeysend: false,
    search: { details, maxParts, request: { ...search.request, finalCltvDelta } },
  };
}

/** Plans a single-part payment without an invoice. Throws `PaymentError` or `RoutingError`. */
export function planWithoutInvoice(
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
      // Send a single part. MPP needs a payment secret, and without an invoice we have none.
      maxParts: 1,
      request: {
        ...routeRequestFor(request, blockHeight),
        ...(request.routeHints && { routeHints: request.routeHints }),
        finalPayloadExtraBytes: finalPayloadExtraBytes(details, amountMsat),
      },
    },
  };
}

/** Builds the route request for a payment without an invoice. Throws `PaymentError` or `RoutingError`. */
export function routeRequestFor(request: FindRouteRequest, blockHeight: number): RouteRequest {
  const { nodeId, amountMsat } = request;
  checkAmount(amountMsat);
  checkNodeId(nodeId);
  checkSteering(request.steering, nodeId);
  if (!secp256k1.isPublicKey(bytesOf(nodeId))) {
    throw new RoutingError('invalid_node_id', `expected a node id that is a public key, got ${nodeId}`);
  }
  return {
    payee: nodeId,
    amountMsat,
    blockHeight,
    ...limitsOf(amountMsat, request),
    finalCltvDelta: request.finalCltvDelta ?? KEYSEND_FINAL_CLTV_DELTA,
  };
}

function amountOf(asked: Msat | undefined, given: Msat | undefined): Msat {
  if (asked !== undefined) {
    if (given === undefined || given === asked) return asked;
    throw new PaymentError(
      'amount_not_asked',
      `expected the amount of the invoice, ${formatMsat(asked)}, got ${formatMsat(given)}`,
      {
        asked,
        given,
      },
    );
  }
  if (given === undefined)
    throw new PaymentError('amount_missing', 'the invoice has no amount, so the payer must specify one');
  checkAmount(given);
  return given;
}
