import { fromString } from 'uint8arrays/from-string';
import { sha256 } from '../crypto/hash.ts';
import { packWords, type Words } from './words.ts';

/**
 * Returns the hash that the payee signs. It covers the prefix and the data part without the signature. The data is
 * padded with zero bits to a whole number of bytes (BOLT 11, "Data Part").
 */
export function signedHash(prefix: string, words: Words): Uint8Array {
  const before = fromString(prefix);
  const signed = new Uint8Array(before.length + Math.ceil((words.length * 5) / 8));
  signed.set(before);
  return sha256(packWords(words, signed, before.length));
}
