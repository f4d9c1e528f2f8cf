import { base64, base64urlnopad } from '@scure/base';
import { NodeBuffer } from '../platform.ts';
import { Http402Error } from './errors.ts';

/** Standard base64 with padding, which L402 uses for macaroons. */
export const toBase64 = (bytes: Uint8Array): string => base64.encode(bytes);

/** Base64url without padding, which the `Payment` scheme uses for all it encodes. */
export const toBase64Url = (bytes: Uint8Array): string =>
  NodeBuffer?.from(bytes).toString('base64url') ?? base64urlnopad.encode(bytes);

/** Writes a text's UTF-8 in base64url. */
export const textToBase64Url = (text: string): string =>
  NodeBuffer?.from(text).toString('base64url') ?? toBase64Url(new TextEncoder().encode(text));

/** Reads base64 with either alphabet, padded or not: clients differ in both. */
export function fromBase64(text: string): Uint8Array {
  const unpadded = text
    .replace(/={1,2}$/, '')
    .replaceAll('+', '-')
    .replaceAll('/', '_');
  // Node.js skips what is no base64, so its bytes count only if they give the same text again.
  const bytes = NodeBuffer?.from(unpadded, 'base64url');
  if (bytes?.toString('base64url') === unpadded) return new Uint8Array(bytes);
  try {
    return base64urlnopad.decode(unpadded);
  } catch (error) {
    throw new Http402Error('encoding_malformed', 'expected base64 text', { cause: error });
  }
}
