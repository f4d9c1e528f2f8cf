import { utf8 } from '@scure/base';
import { secp256k1 } from '../crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../hex.ts';
import type { PayablePath } from '../onion/blinded-path.ts';
import { bytes, decode, encode, restArray, struct } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { encodeFeatures, missingDependencies } from '../wire/features.ts';
import { missingRequired } from '../wire/required-features.ts';
import { shortChannelId, u16, u32 } from '../wire/types.ts';
import { invoicePath } from './blinded-paths.ts';
import { InvoiceError } from './errors.ts';
import type { InvoiceFields, RouteHint } from './invoice.ts';
import { bytesToWords, numberToWords, wordsToBytes, wordsToNumber, type Words } from './words.ts';

/** A field's length is a 10-bit count of 5-bit words, so a field has at most 639 bytes (BOLT 11, "Tagged Fields"). */
const MAX_FIELD_WORDS = 1023;

/**
 * The limit for the `c` field (`min_final_cltv_expiry_delta`). The value is used with block heights, which are 32-bit
 * numbers throughout the BOLTs.
 */
const MAX_CLTV = 0xffffffff;

/** The invoice features that Runnel supports, both when creating and when paying invoices. */
const KNOWN_FEATURES = encodeFeatures({
  var_onion_optin: 'optional',
  payment_secret: 'optional',
  basic_mpp: 'optional',
  option_route_blinding: 'optional',
  amp: 'optional',
  option_payment_metadata: 'optional',
  bolt11_blinded_paths: 'optional',
});

const routeHints = restArray(
  struct<RouteHint>({
    nodeId: bytes(33),
    shortChannelId,
    feeBaseMsat: u32,
    feeProportionalMillionths: u32,
    cltvExpiryDelta: u16,
  }),
);

/** Reads and writes one kind of tagged field. Both directions throw `InvoiceError` for an invalid value. */
interface FieldCodec<T> {
  read(words: Words): T;
  write(value: T): number[];
}

/** The `d` field holds the description, as UTF-8 text. */
export const description: FieldCodec<string> = {
  read(words) {
    try {
      return utf8.encode(readBytes('description', words));
    } catch (error) {
      if (error instanceof InvoiceError) throw error;
      throw badField('description', 'UTF-8', 'other bytes', { cause: error });
    }
  },
  write(text) {
    try {
      return writeBytes('description', utf8.decode(text));
    } catch (error) {
      if (error instanceof InvoiceError) throw error;
      throw badField('description', 'well-formed text', typeof text, { cause: error });
    }
  },
};

/** The `m` field holds the payment metadata, as arbitrary bytes. */
export const paymentMetadata: FieldCodec<Uint8Array> = {
  read: (words) => readBytes('paymentMetadata', words),
  write: (value) => writeBytes('paymentMetadata', value),
};

/** The `x` and `c` fields each hold a number, encoded in as few 5-bit words as possible. */
export const expirySeconds = integer('expirySeconds', Number.MAX_SAFE_INTEGER);
export const minFinalCltvExpiryDelta = integer('minFinalCltvExpiryDelta', MAX_CLTV);

/** The `r` field holds one route hint: a list of channels that leads to the payee. */
export const routeHint: FieldCodec<readonly RouteHint[]> = {
  read(words) {
    const packed = readBytes('routeHints', words);
    const hops = attempt('routeHints', () => decode(routeHints, packed));
    requireHops(hops);
    return hops;
  },
  write(hops) {
    requireHops(hops);
    return writeBytes(
      'routeHints',
      attempt('routeHints', () => encode(routeHints, hops)),
    );
  },
};

/** The `b` field holds one blinded path to the payee, with the path's fees and limits. */
export const blindedPath: FieldCodec<PayablePath> = {
  read: (words) => attempt('blindedPaths', () => decode(invoicePath, readBytes('blindedPaths', words))),
  write: (path) => attempt('blindedPaths', () => writeBytes('blindedPaths', encode(invoicePath, path))),
};

/**
 * The `9` field holds the feature bits of BOLT 9, with bit 0 last. We reject an invoice if it sets an unknown even bit,
 * or sets a feature without that feature's dependencies (BOLT 11, "Feature Bits").
 */
export const features: FieldCodec<Uint8Array> = {
  read(words) {
    requireMinimal('features', words);
    const bits = numberToBytes(wordsToNumber(words));
    requireFeatures(bits);
    return bits;
  },
  write(bits) {
    requireFeatures(bits);
    return requireFieldLength('features', numberToWords(bytesToNumber(bits)));
  },
};

/** The `p`, `s` and `h` fields hold 32 bytes each. The caller must check the field's length before calling `read`. */
export const paymentHash = bytes32('paymentHash');
export const paymentSecret = bytes32('paymentSecret');
export const descriptionHash = bytes32('descriptionHash');

/** `n` holds the payee's key. Runnel never writes this field, since the key can be recovered from the signature. */
export function readPayeeNodeId(words: Words): Uint8Array {
  const key = readBytes('payeeNodeId', words);
  if (secp256k1.isPublicKey(key)) return key;
  throw badField('payeeNodeId', 'a point on the curve', hexOf(key));
}

