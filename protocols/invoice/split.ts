import { bech32 } from '@scure/base';
import type { Msat } from '../units.ts';
import { InvoiceError } from './errors.ts';
import { MAX_INVOICE_LENGTH, SIGNATURE_WORDS, TAG_LETTERS, TIMESTAMP_WORDS } from './layout.ts';
import { decodePrefix, type Currency } from './prefix.ts';
import { wordsToNumber, type Words } from './words.ts';

/** The parts of an invoice (BOLT 11, "Human-Readable Part" and "Data Part"). */
export interface SplitInvoice {
  readonly prefix: string;
  /** The currency and amount from the human-readable prefix. */
  readonly amount: { readonly currency: Currency; readonly amountMsat?: Msat };
  readonly timestamp: number;
  readonly fields: Words;
  readonly signature: Words;
  /** The invoice's data part without the signature. The signature covers `prefix` and these 5-bit words. */
  readonly signed: Words;
}

/** Splits an invoice into its parts. Throws `InvoiceError` if the text is malformed or has a wrong checksum. */
export function splitInvoice(text: string): SplitInvoice {
  const { prefix, words } = decodeBech32(text.replace(/^lightning:/i, ''));
  const amount = decodePrefix(prefix);
  if (words.length < TIMESTAMP_WORDS + SIGNATURE_WORDS) {
    const expected = `a timestamp and a signature, ${TIMESTAMP_WORDS + SIGNATURE_WORDS} words`;
    throw new InvoiceError('invoice_truncated', { expected, actual: `${words.length}` });
  }
  const signed = words.slice(0, -SIGNATURE_WORDS);
  return {
    prefix,
    amount,
    timestamp: Number(wordsToNumber(signed.slice(0, TIMESTAMP_WORDS))),
    fields: signed.slice(TIMESTAMP_WORDS),
    signature: words.slice(-SIGNATURE_WORDS),
    signed,
  };
}

/**
 * Yields the tagged fields in order, including unknown fields. `letter` is the Bech32 character for the field's type.
 */
export function* taggedFields(words: Words): Generator<{ readonly letter: string | undefined; readonly words: Words }> {
  let offset = 0;
  while (offset < words.length) {
    const [type = 0, ...length] = words.slice(offset, offset + 3);
    const start = offset + 3;
    offset = start + Number(wordsToNumber(length));
    if (length.length < 2 || offset > words.length) {
      const fault = { expected: `fields within ${words.length} words`, actual: `one up to ${offset}` };
      throw new InvoiceError('invoice_truncated', fault);
    }
    yield { letter: TAG_LETTERS[type], words: words.slice(start, offset) };
  }
}

function decodeBech32(text: string): { prefix: string; words: number[] } {
  try {
    return bech32.decode(text, MAX_INVOICE_LENGTH);
  } catch (error) {
    const expected = `at most ${MAX_INVOICE_LENGTH} characters with a valid checksum (Bech32)`;
    const actual = `${text.length} characters, some of which are missing or mistyped`;
    throw new InvoiceError('invoice_not_bech32', { expected, actual }, { cause: error });
  }
}
