/** The data of a Bech32 string, as a list of 5-bit numbers ("words"). */
export type Words = readonly number[];

/**
 * Encodes a number without leading zero words, as BOLT 11 requires for the `c`, `x` and `9` fields. Zero is encoded as
 * an empty list.
 */
export function numberToWords(value: bigint): number[] {
  return value === 0n ? [] : [...value.toString(32)].map((digit) => Number.parseInt(digit, 32));
}

export function wordsToNumber(words: Words): bigint {
  return words.reduce((value, word) => value * 32n + BigInt(word), 0n);
}

/** Converts bytes to 5-bit words. The last word is padded with zero bits. */
export function bytesToWords(bytes: Uint8Array): number[] {
  const words: number[] = [];
  let held = 0;
  let bits = 0;
  for (const byte of bytes) {
    held = (held << 8) | byte;
    for (bits += 8; bits >= 5; bits -= 5) words.push((held >> (bits - 5)) & 31);
  }
  if (bits > 0) words.push((held << (5 - bits)) & 31);
  return words;
}

/** Converts 5-bit words to bytes. Returns undefined if the padding is non-zero or longer than 4 bits. */
export function wordsToBytes(words: Words): Uint8Array | undefined {
  const restBits = (words.length * 5) % 8;
  if (restBits >= 5 || (words.at(-1) ?? 0) % 2 ** restBits !== 0) return undefined;
  return packWords(words, new Uint8Array(Math.floor((words.length * 5) / 8)), 0);
}

/**
 * Packs 5-bit `words` into `bytes`, starting at `offset`. If the last bits do not fill a whole byte, they are written
 * only if `bytes` has room for another byte.
 */
export function packWords(words: Words, bytes: Uint8Array, offset: number): Uint8Array {
  let held = 0;
  let bits = 0;
  for (let at = 0; at < words.length; at++) {
    held = (held << 5) | (words[at] as number);
    bits += 5;
    if (bits >= 8) bytes[offset++] = held >> (bits -= 8);
  }
  if (offset < bytes.length) bytes[offset] = held << (8 - bits);
  return bytes;
}
