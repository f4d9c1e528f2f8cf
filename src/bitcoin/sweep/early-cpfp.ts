import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { WalletError } from '../wallet/errors.ts';
import { BudgetExceededError } from './errors.ts';
import { costSat, parentFeerate, type Job } from './job.ts';
import type { SweepPlannerOptions } from './sweep-planner.ts';
import { outpointKey } from './sweep.ts';

/** An early CPFP transaction may cost this percentage of the HTLCs that it protects. */
const MAX_PERCENT = 1n;

/**
 * Attaches a CPFP transaction to each of our anchor commitments that has HTLCs at stake, even though the commitment pays
 * enough for now.
 *
 * A cluster mempool (Bitcoin Core 31) has no CPFP carve-out. The peer can fill the commitment's cluster through its own
 * anchor, and the mempool then rejects any new child. If feerates rose, we could neither fee-bump nor replace the
 * commitment. But the mempool still lets us replace a child that we attached earlier.
 *
 * This is only a precaution, so it leaves the wallet's last free UTXO for claims, and raises no alarm. The largest
 * stakes get UTXOs first.
 */
export function* attachEarlyCpfps(
  anchorJobs: readonly Job[],
  { book, builder, supply, logger }: Pick<SweepPlannerOptions, 'book' | 'builder' | 'supply' | 'logger'>,
  build: (job: Job, feeratePerKw: number) => void,
): Steps {
  for (const job of anchorJobs.toSorted((a, b) => Number(b.urgencyBudgetSat - a.urgencyBudgetSat))) {
    const { parent } = job;
    if (parent?.anchor?.witness.kind !== 'anchor' || book.takerOf(outpointKey(parent.anchor.outpoint))) continue;
    // At the commitment's own feerate, both transactions confirm together, which frees the UTXO for the HTLC claims.
    const feeratePerKw = Math.max(parentFeerate(parent), FLOOR_FEERATE_PER_KW);
    const budgetSat = (parent.valueAtStakeSat * MAX_PERCENT) / 100n;
    if (costSat(job, feeratePerKw) > budgetSat || parent.commitment.getId() !== parent.ownTxid) continue;
    if (supply?.hasSpareUtxo !== true) return;
    try {
      build({ ...job, budgetSat }, feeratePerKw);
    } catch (error) {
      if (error instanceof WalletError) return;
      if (!(error instanceof BudgetExceededError)) logger.error({ err: error }, 'could not build a CPFP transaction');
    }
    yield* builder.steps();
  }
}
