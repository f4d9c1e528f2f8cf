/** The text of a form is Bech32 without a checksum (BOLT 12, "Encoding"). */
import { bytesToWords, wordsToBytes } from '../invoice/words.ts';
import { OfferError } from './errors.ts';
import { MAX_TEXT_LENGTH } from './limits.ts';

/** These are the prefixes of an offer, an invoice request, an invoice and a payer proof. */
export type Prefix = 'lno' | 'lnr' | 'lni' | 'lnp';

const NAMES: Readonly<Record<Prefix, string>> = {
  lno: 'offer',
  lnr: 'invoice request',
  lni: 'invoice',
  lnp: 'payer proof',
};

const ALPHABET = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';

export function toText(prefix: Prefix, bytes: Uint8Array): string {
  const characters = bytesToWords(bytes).map((word) => ALPHABET[word]);
  return `${prefix}1${characters.join('')}`;
}

/** Returns the bytes of a text in either case, whose pieces may be joined by `+` and white space. */
export function fromText(prefix: Prefix, text: string): Uint8Array {
  const name = NAMES[prefix];
  if (text.length > MAX_TEXT_LENGTH) {
    throw new OfferError(
      'bolt12_too_long',
      `The ${name} has ${text.length} characters. The limit is ${MAX_TEXT_LENGTH}.`,
    );
  }
  if (/[a-z]/.test(text) && /[A-Z]/.test(text)) throw badText(`The ${name} mixes upper and lower case.`);
  const joined = text
    .replaceAll(/(?<=[a-z\d])\+\s*(?=[a-z\d])/gi, '')
    .replaceAll(/[A-Z]+/g, (run) => run.toLowerCase());
  if (!joined.startsWith(`${prefix}1`)) throw badText(`The ${name} does not begin with ${prefix}1.`);
  const start = prefix.length + 1;
  const words = Array.from(joined.slice(start), (character) => ALPHABET.indexOf(character));
  const stray = words.indexOf(-1);
  if (stray >= 0) throw badText(`The ${name} has an invalid bech32 character at position ${start + stray + 1}.`);
  const bytes = wordsToBytes(words);
  if (bytes === undefined) throw badText(`The ${name} is cut off, or has an extra character.`);
  return bytes;
}

const badText = (message: string): OfferError => new OfferError('bolt12_bad_text', message);
