import type { ChainTransaction } from '../consensus/transaction.ts';
import { RejectedError } from '../rejection.ts';
import { type Mempool, type MempoolEntry, totals } from './pool.ts';
import { isTruc } from './truc.ts';

/**
 * Limits how many unconfirmed transactions may depend on each other, and their total size. The transaction in question
 * counts too.
 */
export interface ChainLimits {
  readonly ancestors: number;
  readonly ancestorVsize: number;
  readonly descendants: number;
  readonly descendantVsize: number;
}

export const DEFAULT_LIMITS: ChainLimits = {
  ancestors: 25,
  ancestorVsize: 101_000,
  descendants: 25,
  descendantVsize: 101_000,
};

/**
 * If a transaction has a single parent and is not larger than this, it may exceed the parent's limits by one
 * transaction of this size.
 */
const CARVE_OUT_VSIZE = 10_000;

/** Returns the ancestors that `transaction` would have in `pool`. Throws `RejectedError` if it exceeds `limits`. */
export function ancestorsWithin(
  pool: Mempool,
  transaction: ChainTransaction,
  vsize: number,
  limits: ChainLimits,
): Set<MempoolEntry> {
  const ancestors = pool.ancestors(transaction);
  const above = totals(ancestors);
  if (above.count + 1 > limits.ancestors) throw tooLong(`too many unconfirmed ancestors [limit: ${limits.ancestors}]`);
  if (above.vsize + vsize > limits.ancestorVsize) {
    throw tooLong(`exceeds ancestor size limit [limit: ${limits.ancestorVsize}]`);
  }
  for (const ancestor of ancestors) {
    const below = totals(pool.descendants(ancestor));
    const { txid } = ancestor.transaction;
    if (below.count + 1 > limits.descendants) {
      throw tooLong(`too many descendants for tx ${txid} [limit: ${limits.descendants}]`);
    }
    if (below.vsize + vsize > limits.descendantVsize) {
      throw tooLong(`exceeds descendant size limit for tx ${txid} [limit: ${limits.descendantVsize}]`);
    }
  }
  return ancestors;
}

/**
 * Checks the same with the CPFP carve-out, which protects channels. Each side has an anchor on the commitment
 * transaction. One side could attach the most transactions allowed to it, and must not keep the other from spending its
 * anchor. Version 3 has no carve-out, since it allows no second child.
 */
export function ancestorsWithCarveOut(
  pool: Mempool,
  transaction: ChainTransaction,
  vsize: number,
  limits: ChainLimits,
): Set<MempoolEntry> {
  try {
    return ancestorsWithin(pool, transaction, vsize, limits);
  } catch (error) {
    if (vsize > CARVE_OUT_VSIZE || isTruc(transaction)) throw error;
    try {
      return ancestorsWithin(pool, transaction, vsize, {
        ...limits,
        ancestors: 2,
        descendants: limits.descendants + 1,
        descendantVsize: limits.descendantVsize + CARVE_OUT_VSIZE,
      });
    } catch {
      // The first error names the real limits.
      throw error;
    }
  }
}

function tooLong(debug: string): RejectedError {
  return new RejectedError('policy', 'too-long-mempool-chain', debug);
}
