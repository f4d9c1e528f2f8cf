/** The text of a form is Bech32 without a checksum (BOLT 12, "Encoding"). */
import { bytesToWords, wordsToBytes } from '../invoice/words.ts';
import { OfferError } from './errors.ts';
import { MAX_TEXT_LENGTH } from './limits.ts';

/** These are the prefixes of an offer, an invoice request, an invoice and a payer proof. */
export type Prefix = 'lno' | 'lnr' | 'lni' | 'lnp';

const ALPHABET = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';

export function toText(prefix: Prefix, bytes: Uint8Array): string {
  const characters = bytesToWords(bytes).map((word) => ALPHABET[word]);
  return `${prefix}1${characters.join('')}`;
}

/** Returns the bytes of a text in either case, whose pieces may be joined by `+` and white space. */
export function fromText(prefix: Prefix, text: string): Uint8Array {
  if (text.length > MAX_TEXT_LENGTH) {
    throw new OfferError('bolt12_too_long', `The code has ${text.length} characters. The limit is ${MAX_TEXT_LENGTH}.`);
  }
  if (/[a-z]/.test(text) && /[A-Z]/.test(text)) throw badText('The code mixes upper and lower case.');
  const joined = text
    .replaceAll(/(?<=[a-z\d])\+\s*(?=[a-z\d])/gi, '')
    .replaceAll(/[A-Z]+/g, (run) => run.toLowerCase());
  if (!joined.startsWith(`${prefix}1`)) throw badText(`The code does not begin with ${prefix}1.`);
  const start = prefix.length + 1;
  const words = Array.from(joined.slice(start), (character) => ALPHABET.indexOf(character));
  const stray = words.indexOf(-1);
  if (stray >= 0) throw badText(`Character ${start + stray + 1} of the code is none that such a code can have.`);
  const bytes = wordsToBytes(words);
  if (bytes === undefined) throw badText('The code is cut off, or has a character too many.');
  return bytes;
}

const badText = (message: string): OfferError => new OfferError('bolt12_bad_text', message);
