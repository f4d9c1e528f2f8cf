import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import type { FeeEstimates } from './fee-policy.ts';
import { byDeadline, isUrgent } from './grouping.ts';
import { anchorJob, claimJob, type Job, type Moment } from './job.ts';
import { type ChannelClaim, outpointKey, type Sweep, type SweepRequest } from './sweep.ts';

/** The data of one round of the planner. */
export interface Round extends Moment {
  readonly claims: ReadonlyMap<string, ChannelClaim>;
  /** The unconfirmed commitments, keyed by the outpoint of the anchor through which we fee-bump them. */
  readonly parents: ReadonlyMap<string, CommitmentBump>;
}

export function roundOf({ height, claims, bumps }: SweepRequest, estimates: FeeEstimates): Round {
  const parents = new Map<string, CommitmentBump>();
  const all = new Map<string, ChannelClaim>();
  for (const { channelIndex, bump } of bumps) {
    if (bump.anchor === undefined) continue;
    const key = outpointKey(bump.anchor.outpoint);
    parents.set(key, bump);
    all.set(key, { channelIndex, claim: { ...bump.anchor, deadline: bump.deadline } });
  }
  for (const each of claims) {
    const key = outpointKey(each.claim.outpoint);
    if (!all.has(key)) all.set(key, judged(each, height));
  }
  return { height, estimates, claims: all, parents };
}

/** Sets `isLastChance` on the close of a stream channel if the payer will soon be able to claim a full refund. */
function judged(each: ChannelClaim, height: number): ChannelClaim {
  const { claim } = each;
  const isLastChance = claim.witness.kind === 'stream_closing' && isUrgent(claim.deadline, height);
  return isLastChance ? { ...each, claim: { ...claim, isLastChance } } : each;
}

export function jobOf(claims: readonly ChannelClaim[], round: Round): Job {
  const [first] = claims;
  const parent = first === undefined ? undefined : round.parents.get(outpointKey(first.claim.outpoint));
  return first === undefined || parent === undefined ? claimJob(claims) : anchorJob(first, parent, round);
}

/**
 * Returns true if the sweep may still spend this output. Our balance in an unconfirmed commitment may be spent only by
 * that commitment's CPFP transaction.
 */
export function isWanted(key: string, { claimed: [first] }: Sweep, { claims, parents }: Round): boolean {
  const balance = first && parents.get(first.key)?.balance;
  return claims.has(key) || (balance !== undefined && key === outpointKey(balance.outpoint));
}

/** Reconstructs the job of an existing sweep. */
export const jobOfSweep = ({ claimed }: Sweep, round: Round): Job =>
  jobOf(
    claimed.flatMap(({ key }) => round.claims.get(key) ?? []),
    round,
  );

/**
 * Orders jobs by their priority for the wallet's UTXOs. Urgent jobs come first, in descending order of stake, so that a
 * peer cannot tie up the UTXOs with small HTLCs that expire slightly sooner. Other jobs are ordered by deadline.
 */
export function byPriority(a: Job, b: Job, height: number): number {
  const stakeOf = (job: Job): Sat => (isUrgent(job.deadline, height) ? job.urgencyBudgetSat : -1n);
  const [first] = a.claims;
  const [second] = b.claims;
  return (
    Number(stakeOf(b) - stakeOf(a)) || (first === undefined || second === undefined ? 0 : byDeadline(first, second))
  );
}
