import type { Msat } from '../units.ts';
import { InvoiceError } from './errors.ts';
import { DEFAULT_EXPIRY_SECONDS } from './invoice.ts';
import { HASH_WORDS } from './layout.ts';
import type { Currency } from './prefix.ts';
import { splitInvoice, taggedFields } from './split.ts';
import { wordsToBytes, wordsToNumber } from './words.ts';

/** The invoice fields that a program needs before it asks a node to pay. */
export interface InvoiceTerms {
  readonly currency: Currency;
  readonly amountMsat?: Msat;
  readonly paymentHash: Uint8Array;
  /** In milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/**
 * Reads an invoice's network, amount, payment hash and expiry. Throws `InvoiceError`. To keep elliptic curve code out
 * of browser bundles, this function does not verify the signature. The node verifies the signature before paying.
 */
export function readInvoiceTerms(text: string): InvoiceTerms {
  const { amount, timestamp, fields } = splitInvoice(text);
  let paymentHash: Uint8Array | undefined;
  let expirySeconds: number | undefined;
  // If a field is repeated, the first occurrence is used, as in `decodeInvoice`.
  for (const { letter, words } of taggedFields(fields)) {
    if (letter === 'p' && words.length === HASH_WORDS) paymentHash ??= wordsToBytes(words);
    if (letter === 'x') expirySeconds ??= Number(wordsToNumber(words));
  }
  if (paymentHash === undefined) {
    throw new InvoiceError('invoice_missing_field', { place: 'paymentHash', expected: 'a valid one', actual: 'none' });
  }
  const expiresAtMs = (timestamp + (expirySeconds ?? DEFAULT_EXPIRY_SECONDS)) * 1_000;
  return { ...amount, paymentHash, expiresAtMs };
}
