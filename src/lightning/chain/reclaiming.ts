/**
 * A *reclaim transaction* cancels a stalled dual-funded open by spending one of our inputs back to the wallet. This
 * invalidates all funding attempts (BOLT 2, "Liquidity griefing").
 *
 * The reclaim transaction has to outbid the funding attempt in the mempool, together with all its descendants (BIP 125,
 * rules 3 and 4). The peer controls those descendants, so we do not know the required fee in advance. We raise our fee
 * in steps until the mempool accepts the reclaim transaction or we reach the budget.
 */
import type { Transaction } from 'bitcoinjs-lib';
import type { Contribution } from '../../../machines/channel/splice/splice-data.ts';
import { totalSat } from '../../../machines/interactive/construction.ts';
import { FLOOR_FEERATE_PER_KW, INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { BLOCKS_A_DAY, maxOf, minOf, sumOf, type Sat } from '../../../protocols/units.ts';
import { BroadcastRejectedError } from '../../bitcoin/chain/errors.ts';
import { feerateOf } from '../../bitcoin/sweep/fee-policy.ts';
import { CHANGE_DUST_SAT, feeFor } from '../../bitcoin/wallet/coin-selection.ts';
import type { Outpoint } from '../../bitcoin/wallet/records.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Funding } from './funding.ts';

const MIN_DAILY_BUDGET_SAT = 2_000n;
/** The weight of a transaction with one input and one output. */
const RECLAIM_WEIGHT = 440;

/**
 * Returns the highest fee that a reclaim transaction may pay to outbid conflicting transactions. This budget is the
 * larger of:
 * - 1% of our contribution;
 * - 0.1% of the value of our locked UTXOs (at least 2,000 sat) for each day that we have waited, up to 10% of that
 *   value.
 *
 * The peer pays nothing for a pinning transaction that we replace, so a large budget would let it burn our funds for
 * free. The budget therefore grows slowly. To make us pay a large fee, the peer must keep its pinning transaction in
 * the mempool for days, at the risk that it confirms.
 */
export function outbiddingBudgetSat({ amountSat, inputs }: Contribution, waitedBlocks: number): Sat {
  const lockedSat = totalSat(inputs);
  const days = BigInt(Math.floor(waitedBlocks / BLOCKS_A_DAY));
  return maxOf(amountSat / 100n, minOf(days * maxOf(lockedSat / 1_000n, MIN_DAILY_BUDGET_SAT), lockedSat / 10n));
}

export interface Reclaim {
  readonly wallet: Wallet;
  readonly funding: Pick<Funding, 'broadcast'>;
  readonly utxo: Outpoint;
  /**
   * The estimated feerate. The reclaim transaction pays at least this rate, even if the fee then exceeds `budgetSat`.
   */
  readonly feeratePerKw: number;
  readonly budgetSat: Sat;
}

/**
 * Returns the feerate and the budget for a reclaim transaction. Both are capped, so that the fee stays within:
 * - the spendable value of our largest input, and
 * - half the total value of our inputs.
 *
 * Without the caps, a fee spike would burn small UTXOs, or make them impossible to reclaim.
 */
export function reclaimFees(
  contribution: Contribution,
  waitedBlocks: number,
  estimatePerKw: number,
): Pick<Reclaim, 'feeratePerKw' | 'budgetSat'> {
  const largestSat = contribution.inputs.map(({ amountSat }) => amountSat).reduce(maxOf, 0n);
  const maxSat = minOf(largestSat - CHANGE_DUST_SAT, totalSat(contribution.inputs) / 2n);
  return {
    feeratePerKw: Math.min(estimatePerKw, Math.max(feerateOf(maxSat, RECLAIM_WEIGHT), FLOOR_FEERATE_PER_KW)),
    budgetSat: minOf(outbiddingBudgetSat(contribution, waitedBlocks), maxSat),
  };
}

/** Builds and records a reclaim transaction that outbids `rivalFeeSat`, as far as the budget allows. */
export function recordReclaim({ wallet, utxo, feeratePerKw, budgetSat }: Reclaim, rivalFeeSat?: Sat): Transaction {
  const minFeeSat = (weight: number): Sat =>
    rivalFeeSat === undefined ? 0n : minOf(rivalFeeSat + feeFor(weight, INCREMENTAL_FEERATE_PER_KW), budgetSat);
  const { transaction } = wallet.buildSplit({ utxo, pieces: 1, feeratePerKw, minFeeSat });
  const txid = transaction.getId();
  wallet.recordWithdrawal({ transaction, txid, changeIndex: undefined, outputIndexes: [0] }, true, true);
  return transaction;
}

/**
 * Fee-bumps a reclaim transaction by RBF, if the feerate estimate has risen or `isPinned` is set. We raise the fee in
 * steps of about 50% until a replacement is accepted, so we overpay by at most one step. A rejected replacement costs
 * nothing and is discarded. If all replacements are rejected, `waiting` stays in place.
 */
export async function raiseReclaim(reclaim: Reclaim, waiting: Transaction, isPinned: boolean): Promise<void> {
  const { wallet, funding, utxo, feeratePerKw, budgetSat } = reclaim;
  const feeOf = ({ outs }: Transaction): Sat => wallet.utxoSat(utxo) - sumOf(outs.map(({ value }) => value));
  const [txid, weight] = [waiting.getId(), waiting.weight()];
  const maxSat = maxOf(feeFor(weight, feeratePerKw), isPinned ? budgetSat : 0n);
  const stepSat = feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
  let feeSat = feeOf(waiting);
  // Check the wallet again before each step. In the meantime, `waiting` may have confirmed, or the operator may have
  // spent its output.
  while (feeSat + stepSat <= maxSat && wallet.expects(txid) && !wallet.isBuiltOn(txid)) {
    const next = recordReclaim({ ...reclaim, budgetSat: maxSat }, (feeSat * 3n) / 2n);
    try {
      return await funding.broadcast(next);
    } catch (error) {
      if (!(error instanceof BroadcastRejectedError)) throw error;
      wallet.abandonUnlessSpent(next.getId());
      feeSat = feeOf(next);
    }
  }
}
