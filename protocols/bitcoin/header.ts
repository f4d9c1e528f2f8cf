import { hash256 } from '../crypto/hash.ts';
import { displayHash } from '../hex.ts';
import { WireError } from '../wire/errors.ts';

export const HEADER_BYTES = 80;

/** Holds a block's header. Hashes are hex in the usual (reversed) display order. */
export interface Header {
  readonly bytes: Uint8Array;
  readonly hash: string;
  readonly previousHash: string;
  readonly version: number;
  /** In Unix seconds. */
  readonly time: number;
  /** The proof-of-work target in compact form (`nBits`). */
  readonly bits: number;
}

/**
 * Parses a block header. Throws `WireError` unless `source` is exactly 80 bytes long. We copy the bytes because
 * `source` may be a view into a block, and keeping that view would keep the whole block in memory.
 */
export function readHeader(source: Uint8Array): Header {
  if (source.length !== HEADER_BYTES) {
    const code = source.length < HEADER_BYTES ? 'wire_truncated' : 'wire_trailing_bytes';
    throw new WireError(code, `expected a block header of ${HEADER_BYTES} bytes, but got ${source.length}`);
  }
  const bytes = new Uint8Array(source);
  const view = new DataView(bytes.buffer);
  return {
    bytes,
    hash: displayHash(hash256(bytes)),
    previousHash: displayHash(bytes.subarray(4, 36)),
    version: view.getInt32(0, true),
    time: view.getUint32(68, true),
    bits: view.getUint32(72, true),
  };
}

/** The sign bit of a compact target (`nBits`). It sits between the one-byte exponent and the 23-bit mantissa. */
const SIGN_BIT = 0x80_0000;

/** Decodes the compact proof-of-work target. Returns 0 if the target is negative or overflows 256 bits. */
export function targetOf(bits: number): bigint {
  const target = BigInt(bits & (SIGN_BIT - 1)) << BigInt(8 * ((bits >>> 24) - 3));
  return (bits & SIGN_BIT) !== 0 || target >> 256n !== 0n ? 0n : target;
}

/** Encodes a proof-of-work target in compact form (`nBits`). The conversion rounds the target down. */
export function bitsOf(target: bigint): number {
  // The exponent is the target's length in bytes. We round the length up so that the mantissa's top bit stays zero,
  // because the compact form treats that bit as a sign.
  const length = Math.floor(target.toString(2).length / 8) + 1;
  return length * 2 ** 24 + Number(target >> BigInt(8 * (length - 3)));
}

/**
 * Returns the average number of hashes needed to mine a block with the compact target `bits`. Returns 0 if the target
 * is invalid.
 */
export function workOf(bits: number): bigint {
  const target = targetOf(bits);
  return target === 0n ? 0n : (1n << 256n) / (target + 1n);
}
