/**
 * Computes which addresses a restore from the seed finds. A restore reads the blocks in order, and watches a gap of
 * addresses beyond the last paid address so far (BIP44, "Address gap limit"). The wallet gives out no address beyond
 * that.
 */

/** The number of receive addresses that a restore watches beyond the last paid address. */
export const RESTORE_GAP = 20_000;

/**
 * A payment needs this many confirmations before it extends the range of addresses that may be given out. Otherwise a
 * reorg could move this payment after a payment to one of the new addresses. A restore would then miss the payment to
 * the new address.
 */
export const SETTLED_CONFIRMATIONS = 6;

/**
 * Returns the gap limit of a BIP44 chain. The change chain needs only a tenth, since nearly all its addresses get paid.
 */
export const gapOfChain = (chain: 0 | 1, gap: number): number => (chain === 0 ? gap : Math.ceil(gap / 10));

/** The indexes from `first` (inclusive) to `end` (exclusive). */
export interface IndexRange {
  readonly first: number;
  readonly end: number;
}

/**
 * Returns the address indexes that may be given out, given the indexes `paid` in order of payment. The range covers
 * half of the gap limit. The other half is a margin for deep reorgs, and for older wallets that gave out addresses
 * without a limit.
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
