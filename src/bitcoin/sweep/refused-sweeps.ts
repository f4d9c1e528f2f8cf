import type { Chain } from '../chain/chain.ts';
import type { Rejection } from './broadcaster.ts';
import { blocksLeft, isWorthReplacing, URGENT_BLOCKS } from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import { highestBid, type Job } from './job.ts';
import { jobOfSweep, type Round } from './round.ts';
import type { SweepBook } from './sweep-book.ts';
import { walletInputsOf, outpointKey, type Sweep } from './sweep.ts';

export type RejectionOf = (name: string) => Rejection | undefined;

/** Returns the rejection of a job's transaction, or of the commitment that the job fee-bumps. */
export function refusalOf({ parent, claims: [first] }: Job, rejectionOf: RejectionOf): Rejection | undefined {
  return (
    (parent && rejectionOf(parent.commitment.getId())) ?? (first && rejectionOf(outpointKey(first.claim.outpoint)))
  );
}

/**
 * Frees the wallet UTXOs of rejected sweeps, after checking that no mempool transaction spends them. The rejection
 * alone does not prove this: an earlier version of the sweep may be in the mempool, and a light node only infers
 * rejections. If the mempool query fails, the promise rejects and the UTXOs stay locked.
 */
export async function freeRefused(
  book: SweepBook,
  chain: Pick<Chain, 'mempoolSpends'>,
  rejectionOf: RejectionOf,
  round: Round,
): Promise<void> {
  const refused = book.active().filter((sweep) => {
    if (walletInputsOf(sweep).length === 0 || book.isSuspended(sweep)) return false;
    // Keep a rejected split (see `UtxoSupply`) while any job is urgent. The split may still confirm, since the wallet
    // rebroadcasts it in a package with its unconfirmed parent.
    if (sweep.claimed.length === 0) return rejectionOf(sweep.txid) !== undefined && !hasUrgentClaim(round);
    const job = jobOfSweep(sweep, round);
    const rejection = refusalOf(job, rejectionOf);
    return rejection !== undefined && !isBidding(sweep, job, rejection, round.height);
  });
  if (refused.length === 0) return;
  const txids = refused.map(({ txid }) => txid);
  const spends = await chain.mempoolSpends(refused.flatMap(walletInputsOf), txids);
  const keyOf = ({ hash, index }: Sweep['transaction']['ins'][number]): string =>
    outpointKey({ txid: hash, outputIndex: index });
  const spent = new Set(spends.flatMap(({ ins }) => ins.map(keyOf)));
  for (const sweep of refused)
    if (!walletInputsOf(sweep).some(({ txid, outputIndex }) => spent.has(`${txid}:${outputIndex}`)))
      book.suspend(sweep);
}

const hasUrgentClaim = ({ claims, height }: Round): boolean =>
  [...claims.values()].some(({ claim }) => isUrgent(claim.deadline, height));

/** Near its deadline, a transaction keeps its UTXOs for as long as a higher fee may get it past a pin. */
export function isBidding({ feeratePerKw }: Sweep, job: Job, rejection: Rejection, height: number): boolean {
  const left = blocksLeft({ deadline: job.deadline, height }) ?? Infinity;
  if (rejection.kind === 'other' || Math.abs(left) > URGENT_BLOCKS) return false;
  return isWorthReplacing(feeratePerKw, highestBid(job, rejection), left);
}
