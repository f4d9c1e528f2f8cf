/**
 * A *reclaim transaction* spends one of our UTXOs in a stalled dual funding back to the wallet, which voids all attempts
 * (BOLT 2, "Liquidity griefing"). It has to outbid the attempt in the mempool and all its descendants (BIP 125, rules 3
 * and 4). The peer chooses these, so the fee rises in steps until the mempool accepts it, within a budget.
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
/** The weight of one input and one output. */
const RECLAIM_WEIGHT = 440;

/**
 * Returns the most that a reclaim transaction pays above the estimate: 1% of our contribution at once, or for each day of
 * waiting 0.1% of the locked UTXOs and at least 2,000 sat, up to a tenth of them. A peer pays nothing for a pin that is
 * replaced, so it has to wait for a large fee of ours, and risks meanwhile that its pin confirms.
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
  /** The transaction pays this estimate, whatever the budget is. */
  readonly feeratePerKw: number;
  readonly budgetSat: Sat;
}

/**
 * Cuts the estimate and the budget to what our largest UTXO can pay, and to half of all locked ones. Otherwise a fee spike
 * would burn small UTXOs, or leave them without a reclaim transaction.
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

/** Returns a reclaim transaction that outbids this fee, as far as the budget allows. The wallet has recorded it. */
export function recordReclaim({ wallet, utxo, feeratePerKw, budgetSat }: Reclaim, rivalFeeSat?: Sat): Transaction {
  const leastFeeSat = (weight: number): Sat =>
    rivalFeeSat === undefined ? 0n : minOf(rivalFeeSat + feeFor(weight, INCREMENTAL_FEERATE_PER_KW), budgetSat);
  const { transaction } = wallet.buildSplit({ coin: utxo, pieces: 1, feeratePerKw, leastFeeSat });
  const txid = transaction.getId();
  wallet.recordWithdrawal({ transaction, txid, changeIndex: undefined, outputIndexes: [0] }, true, true);
  return transaction;
}

/**
 * Replaces an unconfirmed reclaim transaction if the estimate has risen, or if it `isPinned`. A refused replacement costs
 * nothing and is forgotten. So the fee ends at most about half above what is needed, and stays low if no step is enough.
 */
export async function raiseReclaim(reclaim: Reclaim, waiting: Transaction, isPinned: boolean): Promise<void> {
  const { wallet, funding, utxo, feeratePerKw, budgetSat } = reclaim;
  const feeOf = ({ outs }: Transaction): Sat => wallet.coinSat(utxo) - sumOf(outs.map(({ value }) => value));
  const [txid, weight] = [waiting.getId(), waiting.weight()];
  const maxSat = maxOf(feeFor(weight, feeratePerKw), isPinned ? budgetSat : 0n);
  const stepSat = feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
  let feeSat = feeOf(waiting);
  // A block or the owner may act between two steps.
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
