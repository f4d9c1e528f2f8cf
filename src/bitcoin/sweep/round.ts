import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { FeeEstimates } from './fee-policy.ts';
import { byDeadline, isUrgent } from './grouping.ts';
import { anchorJob, claimJob, type Job, type Moment } from './job.ts';
import { type ChannelClaim, outpointKey, type Sweep, type SweepRequest } from './sweep.ts';

/** The input to one round of the sweeper. In a round, the sweeper processes one `SweepRequest`. */
export interface Round extends Moment {
  readonly claims: ReadonlyMap<string, ChannelClaim>;
  /** The unconfirmed commitments. Each key is the outpoint of the anchor that we use to fee-bump the commitment. */
  readonly parents: ReadonlyMap<string, CommitmentBump>;
  /** The keys of `parents`, by the txid of our own commitment. */
  readonly anchors: ReadonlyMap<DisplayTxid, string>;
  /** The keys of `parents` whose CPFP transactions cannot pay the estimate: see `unaffordableAnchors`. */
  readonly unaffordable?: ReadonlySet<string> | undefined;
}

export function roundOf({ height, claims, bumps }: SweepRequest, estimates: FeeEstimates): Round {
  const parents = new Map<string, CommitmentBump>();
  const anchors = new Map<DisplayTxid, string>();
  const all = new Map<string, ChannelClaim>();
  for (const { channelIndex, bump, maxFeeSat } of bumps) {
    if (bump.anchor === undefined) continue;
    const key = outpointKey(bump.anchor.outpoint);
    parents.set(key, bump);
    anchors.set(bump.ownTxid, key);
    all.set(key, { channelIndex, claim: { ...bump.anchor, deadline: bump.deadline }, maxFeeSat });
  }
  for (const each of claims) {
    const key = outpointKey(each.claim.outpoint);
    if (!all.has(key)) all.set(key, judged(each, height));
  }
  return { height, estimates, claims: all, parents, anchors };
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
 * Returns true if the sweep should still spend the output `key`. That is the case for:
 * - An output that is listed in `claims`.
 * - Our `to_remote` output in an unconfirmed commitment, if the sweep is the CPFP transaction of that commitment.
 */
export function isWanted(key: string, { claimed: [first] }: Sweep, { claims, parents }: Round): boolean {
  const balance = first && parents.get(first.key)?.balance;
  return claims.has(key) || (balance !== undefined && key === outpointKey(balance.outpoint));
}

/** Returns the `Job` for an existing sweep, with the current deadline and fee budget of the sweep's claims. */
export const jobOfSweep = ({ claimed }: Sweep, round: Round): Job =>
  jobOf(
    claimed.flatMap(({ key }) => round.claims.get(key) ?? []),
    round,
  );

/** Returns true if the sweep job is urgent, and a UTXO could get it confirmed. */
export const hasPriority = ({ deadline, claims: [first] }: Job, { height, unaffordable }: Round): boolean =>
  isUrgent(deadline, height) && !(first !== undefined && unaffordable?.has(outpointKey(first.claim.outpoint)));

/**
 * Orders sweep jobs by their priority for wallet UTXOs. Urgent jobs that we can afford come first, ordered by the value
 * at stake (largest first). The remaining jobs are ordered by deadline.
 *
 * We do not order urgent jobs by deadline, because a peer could then tie up our UTXOs with small HTLCs that expire just
 * before a large HTLC.
 */
export function byPriority(a: Job, b: Job, round: Round): number {
  const stakeOf = (job: Job): Sat => (hasPriority(job, round) ? job.urgencyBudgetSat : -1n);
  const [first] = a.claims;
  const [second] = b.claims;
  return (
    Number(stakeOf(b) - stakeOf(a)) || (first === undefined || second === undefined ? 0 : byDeadline(first, second))
  );
}
