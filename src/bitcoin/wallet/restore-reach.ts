/**
 * Says which addresses a restore from the seed finds. It reads the blocks in order, and watches a gap of addresses
 * beyond the last one that it has seen paid (BIP44, "Address gap limit"). The wallet gives out no address beyond that.
 */

/** A restore watches so many addresses to receive at, beyond the last one that was paid. */
export const RESTORE_GAP = 20_000;

/**
 * A payment lets the wallet give out further addresses once it has so many confirmations. A reorg could otherwise put a
 * payment to one of those before it.
 */
export const SETTLED_CONFIRMATIONS = 6;

/** Returns a chain's part of a gap. Change needs a tenth, since nearly all of its addresses are paid. */
export const gapOfChain = (chain: 0 | 1, gap: number): number => (chain === 0 ? gap : Math.ceil(gap / 10));

/** The indexes from `first` up to, but without, `end`. */
export interface IndexRange {
  readonly first: number;
  readonly end: number;
}

/**
 * Returns the addresses that may be given out, after payments to `paid` in this order. They fill half of the gap: the
 * other half is for a deeper reorg, and for wallets of versions that gave out addresses without a limit.
 */
export function safeRange(paid: readonly number[], gap: number): IndexRange {
  const first = paid.reduce((next, index) => (index >= next && index < next + gap ? index + 1 : next), 0);
  return { first, end: first + Math.ceil(gap / 2) };
}

/** Returns the smallest gap with which a restore finds payments to these indexes, in this order. */
export function gapToFind(indexes: readonly number[]): number {
  let [next, gap] = [0, 0];
  for (const index of indexes) {
    gap = Math.max(gap, index + 1 - next);
    next = Math.max(next, index + 1);
  }
  return gap;
}
