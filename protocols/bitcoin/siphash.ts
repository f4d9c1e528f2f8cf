/**
 * Computes SipHash-2-4 of `data` with a 16-byte key. Writes the low 32 bits of the hash to `out[0]`, and the high 32
 * bits to `out[1]`.
 *
 * Scanning block filters takes millions of these hashes. For speed, the function keeps each 64-bit word as two 32-bit
 * halves and allocates nothing.
 */
export function sipHash(key: Uint8Array, data: Uint8Array, out: Int32Array): void {
  const k0Low = wordAt(key, 0);
  const k0High = wordAt(key, 4);
  const k1Low = wordAt(key, 8);
  const k1High = wordAt(key, 12);
  let aLow = k0Low ^ 0x70736575;
  let aHigh = k0High ^ 0x736f6d65;
  let bLow = k1Low ^ 0x6e646f6d;
  let bHigh = k1High ^ 0x646f7261;
  let cLow = k0Low ^ 0x6e657261;
  let cHigh = k0High ^ 0x6c796765;
  let dLow = k1Low ^ 0x79746573;
  let dHigh = k1High ^ 0x74656462;
  // SipHash processes `data` in 64-bit words, and puts the data length into the top byte of the last word. After the
  // last word, the loop runs once more without input to finalize the hash.
  const lastWord = data.length >> 3;
  for (let word = 0; word <= lastWord + 1; word++) {
    const low = wordAt(data, 8 * word);
    const high = wordAt(data, 8 * word + 4) | (word === lastWord ? data.length << 24 : 0);
    dLow ^= low;
    dHigh ^= high;
    if (word > lastWord) cLow ^= 0xff;
    for (let rounds = word > lastWord ? 4 : 2; rounds > 0; rounds--) {
      aHigh = (aHigh + bHigh + carryOf(aLow, bLow)) | 0;
      aLow = (aLow + bLow) | 0;
      let old = bLow;
      bLow = rotated(bLow, bHigh, 13) ^ aLow;
      bHigh = rotated(bHigh, old, 13) ^ aHigh;
      old = aLow;
      aLow = aHigh;
      aHigh = old;

      cHigh = (cHigh + dHigh + carryOf(cLow, dLow)) | 0;
      cLow = (cLow + dLow) | 0;
      old = dLow;
      dLow = rotated(dLow, dHigh, 16) ^ cLow;
      dHigh = rotated(dHigh, old, 16) ^ cHigh;

      aHigh = (aHigh + dHigh + carryOf(aLow, dLow)) | 0;
      aLow = (aLow + dLow) | 0;
      old = dLow;
      dLow = rotated(dLow, dHigh, 21) ^ aLow;
      dHigh = rotated(dHigh, old, 21) ^ aHigh;

      cHigh = (cHigh + bHigh + carryOf(cLow, bLow)) | 0;
      cLow = (cLow + bLow) | 0;
      old = bLow;
      bLow = rotated(bLow, bHigh, 17) ^ cLow;
      bHigh = rotated(bHigh, old, 17) ^ cHigh;
      old = cLow;
      cLow = cHigh;
      cHigh = old;
    }
    aLow ^= low;
    aHigh ^= high;
  }
  out[0] = aLow ^ bLow ^ cLow ^ dLow;
  out[1] = aHigh ^ bHigh ^ cHigh ^ dHigh;
}

const carryOf = (a: number, b: number): number => ((a & b) | ((a | b) & ~(a + b))) >>> 31;

/**
 * Rotates a 64-bit number left by `bits`. The number is given as its two 32-bit halves, `half` and `other`. Returns the
 * new value of `half`.
 */
const rotated = (half: number, other: number, bits: number): number => (half << bits) | (other >>> (32 - bits));

/** Reads 32 bits, little-endian. Bytes beyond the end count as zero. */
function wordAt(bytes: Uint8Array, at: number): number {
  let word = 0;
  for (let index = Math.min(at + 4, bytes.length) - 1; index >= at; index--) word = (word << 8) | (bytes[index] ?? 0);
  return word;
}
