import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import type { FeeEstimates } from './fee-policy.ts';
import { byDeadline, isUrgent } from './grouping.ts';
import { anchorJob, claimJob, type Job, type Moment } from './job.ts';
import { type ChannelClaim, outpointKey, type Sweep, type SweepRequest } from './sweep.ts';

/** The data of one round of the planner. */
export interface Round extends Moment {
  readonly claims: ReadonlyMap<string, ChannelClaim>;
  /** The unconfirmed commitments. Each key is the outpoint of the anchor that we use to fee-bump the commitment. */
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

/** Sets `isLastChance` if the claim closes a stream channel and the payer will soon be able to take a full refund. */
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
 * Returns true if the sweep should still spend the output `key`. The output must be one of these:
 * - A claim of this round.
 * - Our balance output in an unconfirmed commitment, if the sweep is the CPFP transaction of that commitment.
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
 * Decides which job gets wallet UTXOs first. Urgent jobs come first, starting with the job that has the most at stake.
 * If urgent jobs were ordered by deadline, a peer could tie up our UTXOs with small HTLCs that expire just before a
 * large HTLC. The remaining jobs are ordered by deadline.
 */
export function byPriority(a: Job, b: Job, height: number): number {
  const stakeOf = (job: Job): Sat => (isUrgent(job.deadline, height) ? job.urgencyBudgetSat : -1n);
  const [first] = a.claims;
  const [second] = b.claims;
  return (
    Number(stakeOf(b) - stakeOf(a)) || (first === undefined || second === undefined ? 0 : byDeadline(first, second))
  );
}
