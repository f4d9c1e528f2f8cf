import { CryptoError, secp256k1 } from '../crypto/secp256k1.ts';
import type { PayablePath } from '../onion/blinded-path.ts';
import { InvoiceError } from './errors.ts';
import { decodeFallback } from './fallback.ts';
import * as fields from './fields.ts';
import {
  DEFAULT_EXPIRY_SECONDS,
  DEFAULT_MIN_FINAL_CLTV_EXPIRY_DELTA,
  type Invoice,
  type RouteHint,
} from './invoice.ts';
import { BLINDED_PATH_LETTER, HASH_WORDS, KEY_WORDS } from './layout.ts';
import type { Currency } from './prefix.ts';
import { signedHash } from './signed-hash.ts';
import { splitInvoice, taggedFields } from './split.ts';
import { wordsToBytes, type Words } from './words.ts';

/** Collects an invoice's tagged fields during decoding. */
interface Draft {
  paymentHash?: Uint8Array;
  paymentSecret?: Uint8Array;
  description?: string;
  descriptionHash?: Uint8Array;
  payeeNodeId?: Uint8Array;
  expirySeconds?: number;
  minFinalCltvExpiryDelta?: number;
  features?: Uint8Array;
  paymentMetadata?: Uint8Array;
  blindedPaths?: PayablePath[];
  readonly routeHints: (readonly RouteHint[])[];
  readonly fallbackAddresses: string[];
}

/**
 * Decodes an invoice (BOLT 11). The text may be in upper or lower case, and may have a `lightning:` prefix. The caller
 * must check the invoice's expiry and network. Invalid text always throws `InvoiceError`, never another kind of error.
 */
export function decodeInvoice(text: string): Invoice {
  const { prefix, amount, timestamp, fields: tagged, signature, signed } = splitInvoice(text);
  const draft = readFields(tagged, amount.currency);
  const { paymentHash, payeeNodeId, ...optional } = draft;
  if (paymentHash === undefined) throw fields.missingField('paymentHash');
  fields.requireWayToPay(draft);
  fields.requireOneDescription(draft);
  return {
    expirySeconds: DEFAULT_EXPIRY_SECONDS,
    minFinalCltvExpiryDelta: DEFAULT_MIN_FINAL_CLTV_EXPIRY_DELTA,
    features: new Uint8Array(),
    ...amount,
    ...optional,
    timestamp,
    paymentHash,
    payeeNodeId: checkSignature(signature, signedHash(prefix, signed), payeeNodeId),
  };
}

function readFields(words: Words, currency: Currency): Draft {
  const draft: Draft = { routeHints: [], fallbackAddresses: [] };
  for (const { letter, words: content } of taggedFields(words)) readField(draft, letter, content, currency);
  return draft;
}

/**
 * Reads one tagged field into `draft`.
 *
 * - If a single-valued field is repeated, we use the first occurrence. This is the rule for `p` in
 *   BOLT 11, "Payer / Payee Requirements".
 * - If a fixed-length field has the wrong length, we skip it, as in the test vector "including fields which must be
 *   ignored". A required field that was skipped counts as missing.
 */
function readField(draft: Draft, letter: string | undefined, words: Words, currency: Currency): void {
  switch (letter) {
    case 'p':
      if (words.length === HASH_WORDS) draft.paymentHash ??= fields.paymentHash.read(words);
      return;
    case 's':
      if (words.length === HASH_WORDS) draft.paymentSecret ??= fields.paymentSecret.read(words);
      return;
    case 'd':
      draft.description ??= fields.description.read(words);
      return;
    case 'h':
      if (words.length === HASH_WORDS) draft.descriptionHash ??= fields.descriptionHash.read(words);
      return;
    case 'n':
      if (words.length === KEY_WORDS) draft.payeeNodeId ??= fields.readPayeeNodeId(words);
      return;
    case 'x':
      draft.expirySeconds ??= fields.expirySeconds.read(words);
      return;
    case 'c':
      draft.minFinalCltvExpiryDelta ??= fields.minFinalCltvExpiryDelta.read(words);
      return;
    case 'm':
      draft.paymentMetadata ??= fields.paymentMetadata.read(words);
      return;
    case '9':
      draft.features ??= fields.features.read(words);
      return;
    case 'r':
      draft.routeHints.push(fields.routeHint.read(words));
      return;
    case BLINDED_PATH_LETTER:
      (draft.blindedPaths ??= []).push(fields.blindedPath.read(words));
      return;
    case 'f': {
      const address = decodeFallback(words, currency);
      if (address !== undefined) draft.fallbackAddresses.push(address);
      return;
    }
    default:
  }
}

/**
 * Verifies the signature and returns the payee's key (BOLT 11, "Tagged Fields"). If the invoice has an `n` field, the
 * signature must be a low-S signature by the key in that field. Otherwise we recover the payee's key from the
 * signature, and also accept high-S signatures.
 */
function checkSignature(words: Words, hash: Uint8Array, payeeNodeId: Uint8Array | undefined): Uint8Array {
  const signature = wordsToBytes(words) ?? new Uint8Array();
  if (payeeNodeId === undefined) return recoverPayee(signature, hash);
  if (secp256k1.verify(signature.subarray(0, 64), hash, payeeNodeId)) return payeeNodeId;
  throw badSignature('one of the payee that the invoice names, with a low S');
}

function recoverPayee(signature: Uint8Array, hash: Uint8Array): Uint8Array {
  try {
    return secp256k1.recover(signature, hash);
  } catch (error) {
    if (!(error instanceof CryptoError)) throw error;
    throw badSignature('one that a public key can be recovered from', { cause: error });
  }
}

function badSignature(expected: string, options?: ErrorOptions): InvoiceError {
  return new InvoiceError('invoice_bad_signature', { place: 'signature', expected, actual: 'another' }, options);
}
