/**
 * Builds and matches the basic block filters of BIP 158. A filter consists of an element count, followed by the sorted
 * hashes of a block's scripts. Each hash is stored as its difference from the previous hash, in Golomb-Rice coding. In
 * this file, block hashes are hex strings in display order.
 */
import { concat, equals } from 'uint8arrays';
import { hash256 } from '../crypto/hash.ts';
import { RunnelError } from '../errors.ts';
import { bytesOf, hexOf } from '../hex.ts';
import { sipHash } from './siphash.ts';

/** The parameters P and M of BIP 158. The false positive rate is 1/M per script. */
const REMAINDER_BITS = 19;
const RANGE_PER_ELEMENT = 784_931;
const OP_RETURN = 0x6a;
/**
 * The maximum element count that we accept in a filter. No block can contain this many scripts. The limit keeps the
 * numbers in this file small enough for floating-point arithmetic to be exact.
 */
const MAX_ELEMENTS = 1_000_000;

/** Thrown when bytes are not a block filter. */
export class BlockFilterError extends RunnelError {
  constructor(reason: string) {
    super('block_filter_malformed', `a block filter is malformed: ${reason}`);
  }
}

/**
 * Returns whether the block's filter matches any of `scripts`. A match means that the block probably creates or spends
 * an output with that script. Throws `BlockFilterError`.
 */
export function filterMatches(filter: Uint8Array, blockHash: string, scripts: readonly Uint8Array[]): boolean {
  return countMatches(filter, blockHash, scripts) > 0;
}

/**
 * Returns whether the filter matches every script in `scripts`. Scripts that BIP 158 excludes from filters are ignored.
 * Throws `BlockFilterError`.
 */
export function filterHasAll(filter: Uint8Array, blockHash: string, scripts: readonly Uint8Array[]): boolean {
  const elements = scripts.filter(isElement);
  return countMatches(filter, blockHash, elements) === elements.length;
}

/** Builds the filter of a block. `scripts` are the scripts of all outputs that the block creates or spends. */
export function buildFilter(blockHash: string, scripts: readonly Uint8Array[]): Uint8Array {
  const elements = [...new Map(scripts.filter(isElement).map((script) => [hexOf(script), script])).values()];
  // Each element takes `REMAINDER_BITS` bits, plus a unary quotient and its terminating zero bit. The quotients average
  // less than 2 bits, so 3 extra bits per element are enough.
  const bytes = new Uint8Array(Math.ceil((elements.length * (REMAINDER_BITS + 3)) / 8));
  let position = 0;
  const write = (bit: number): void => {
    bytes[position >> 3] = (bytes[position >> 3] ?? 0) | (bit << (7 - (position & 7)));
    position++;
  };
  let previous = 0;
  for (const value of sortedHashes(blockHash, elements, elements.length)) {
    const distance = value - previous;
    for (let quotient = Math.floor(distance / 2 ** REMAINDER_BITS); quotient > 0; quotient--) write(1);
    write(0);
    for (let bit = REMAINDER_BITS - 1; bit >= 0; bit--) write((distance >>> bit) & 1);
    previous = value;
  }
  return concat([countBytes(elements.length), bytes.subarray(0, Math.ceil(position / 8))]);
}

/** Returns a filter's header (BIP 157, "Filter Headers"). All three hashes are in wire byte order. */
export const filterHeaderOf = (filterHash: Uint8Array, previous: Uint8Array): Uint8Array =>
  hash256(concat([filterHash, previous]));

/**
 * Returns whether a script belongs in a filter. BIP 158, "Contents", excludes empty scripts and scripts that begin with
 * OP_RETURN.
 */
const isElement = (script: Uint8Array): boolean => script.length > 0 && script[0] !== OP_RETURN;

/**
 * Returns how many of `scripts` match the filter. We always read the filter to its end, so that a malformed filter
 * throws regardless of which scripts we are looking for.
 */
function countMatches(filter: Uint8Array, blockHash: string, scripts: readonly Uint8Array[]): number {
  const { count, start } = readCount(filter);
  const wanted = sortedHashes(blockHash, scripts, count);
  const end = filter.length * 8;
  let position = start * 8;
  let value = 0;
  let next = 0;
  let matches = 0;
  for (let element = 0; element < count; element++) {
    let ones: number;
    do {
      ones = Math.min(Math.clz32(~bitsAt(filter, position)), 24);
      position += ones;
      value += ones * 2 ** REMAINDER_BITS;
    } while (ones === 24);
    // Read the quotient's terminating zero bit together with the remainder. The zero bit becomes a leading zero of the
    // remainder, so it does not change the value.
    value += bitsAt(filter, position) >>> (31 - REMAINDER_BITS);
    position += 1 + REMAINDER_BITS;
    if (position > end) throw new BlockFilterError(`it ends before its ${count} elements do`);
    for (; next < wanted.length && (wanted[next] as number) <= value; next++) if (wanted[next] === value) matches++;
  }
  if (end - position >= 8) throw new BlockFilterError(`bytes follow its ${count} elements`);
  return matches;
}

/**
 * Returns the bits starting at bit `position`, left-aligned in a 32-bit word. At least the top 25 bits are valid. Bits
 * past the end of `bytes` read as zero.
 */
function bitsAt(bytes: Uint8Array, position: number): number {
  const at = position >> 3;
  const word =
    ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0);
  return word << (position & 7);
}

/** Returns a count as a CompactSize. */
function countBytes(count: number): Uint8Array {
  if (count < 0xfd) return Uint8Array.of(count);
  return count <= 0xffff
    ? Uint8Array.of(0xfd, count, count >> 8)
    : Uint8Array.of(0xfe, count, count >> 8, count >> 16, 0);
}

function readCount(filter: Uint8Array): { count: number; start: number } {
  const [first = 0] = filter;
  const start = first < 0xfd ? 1 : first === 0xfd ? 3 : 5;
  const count = start === 1 ? first : filter.subarray(1, start).reduceRight((sum, byte) => sum * 256 + byte, 0);
  if (count > MAX_ELEMENTS || !equals(filter.subarray(0, start), countBytes(count)))
    throw new BlockFilterError('it does not begin with a possible number of elements');
  return { count, start };
}

/**
 * Hashes each script to a number below `count` × M, where `count` is the number of elements in the filter. Returns the
 * numbers sorted (BIP 158, "Hashing Data Objects").
 */
function sortedHashes(blockHash: string, scripts: readonly Uint8Array[], count: number): Float64Array {
  const key = bytesOf(blockHash).reverse();
  const range = count * RANGE_PER_ELEMENT;
  const hash = new Int32Array(2);
  const values = new Float64Array(scripts.length);
  for (let index = 0; index < scripts.length; index++) {
    sipHash(key, scripts[index] as Uint8Array, hash);
    // Compute `(hash * range) >> 64`. We multiply one byte of the hash at a time, so that every product fits into the
    // 53 bits that a JavaScript number holds exactly.
    let value = 0;
    for (let bit = 0; bit < 64; bit += 8)
      value = Math.floor((value + (((hash[bit >> 5] as number) >>> (bit & 31)) & 0xff) * range) / 256);
    values[index] = value;
  }
  return values.sort();
}