/** Throws unless the invoice has exactly one of `description` and `descriptionHash` (BOLT 11, "Tagged Fields"). */
export function requireOneDescription(found: Pick<InvoiceFields, 'description' | 'descriptionHash'>): void {
  if (found.description === undefined && found.descriptionHash === undefined) throw missingField('description');
  if (found.description !== undefined && found.descriptionHash !== undefined) {
    const fault = { place: 'description', expected: 'a description or the hash of one', actual: 'both' };
    throw new InvoiceError('invoice_conflicting_fields', fault);
  }
}

/**
 * Throws in either of these cases:
 * - The invoice has neither a payment secret nor blinded paths.
 * - The invoice has both blinded paths and route hints. The hints would reveal the payee (bLIP 39).
 */
export function requireWayToPay(found: Pick<InvoiceFields, 'paymentSecret' | 'routeHints' | 'blindedPaths'>): void {
  const { routeHints: hints = [], blindedPaths = [] } = found;
  if (blindedPaths.length === 0 && found.paymentSecret === undefined) throw missingField('paymentSecret');
  if (blindedPaths.length > 0 && hints.length > 0) {
    const fault = { place: 'blindedPaths', expected: 'route hints or blinded paths', actual: 'both' };
    throw new InvoiceError('invoice_conflicting_fields', fault);
  }
}

export function missingField(place: string): InvoiceError {
  return new InvoiceError('invoice_missing_field', { place, expected: 'a valid one', actual: 'none' });
}

function bytes32(place: string): FieldCodec<Uint8Array> {
  return {
    read: (words) => readBytes(place, words),
    write(value) {
      if (value instanceof Uint8Array && value.length === 32) return bytesToWords(value);
      throw badField(place, '32 bytes', value instanceof Uint8Array ? `${value.length}` : typeof value);
    },
  };
}

function integer(place: string, max: number): FieldCodec<number> {
  return {
    read(words) {
      requireMinimal(place, words);
      const value = wordsToNumber(words);
      if (value > BigInt(max)) throw badField(place, `at most ${max}`, String(value));
      return Number(value);
    },
    write(value) {
      if (Number.isSafeInteger(value) && value >= 0 && value <= max) return numberToWords(BigInt(value));
      throw badField(place, `a whole number up to ${max}`, String(value));
    },
  };
}

function readBytes(place: string, words: Words): Uint8Array {
  const value = wordsToBytes(words);
  if (value !== undefined) return value;
  throw badField(place, 'whole bytes padded with zero bits', `${words.length} words with other padding`);
}

function writeBytes(place: string, value: Uint8Array): number[] {
  return requireFieldLength(place, bytesToWords(value));
}

function requireFieldLength(place: string, words: number[]): number[] {
  if (words.length <= MAX_FIELD_WORDS) return words;
  throw badField(place, 'at most 639 bytes', `${Math.floor((words.length * 5) / 8)}`);
}

/**
 * Throws if the field starts with a zero word. The `c`, `x` and `9` fields must not have leading zeros
 * (BOLT 11, "Tagged Fields").
 */
function requireMinimal(place: string, words: Words): void {
  if (words[0] === 0) throw badField(place, 'no leading zero word', `${words.length} words with one`);
}

function requireHops(hops: readonly RouteHint[]): void {
  if (hops.length === 0) throw badField('routeHints', 'at least one channel in each', 'none');
  for (const { nodeId } of hops) {
    if (!secp256k1.isPublicKey(nodeId)) throw badField('routeHints', 'node ids on the curve', hexOf(nodeId));
  }
}

function requireFeatures(bits: Uint8Array): void {
  const [unknown] = missingRequired(bits, KNOWN_FEATURES);
  if (unknown !== undefined) {
    const expected = 'no compulsory feature that Runnel does not have';
    throw new InvoiceError('invoice_unknown_feature', { place: 'features', expected, actual: unknown });
  }
  const [missing] = missingDependencies(bits);
  if (missing !== undefined) {
    const expected = `${missing.dependency} with ${missing.feature}`;
    const fault = { place: 'features', expected, actual: 'neither of its bits' };
    throw new InvoiceError('invoice_missing_dependency', fault);
  }
}

/** Runs a wire codec, and converts its errors to `InvoiceError`. */
function attempt<T>(place: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw badField(place, 'a valid value', error.message, { cause: error });
  }
}

function numberToBytes(value: bigint): Uint8Array {
  const digits = value === 0n ? '' : value.toString(16);
  return bytesOf(digits.length % 2 === 0 ? digits : `0${digits}`);
}

function bytesToNumber(value: Uint8Array): bigint {
  return value.length === 0 ? 0n : BigInt(`0x${hexOf(value)}`);
}

function badField(place: string, expected: string, actual: string, options?: ErrorOptions): InvoiceError {
  return new InvoiceError('invoice_bad_field', { place, expected, actual }, options);
}
