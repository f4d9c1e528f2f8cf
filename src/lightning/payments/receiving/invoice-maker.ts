import { MIN_BLOCKS_TO_FULFILL } from '../../../../machines/invoice/rules.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { BLINDED_INVOICE_FEATURES } from '../../../../protocols/invoice/blinded-paths.ts';
import { encodeInvoice } from '../../../../protocols/invoice/encode.ts';
import type { RouteHint } from '../../../../protocols/invoice/invoice.ts';
import type { Currency } from '../../../../protocols/invoice/prefix.ts';
import type { PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import { MAX_MSAT, type Msat } from '../../../../protocols/units.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import type { NodeSigner } from '../../../bitcoin/keys/signer-api.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import type { Conversion } from '../../rates/rate.ts';
import { chooseInboundRoutes, type Hiding } from '../blinding/path-choice.ts';
import { paymentPaths, type PathTerms } from '../blinding/payment-paths.ts';
import { PaymentError } from '../errors.ts';
import type { StoredInvoice } from '../storage/invoice-store.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import { secretOfPath } from '../switch/onion-reader.ts';
import { ampInvoiceHash, ampInvoiceSecret } from './amp-ids.ts';
import { routeHints } from './route-hints.ts';

export interface InvoiceRequest {
  /** If left out, the payer chooses the amount. */
  readonly amountMsat?: Msat;
  /** The original price, if the amount was converted from another currency. */
  readonly price?: Conversion;
  readonly description?: string;
  /**
   * The SHA-256 of a description that the payer gets by other means. If set, the encoded invoice contains this hash
   * instead of `description`, and `description` is visible only to the node's owner.
   */
  readonly descriptionHash?: Uint8Array;
  /** The default is one hour. */
  readonly expirySeconds?: number;
  /** The caller's preimage. By default, we generate one. */
  readonly preimage?: Uint8Array;
  /** The caller's route hints, in place of ours. They do not go with `blind` or `jit`. */
  readonly routeHints?: readonly (readonly RouteHint[])[];
  /** The invoice's `min_final_cltv_expiry_delta`. It overrides `hold.blocks`. */
  readonly finalCltvDelta?: number;
  /** If true, the invoice takes any number of AMP payments. It does not go with `blind`, `jit`, `hold` or `preimage`. */
  readonly isAmp?: boolean;
  /** Set for a hold invoice, whose payment is held until the owner settles or cancels it. */
  readonly hold?: HoldTerms;
  /** The restricted API token that creates the invoice. A restricted token may refund only its own invoices. */
  readonly tokenId?: number;
  /** If true, the invoice is deleted some time after it expires unpaid. */
  readonly isTemporary?: boolean;
  /** If true, the invoice contains blinded paths instead of our node id, and can be paid only over those paths. */
  readonly blind?: boolean;
  /**
   * How important it is that the blinded paths hide our node id. The default is `wanted`. With `required`, the request
   * is refused if we cannot build a blinded path through any peer.
   */
  readonly hiding?: Hiding;
  readonly jit?: JitHint;
  /**
   * A custom encoder for an invoice with blinded paths, for example a BOLT 12 invoice. If the encoder throws, no
   * invoice is created.
   */
  readonly write?: (terms: BlindedTerms) => string;
}

/**
 * The route hint for a just-in-time channel (bLIP 52). An LSP opens this channel when the payment arrives. An invoice
 * with this hint contains no other route hints.
 */
export interface JitHint {
  readonly hop: RouteHint;
  readonly isOnePart: boolean;
  /** When the LSP's fee offer expires. The encoded invoice expires no later than that. */
  readonly expiresAtMs: number;
}

/** The fields that must be encoded in an invoice with blinded paths. */
export interface BlindedTerms {
  readonly paymentHash: Uint8Array;
  readonly paths: readonly PayablePath[];
  /** False if this node is the introduction node of any of the paths. */
  readonly isHidden: boolean;
  /** The invoice's creation time, in seconds since 1970. */
  readonly timestamp: number;
  readonly expirySeconds: number;
}

export interface HoldTerms {
  /**
   * Set this payment hash if the node's owner keeps the preimage outside the node. If the hash is omitted, the node
   * generates and stores the preimage itself.
   */
  readonly paymentHash?: Uint8Array;
  /** The owner gets at least this many blocks to settle or cancel the payment. The default is one day's worth. */
  readonly blocks?: number;
}

export interface InvoiceMakerOptions {
  readonly currency: Currency;
  readonly signer: Pick<NodeSigner, 'nodeId' | 'signInvoice'>;
  readonly randomBytes: RandomBytes;
  readonly directory: ChannelDirectory;
}

export interface MadeInvoice {
  readonly text: string;
  readonly preimage: Uint8Array | undefined;
  readonly paymentHash: Uint8Array;
  readonly paymentSecret: Uint8Array;
  readonly minFinalCltvExpiryDelta: number;
  readonly expiresAtMs: number;
  /** Whether the blinded paths hide our node id. Undefined for an invoice without blinded paths. */
  readonly isHidden: boolean | undefined;
}

export const DEFAULT_EXPIRY_SECONDS = 3_600;
/**
 * BOLT 2, "`cltv_expiry_delta` Selection": the `min_final_cltv_expiry_delta` of our invoices.
 *
 * Our value exceeds the BOLT 11 default. With the default, an HTLC would arrive so close to its expiry that we would
 * force close the channel to claim the HTLC. Our value also includes a margin, because blocks may be mined while we
 * wait for the remaining parts of an MPP payment.
 */
export const MIN_FINAL_CLTV_EXPIRY_DELTA = MIN_BLOCKS_TO_FULFILL + 3;

export const DEFAULT_HOLD_BLOCKS = 144;

/** BOLT 11, "Feature Bits": this node accepts multi-part payments (MPP). */
export const INVOICE_FEATURES = encodeFeatures({
  var_onion_optin: 'required',
  payment_secret: 'required',
  basic_mpp: 'optional',
});
/**
 * Invoice features that disallow MPP. We use these features for a just-in-time channel (bLIP 52) if the LSP does not
 * know the payment's amount. Without the amount, the LSP could not tell when all parts have arrived.
 */
export const ONE_PART_FEATURES = encodeFeatures({ var_onion_optin: 'required', payment_secret: 'required' });
const AMP_FEATURES = encodeFeatures({ var_onion_optin: 'required', payment_secret: 'required', amp: 'required' });
/** bLIP 52: extra CLTV delta for blocks that are mined while the LSP opens the channel. */
const JIT_OPENING_BLOCKS = 2;

/**
 * Creates an invoice, with a new preimage unless the request determines the payment hash. Throws `PaymentError` or
 * `InvoiceError` if the request is not valid.
 */
export function makeInvoice(options: InvoiceMakerOptions, request: InvoiceRequest, nowMs: number): MadeInvoice {
  const { currency, randomBytes } = options;
  const { amountMsat, description, descriptionHash, hold, jit } = request;
  if (amountMsat !== undefined) checkAmount(amountMsat);
  const { preimage, paymentHash, secret } = secretsOf(request, randomBytes);
  const holdBlocks = hold === undefined ? 0 : (hold.blocks ?? DEFAULT_HOLD_BLOCKS);
  const minFinalCltvExpiryDelta = request.finalCltvDelta ?? MIN_FINAL_CLTV_EXPIRY_DELTA + holdBlocks;
  const timestamp = Math.floor(nowMs / 1_000);
  const expirySeconds = secondsWithin(jit, timestamp, request.expirySeconds ?? DEFAULT_EXPIRY_SECONDS);
  const made = { preimage, paymentHash, minFinalCltvExpiryDelta, expiresAtMs: (timestamp + expirySeconds) * 1_000 };
  const fields = fieldsOf(currency, {
    timestamp,
    paymentHash,
    expirySeconds,
    amountMsat,
    description,
    descriptionHash,
  });
  if (request.blind !== true && request.write === undefined) {
    const text = textWithHints(options, fields, secret, minFinalCltvExpiryDelta, request);
    return { text, paymentSecret: secret, isHidden: undefined, ...made };
  }
  const { paths, isHidden } = blindedPaths(options, request, {
    pathId: secret,
    minFinalCltvExpiryDelta,
    expirySeconds,
  });
  // Sign with an ephemeral key, since the signature would otherwise reveal our node id (bLIP 39).
  const text =
    request.write?.({ paymentHash, paths, isHidden, timestamp, expirySeconds }) ??
    encodeInvoice({ blindedPaths: paths, features: BLINDED_INVOICE_FEATURES, ...fields }, (hash) =>
      secp256k1.signRecoverable(hash, randomBytes(32)),
    );
  // Payers never learn the payment secret, because we derive it from the encrypted `path_id`. Without the secret, a
  // payer cannot bypass the blinded paths and pay us directly to test whether we are the payee.
  return { text, paymentSecret: secretOfPath(secret), isHidden, ...made };
}

/** Re-encodes an invoice with up-to-date route hints. Only for invoices without blinded paths. */
export function rewriteInvoice(options: InvoiceMakerOptions, stored: StoredInvoice, jit: JitHint | undefined): string {
  const { paymentSecret = new Uint8Array(), expiresAtMs = 0, minFinalCltvExpiryDelta } = stored.data;
  const timestamp = Math.floor(stored.createdAtMs / 1_000);
  const expirySeconds = secondsWithin(jit, timestamp, expiresAtMs / 1_000 - timestamp);
  const fields = fieldsOf(options.currency, { ...stored, ...stored.data, timestamp, expirySeconds });
  const isAmp = stored.data.amp !== undefined;
  return textWithHints(options, fields, paymentSecret, minFinalCltvExpiryDelta, { isAmp, ...(jit && { jit }) });
}

const secondsWithin = (jit: JitHint | undefined, timestamp: number, wantedSeconds: number): number =>
  jit === undefined ? wantedSeconds : Math.min(wantedSeconds, Math.floor(jit.expiresAtMs / 1_000) - timestamp);

type Facts = Pick<BlindedTerms, 'timestamp' | 'paymentHash' | 'expirySeconds'> &
  Pick<StoredInvoice, 'description' | 'descriptionHash'> & { readonly amountMsat: Msat | undefined };

const fieldsOf = (
  currency: Currency,
  { timestamp, paymentHash, expirySeconds, amountMsat, description = '', descriptionHash }: Facts,
) => ({
  currency,
  timestamp,
  paymentHash,
  expirySeconds,
  ...(amountMsat === undefined ? {} : { amountMsat }),
  // BOLT 11 allows exactly one of the fields `d` and `h`.
  ...(descriptionHash === undefined ? { description } : { descriptionHash }),
});

function textWithHints(
  { signer, directory }: InvoiceMakerOptions,
  fields: ReturnType<typeof fieldsOf>,
  paymentSecret: Uint8Array,
  finalDelta: number,
  { jit, isAmp, routeHints: given }: Pick<InvoiceRequest, 'jit' | 'isAmp' | 'routeHints'>,
): string {
  const hints = given ?? (jit === undefined ? routeHints(directory).map((hint) => [hint]) : [[jit.hop]]);
  const features = isAmp === true ? AMP_FEATURES : jit?.isOnePart === true ? ONE_PART_FEATURES : INVOICE_FEATURES;
  const minFinalCltvExpiryDelta = finalDelta + (jit === undefined ? 0 : JIT_OPENING_BLOCKS);
  return encodeInvoice({ paymentSecret, minFinalCltvExpiryDelta, routeHints: hints, features, ...fields }, (hash) =>
    signer.signInvoice(hash),
  );
}

/**
 * Builds the blinded paths of an invoice. Throws `no_blinded_path` if `hiding` is `required` and no path can hide our
 * node id. Throws `chain_old` if our chain tip is stale.
 */
function blindedPaths(
  { signer, directory, randomBytes }: InvoiceMakerOptions,
  { amountMsat, hiding = 'wanted' }: InvoiceRequest,
  terms: Pick<PathTerms, 'pathId' | 'minFinalCltvExpiryDelta' | 'expirySeconds'>,
): Pick<BlindedTerms, 'paths' | 'isHidden'> {
  const self = hexOf(signer.nodeId);
  const approaches = chooseInboundRoutes(directory, { self, amountMsat, hiding });
  if (approaches.length === 0) {
    const message = 'no blinded path can hide this node: it needs an open channel with a peer that has route blinding';
    throw new PaymentError('no_blinded_path', message);
  }
  return {
    paths: paymentPaths(
      approaches,
      { self, amountMsat, blockHeight: directory.currentHeight(), ...terms },
      randomBytes,
    ),
    isHidden: approaches.every(({ channels }) => channels.length > 0),
  };
}

/** Returns the payment hash, the preimage if we are to know it, and the payment secret of a new invoice. */
function secretsOf(
  { hold, isAmp, preimage: given }: InvoiceRequest,
  randomBytes: RandomBytes,
): Pick<MadeInvoice, 'preimage' | 'paymentHash'> & { readonly secret: Uint8Array } {
  if (isAmp === true) {
    const secret = ampInvoiceSecret(randomBytes(32));
    return { preimage: undefined, paymentHash: ampInvoiceHash(secret), secret };
  }
  if (hold?.paymentHash !== undefined)
    return { preimage: undefined, paymentHash: hold.paymentHash, secret: randomBytes(32) };
  const preimage = given ?? randomBytes(32);
  return { preimage, paymentHash: sha256(preimage), secret: randomBytes(32) };
}

/** Throws `PaymentError` unless the amount is between 1 msat and `MAX_MSAT`. */
export function checkAmount(amountMsat: Msat): void {
  if (amountMsat >= 1n && amountMsat <= MAX_MSAT) return;
  const expected = amountMsat < 1n ? 'more than 0' : `at most ${formatMsat(MAX_MSAT)}`;
  throw new PaymentError('amount_invalid', `expected an amount of ${expected}, got ${formatMsat(amountMsat)}`, {
    amountMsat,
  });
}
