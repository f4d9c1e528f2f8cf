/**
 * Computes which addresses would be found if the wallet were restored from its seed. A restore scans the blocks in
 * order. At each point, it watches a fixed number of addresses beyond the last address that has received a payment
 * (BIP44, "Address gap limit"). The wallet never gives out an address that a restore would miss.
 */

/**
 * The gap limit for a restore from the seed. A restore watches this many receiving addresses beyond the last address
 * that has received a payment.
 */
export const RESTORE_GAP = 20_000;

/**
 * The number of confirmations that a received payment needs before it advances the gap limit window.
 *
 * Advancing the window lets us give out addresses with higher indexes. If we advanced it too early, a reorg could
 * reorder the payments, so that one of the higher addresses is paid first. A restore from the seed would not yet be
 * watching that address, and would miss the funds.
 */
export const SETTLED_CONFIRMATIONS = 6;

/**
 * Returns the gap limit for receiving addresses (chain 0) or change addresses (chain 1). The limit for change addresses
 * is only a tenth of `gap`. Nearly every change address gets used, so long gaps are unlikely.
 */
export const gapOfChain = (chain: 0 | 1, gap: number): number => (chain === 0 ? gap : Math.ceil(gap / 10));

/** The indexes from `first` (inclusive) to `end` (exclusive). */
export interface IndexRange {
  readonly first: number;
  readonly end: number;
}

/**
 * Returns the range of address indexes that are safe to give out, meaning that a restore from the seed would find
 * payments to those addresses. `paid` lists the address index of each received payment, oldest first.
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
