import { bech32 } from '@scure/base';
import { InvoiceError } from './errors.ts';
import { encodeFallback } from './fallback.ts';
import * as fields from './fields.ts';
import type { InvoiceFields } from './invoice.ts';
import { BLINDED_PATH_LETTER, MAX_INVOICE_LENGTH, SIGNATURE_WORDS, TAG_LETTERS, TIMESTAMP_WORDS } from './layout.ts';
import { encodePrefix } from './prefix.ts';
import { signedHash } from './signed-hash.ts';
import { bytesToWords, numberToWords } from './words.ts';

/**
 * Encodes and signs an invoice (BOLT 11). Fields that are absent from `invoice` are omitted. Throws `InvoiceError` if a
 * field is invalid, or if the whole invoice is too long.
 *
 * `signRecoverable` must sign a 32-byte hash with the payee's key, and return the 64-byte signature followed by the
 * recovery id. The payer recovers the payee's public key from that result.
 */
export function encodeInvoice(invoice: InvoiceFields, signRecoverable: (hash: Uint8Array) => Uint8Array): string {
  const prefix = encodePrefix(invoice.currency, invoice.amountMsat);
  const words = timestampWords(invoice.timestamp).concat(fieldWords(invoice));
  const length = prefix.length + 1 + words.length + SIGNATURE_WORDS + 6;
  if (length > MAX_INVOICE_LENGTH) {
    const expected = `fields that fit into ${MAX_INVOICE_LENGTH} characters`;
    throw new InvoiceError('invoice_bad_field', { expected, actual: `${length}` });
  }
  const signature = bytesToWords(signRecoverable(signedHash(prefix, words)));
  return bech32.encode(prefix, words.concat(signature), MAX_INVOICE_LENGTH);
}

/** Returns the encoded tagged fields. Their order matches most of the examples in BOLT 11. */
function fieldWords(invoice: InvoiceFields): number[] {
  fields.requireOneDescription(invoice);
  fields.requireWayToPay(invoice);
  const optional = <T>(letter: string, value: T | undefined, write: (value: T) => number[]) =>
    value === undefined ? [] : tagged(letter, write(value));
  const { routeHints = [], blindedPaths = [], fallbackAddresses = [], features } = invoice;
  const featureWords = features === undefined ? [] : fields.features.write(features);
  return ([] as number[]).concat(
    optional('s', invoice.paymentSecret, fields.paymentSecret.write),
    tagged('p', fields.paymentHash.write(invoice.paymentHash)),
    optional('d', invoice.description, fields.description.write),
    optional('h', invoice.descriptionHash, fields.descriptionHash.write),
    optional('m', invoice.paymentMetadata, fields.paymentMetadata.write),
    optional('x', invoice.expirySeconds, fields.expirySeconds.write),
    optional('c', invoice.minFinalCltvExpiryDelta, fields.minFinalCltvExpiryDelta.write),
    fallbackAddresses.flatMap((address) => tagged('f', encodeFallback(address, invoice.currency))),
    routeHints.flatMap((hops) => tagged('r', fields.routeHint.write(hops))),
    blindedPaths.flatMap((path) => tagged(BLINDED_PATH_LETTER, fields.blindedPath.write(path))),
    // The field is omitted if no feature bit is set (BOLT 11, "Tagged Fields").
    featureWords.length === 0 ? [] : tagged('9', featureWords),
  );
}

/** Encodes a tagged field: its type, its 10-bit length, and its data (BOLT 11, "Tagged Fields"). */
function tagged(letter: string, words: readonly number[]): number[] {
  return [TAG_LETTERS.indexOf(letter), words.length >> 5, words.length & 31].concat(words);
}

function timestampWords(timestamp: number): number[] {
  if (!Number.isSafeInteger(timestamp) || timestamp < 0 || timestamp >= 2 ** 35) {
    const fault = { place: 'timestamp', expected: 'whole seconds of at most 35 bits', actual: String(timestamp) };
    throw new InvoiceError('invoice_bad_field', fault);
  }
  const words = numberToWords(BigInt(timestamp));
  return [...Array<number>(TIMESTAMP_WORDS - words.length).fill(0), ...words];
}
