/** Compares feerate diagrams. */
import type { Sat } from '../../../../protocols/units.ts';

/** Holds the fees and the size of transactions that are mined together. */
export interface Chunk {
  readonly feeSat: Sat;
  readonly vsize: number;
}

/**
 * Tells whether a miner earns more with `chunks` than with `others`. Both are sorted by feerate and fill the same
 * space. For every size of that space `chunks` must earn no less, and for some size more.
 */
export function improves(chunks: readonly Chunk[], others: readonly Chunk[]): boolean {
  const [ours, theirs] = [sorted(chunks), sorted(others)];
  const differences = [...ends(ours), ...ends(theirs)].map((space) => {
    const [a, b] = [earned(ours, space), earned(theirs, space)];
    return a.numerator * b.denominator - b.numerator * a.denominator;
  });
  return differences.every((difference) => difference >= 0n) && differences.some((difference) => difference > 0n);
}

function sorted(chunks: readonly Chunk[]): Chunk[] {
  return [...chunks].sort((a, b) => {
    const difference = b.feeSat * BigInt(a.vsize) - a.feeSat * BigInt(b.vsize);
    return difference < 0n ? -1 : difference > 0n ? 1 : 0;
  });
}

/**
 * Returns the sizes at which a chunk ends. Between two of them, the fees grow evenly with the space, so no other sizes
 * need to be compared.
 */
function ends(chunks: readonly Chunk[]): bigint[] {
  let size = 0n;
  return chunks.map(({ vsize }) => (size += BigInt(vsize)));
}

/**
 * Returns the fees of the best chunks that fill `space`, as a fraction in satoshi. The last chunk may count in part.
 */
function earned(chunks: readonly Chunk[], space: bigint): { numerator: bigint; denominator: bigint } {
  let left = space;
  let feeSat = 0n;
  for (const chunk of chunks) {
    const size = BigInt(chunk.vsize);
    if (left < size) return { numerator: feeSat * size + chunk.feeSat * left, denominator: size };
    left -= size;
    feeSat += chunk.feeSat;
  }
  return { numerator: feeSat, denominator: 1n };
}
