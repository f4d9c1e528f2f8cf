/** Reads a PSBT or a transaction as wallets save it: binary, base64 or hex, also within the JSON of `bitcoin-cli`. */
import { base64, base64nopad, hex } from '@scure/base';
import { pastedWord, withoutInvisible } from './clean.ts';
import { decodeText } from './decode-text.ts';
import { InputError } from './errors.ts';

/** BIP 174, "Specification": "psbt" and a separator. */
const MAGIC = [0x70, 0x73, 0x62, 0x74, 0xff];

export const isPsbt = (bytes: Uint8Array): boolean => MAGIC.every((byte, index) => bytes[index] === byte);

/** A transaction begins with its version, a small number in four bytes. No text does. */
const isTransaction = ([version = 0, ...rest]: Uint8Array): boolean =>
  version >= 1 && version <= 3 && rest.length >= 3 && rest.slice(0, 3).every((byte) => byte === 0);

const isKnown = (bytes: Uint8Array): boolean => isPsbt(bytes) || isTransaction(bytes.subarray(0, 4));

/** Returns the content of a file as text that `psbtBytes` reads. Throws `InputError`. */
export function psbtText(content: Uint8Array, what: string): string {
  const advice = 'save the PSBT again in your wallet';
  const text = isKnown(content) ? base64.encode(content) : decodeText(content, what, advice);
  if (text.trim() === '') throw new InputError('invalid_psbt', `${what} is empty: ${advice}`);
  return text;
}

/** Tells a PSBT or a transaction on a command line from the name of a file. */
export const looksLikePsbt = (text: string): boolean =>
  /^(cHNidP8|70736274ff|0[123]000000[0-9a-f]{80}|\{\s*")/i.test(text.trim().replace(/^["']/, ''));

/** Returns the bytes of the PSBT or transaction in a text. Throws `InputError`. */
export function psbtBytes(text: string): Uint8Array {
  const word = pastedWord(
    withoutJson(
      withoutInvisible(text)
        .replace(/^```[a-z]*/gm, '')
        .trim(),
    ),
  ).replace(/\s+/g, '');
  if (word === '') throw wrong('got nothing');
  let bytes: Uint8Array;
  try {
    bytes = /^[0-9a-f]+$/i.test(word) ? hex.decode(word.toLowerCase()) : base64nopad.decode(word.replace(/=+$/, ''));
  } catch {
    throw wrong(looksLikePsbt(word) ? 'but it is cut short, or other text is mixed in' : 'got other text');
  }
  if (!isKnown(bytes)) throw wrong('got other data');
  return bytes;
}

interface Answer {
  readonly psbt?: unknown;
  readonly hex?: unknown;
}

/** `walletcreatefundedpsbt`, `walletprocesspsbt` and `finalizepsbt` answer with an object, which JSON-RPC puts into `result`. */
function withoutJson(text: string): string {
  if (!text.startsWith('{')) return text;
  let fields: Answer & { readonly result?: Answer | string | null };
  try {
    fields = JSON.parse(text) as typeof fields;
  } catch {
    throw wrong('got damaged JSON');
  }
  const answer = fields.result ?? fields;
  const inner = typeof answer === 'string' ? answer : (answer.psbt ?? answer.hex);
  if (typeof inner !== 'string') throw wrong('got JSON without a field `psbt` or `hex`');
  return inner;
}

const wrong = (what: string): InputError =>
  new InputError('invalid_psbt', `expected a PSBT or a transaction in binary, base64 or hex, ${what}`);
