/**
 * A *reclaim transaction* cancels a stalled dual-funded open by spending one of our inputs back to the wallet. This
 * double spend invalidates all funding attempts (BOLT 2, "Liquidity griefing").
 *
 * To replace a funding attempt in the mempool, the reclaim transaction must pay more than the combined fees of that
 * attempt and its descendants (BIP 125, rules 3 and 4). The peer controls those descendants, so we do not know the
 * required fee in advance. We raise our fee in steps until the mempool accepts the reclaim transaction or we exhaust
 * our fee budget.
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
 * Returns the highest fee that we will pay to outbid conflicting transactions when we reclaim our UTXOs from a stalled
 * dual-funded open. This budget is the larger of two amounts:
 * - 1% of our contribution.
 * - An amount that grows with each day that we have waited. The daily increase is 0.1% of the value of our locked
 *   UTXOs, but at least 2,000 sat. The total is capped at 10% of the value of those UTXOs.
 *
 * If we replace the peer's pinning transaction, the peer pays no fee. A large budget would therefore let the peer burn
 * our funds for free, which is why the budget grows slowly. To make us pay a large fee, the peer must keep its pinning
 * transaction in the mempool for days, and risk having that transaction confirm.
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
   * The estimated feerate. The transaction that reclaims `utxo` pays at least this feerate, even if the resulting fee
   * exceeds `budgetSat`.
   */
  readonly feeratePerKw: number;
  readonly budgetSat: Sat;
}

/**
 * Returns the feerate and the fee budget for reclaiming our UTXOs from a stalled dual-funded open. We cap both values,
 * so that the fee exceeds neither of these limits:
 * - the spendable value of our largest input
 * - half the total value of our inputs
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

/**
 * Builds a transaction that reclaims `utxo` by spending it back to the wallet, and records the transaction in the
 * wallet. `rivalFeeSat` is the fee of a conflicting transaction, if there is one. We raise our fee to outbid the
 * conflicting transaction, as far as `budgetSat` allows.
 */
export function recordReclaim({ wallet, utxo, feeratePerKw, budgetSat }: Reclaim, rivalFeeSat?: Sat): Transaction {
  const minFeeSat = (weight: number): Sat =>
    rivalFeeSat === undefined ? 0n : minOf(rivalFeeSat + feeFor(weight, INCREMENTAL_FEERATE_PER_KW), budgetSat);
  const { transaction } = wallet.buildSplit({ utxo, pieces: 1, feeratePerKw, minFeeSat });
  const txid = transaction.getId();
  wallet.recordWithdrawal({ transaction, txid, changeIndex: undefined, outputIndexes: [0] }, true, true);
  return transaction;
}

/**
 * Fee-bumps `waiting` by RBF if the feerate estimate has risen or `isPinned` is set. `waiting` is our unconfirmed
 * reclaim transaction, which cancels a dual-funded open by double-spending one of our inputs.
 *
 * We raise the fee in steps of about 50% until the mempool accepts a replacement, so we overpay by at most one step. A
 * rejected replacement costs nothing and is discarded. If all replacements are rejected, we keep `waiting`.
 */
export async function raiseReclaim(reclaim: Reclaim, waiting: Transaction, isPinned: boolean): Promise<void> {
  const { wallet, funding, utxo, feeratePerKw, budgetSat } = reclaim;
  const feeOf = ({ outs }: Transaction): Sat => wallet.utxoSat(utxo) - sumOf(outs.map(({ value }) => value));
  const [txid, weight] = [waiting.getId(), waiting.weight()];
  const maxSat = maxOf(feeFor(weight, feeratePerKw), isPinned ? budgetSat : 0n);
  const stepSat = feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
  let feeSat = feeOf(waiting);
  // Check the wallet again before each RBF attempt. While we awaited the previous broadcast, the `waiting` transaction
  // may have confirmed, or the operator may have spent its output.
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
