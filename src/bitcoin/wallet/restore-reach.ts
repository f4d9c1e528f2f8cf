/**
 * Computes which addresses would be found if the wallet were restored from its seed. A restore scans the blocks in
 * order. At each point, it watches a fixed number of addresses beyond the last address that has received a payment
 * (BIP44, "Address gap limit"). The wallet never gives out an address that a restore would miss.
 */

/** The gap limit of a restore: how many receiving addresses it watches beyond the last address with a payment. */
export const RESTORE_GAP = 20_000;

/**
 * A received payment moves the gap limit forward, which lets us give out further addresses. We wait until that payment
 * has this many confirmations. Otherwise, a reorg could reorder the payments so that one of the further addresses is
 * paid first. A restore would not be watching that address yet, and would miss its funds.
 */
export const SETTLED_CONFIRMATIONS = 6;

/**
 * Returns the gap limit for receiving addresses (chain 0) or change addresses (chain 1). Change needs only a tenth of
 * `gap`, since nearly every change address receives a payment.
 */
export const gapOfChain = (chain: 0 | 1, gap: number): number => (chain === 0 ? gap : Math.ceil(gap / 10));

/** The indexes from `first` (inclusive) to `end` (exclusive). */
export interface IndexRange {
  readonly first: number;
  readonly end: number;
}

/**
 * Returns the range of address indexes that are safe to give out. `paid` lists the address index of each received
 * payment, oldest first.
 *
 * The range spans only half of the gap limit. The other half is a safety margin, both for deep reorgs and for older
 * wallets that gave out addresses without a limit.
 */
export function safeRange(paid: readonly number[], gap: number): IndexRange {
  const first = paid.reduce((next, index) => (index >= next && index < next + gap ? index + 1 : next), 0);
  return { first, end: first + Math.ceil(gap / 2) };
}

/**
 * Returns the smallest gap limit that lets a restore find all the given payments. `indexes` lists the address index of
 * each payment, oldest first.
 */
export function gapToFind(indexes: readonly number[]): number {
  let [next, gap] = [0, 0];
  for (const index of indexes) {
    gap = Math.max(gap, index + 1 - next);
    next = Math.max(next, index + 1);
  }
  return gap;
}
