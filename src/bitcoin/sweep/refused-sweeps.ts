import type { Chain } from '../chain/chain.ts';
import type { Rejection } from './broadcaster.ts';
import { blocksLeft, isWorthReplacing, URGENT_BLOCKS } from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import { highestBid, type Job } from './job.ts';
import { jobOfSweep, type Round } from './round.ts';
import type { SweepBook } from './sweep-book.ts';
import { walletInputsOf, outpointKey, type Sweep } from './sweep.ts';

export type RejectionOf = (name: string) => Rejection | undefined;

/**
 * Returns the reason why the mempool rejected a sweep, if it did. For a CPFP transaction, a rejection of the parent
 * commitment takes precedence.
 */
export function refusalOf({ parent, claims: [first] }: Job, rejectionOf: RejectionOf): Rejection | undefined {
  return (
    (parent && rejectionOf(parent.commitment.getId())) ?? (first && rejectionOf(outpointKey(first.claim.outpoint)))
  );
}

/**
 * Frees the wallet UTXOs of rejected sweeps, after checking that no mempool transaction spends those UTXOs. The check
 * is needed for two reasons:
 * - An earlier version of a rejected sweep may still be in the mempool.
 * - A light node is not told about rejections, and can only infer them.
 *
 * If the mempool query fails, this function throws and the UTXOs stay locked.
 */
export async function freeRefused(
  book: SweepBook,
  chain: Pick<Chain, 'mempoolSpends'>,
  rejectionOf: RejectionOf,
  round: Round,
): Promise<void> {
  const refused = book.active().filter((sweep) => {
    if (walletInputsOf(sweep).length === 0 || book.isSuspended(sweep)) return false;
    // A sweep without claims is a split, which divides one wallet UTXO into several: see `UtxoSupply`. While any claim
    // is urgent, keep the split even if it was rejected. The wallet rebroadcasts the split and its unconfirmed parent
    // as a package, so the split may still confirm.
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

/**
 * Returns true if a rejected sweep is near its deadline and we can still raise its fee. Such a sweep keeps its wallet
 * UTXOs, because a higher fee may be enough to replace a pinning transaction.
 */
export function isBidding({ feeratePerKw }: Sweep, job: Job, rejection: Rejection, height: number): boolean {
  const left = blocksLeft({ deadline: job.deadline, height }) ?? Infinity;
  if (rejection.kind === 'other' || Math.abs(left) > URGENT_BLOCKS) return false;
  return isWorthReplacing(feeratePerKw, highestBid(job, rejection), left);
}
