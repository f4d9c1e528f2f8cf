import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import type { FeeEstimates } from './fee-policy.ts';
import { byHaste, isUrgent } from './grouping.ts';
import { anchorJob, claimJob, type Job, type Moment } from './job.ts';
import { type ChannelClaim, outpointKey, type Sweep, type SweepRequest } from './sweep.ts';

/** The data of one round of the planner. */
export interface Round extends Moment {
  readonly claims: ReadonlyMap<string, ChannelClaim>;
  /** The commitments that wait for a block, by the anchor that pays for them. */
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

/** Notes whether the payer of a stream channel could soon take back all that the channel has earned. */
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

/** Tells whether a transaction may still take this output. Our balance in a waiting commitment is for its child alone. */
export function isWanted(key: string, { claimed: [first] }: Sweep, { claims, parents }: Round): boolean {
  const balance = first && parents.get(first.key)?.balance;
  return claims.has(key) || (balance !== undefined && key === outpointKey(balance.outpoint));
}

/** Returns the job that a transaction does. */
export const jobOfSweep = ({ claimed }: Sweep, round: Round): Job =>
  jobOf(
    claimed.flatMap(({ key }) => round.claims.get(key) ?? []),
    round,
  );

/**
 * Sorts jobs by their right to the wallet's coins. Urgent ones come first, and among these the one with more at stake,
 * so that a peer cannot tie up the coins with small HTLCs that expire a little sooner. The others go by their deadlines.
 */
export function byPriority(a: Job, b: Job, height: number): number {
  const stakeOf = (job: Job): Sat => (isUrgent(job.deadline, height) ? job.hasteBudgetSat : -1n);
  const [first] = a.claims;
  const [second] = b.claims;
  return Number(stakeOf(b) - stakeOf(a)) || (first === undefined || second === undefined ? 0 : byHaste(first, second));
}
