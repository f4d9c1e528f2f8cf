import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { claimTransactionWeight, pairedOutputs } from '../../../machines/onchain/claim-transaction.ts';
import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, minOf, type Sat } from '../../../protocols/units.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import { paddingBudgetSat, paddingSat } from './enforcement.ts';
import {
  blocksLeft,
  budgetSat,
  estimateFor,
  type FeeEstimates,
  type FeerateLimits,
  feeOf,
  feerateOf,
} from './fee-policy.ts';
import { earliest, isUrgent } from './grouping.ts';
import type { ChannelClaim } from './sweep.ts';
import { claimsBudgetSat, holdsUpClose, isFundedByWallet, isPenalty, PAYOUT, valueSat } from './worth.ts';

/**
 * The task of one sweep transaction, which is to spend these claims. If the claim is an anchor, the transaction also
 * fee-bumps the anchor's commitment.
 */
export interface Job {
  readonly claims: readonly ChannelClaim[];
  /**
   * The unconfirmed commitment to fee-bump. If set, the claims are its anchor and, if present, its `balance` output.
   */
  readonly parent: CommitmentBump | undefined;
  readonly deadline: number | undefined;
  /** The maximum fee overall, and the maximum to which an approaching deadline may raise the fee. */
  readonly budgetSat: Sat;
  readonly urgencyBudgetSat: Sat;
  /**
   * The part of `budgetSat` that pays for a peer's padding of the commitment and for a pin, at the estimated feerate.
   */
  readonly paddingBudgetSat: Sat;
  /**
   * The cost of the current padding. It is added to `urgencyBudgetSat`, so that padding cannot stop the fee from
   * rising.
   */
  readonly presentPaddingSat?: Sat;
  /**
   * The part of `budgetSat` that the wallet subsidises because our channel balance is too small. `EmptyCloses` limits
   * these subsidies.
   */
  readonly maxSubsidySat?: Sat | undefined;
  /**
   * True if wallet UTXOs pay the fee. An HTLC transaction needs them, because its whole input goes to an output that
   * the peer signed. They are also needed to sweep an output that would be dust after the fee.
   */
  readonly isFunded: boolean;
}

/** The current block height and fee estimates. */
export interface Moment {
  readonly height: number;
  readonly estimates: FeeEstimates;
}

/** The weight of a P2WPKH input. */
const FEE_INPUT_WEIGHT = 272;
/** The weight of an HTLC-success transaction with one fee input and a change output. */
const HTLC_TRANSACTION_WEIGHT = 1_102;
/**
 * This is the floor of feerates, with room for rounding. At this feerate even the smallest output pays for its claim.
 */
const MIN_BUDGET_PER_KW = 300;
/**
 * After a peer fails a zero-fee channel, we wait this many blocks for the peer to fee-bump its own commitment. We
 * prefer that commitment, because it pays us without a delay.
 */
const PEERS_TURN_BLOCKS = 3;
/**
 * We pay up to this much to confirm our zero-fee commitment, however small our balance is. A peer with data loss has no
 * other way to recover its funds. `EmptyCloses` limits the total over all channels.
 */
const MIN_ZERO_FEE_BUDGET_SAT = 2_500n;

/**
 * Returns the job that sweeps these claims. Claims with a `pairedOutput` must come first, since each such input and its
 * output need the same index.
 */
export function claimJob(claims: readonly ChannelClaim[]): Job {
  const all = claims.map(({ claim }) => claim);
  const job: Job = {
    claims,
    parent: undefined,
    deadline: earliest(claims.map(({ claim }) => claim.deadline)),
    budgetSat: claimsBudgetSat(all),
    urgencyBudgetSat: claimsBudgetSat(all, isPenalty),
    paddingBudgetSat: 0n,
    isFunded: claims.some(({ claim }) => isFundedByWallet(claim)),
  };
  return all.every(holdsUpClose) ? withMinBudget(job) : job;
}

/** Returns the job that sweeps the more valuable half of a job's claims. */
export function largerHalf({ claims }: Job): Job {
  const byValue = claims.toSorted((a, b) => Number(valueSat(b.claim) - valueSat(a.claim)));
  const half = new Set(byValue.slice(0, Math.ceil(claims.length / 2)));
  return claimJob(claims.filter((each) => half.has(each)));
}

/**
 * Raises a job's budget to cover at least the minimum feerate. Otherwise an output near the dust limit would never be
 * swept, and its channel and payment would stay unresolved (BOLT 5, "HTLC Output Handling").
 */
function withMinBudget(job: Job): Job {
  const minSat = (each: Job): Sat => feeOf(jobWeight(each), MIN_BUDGET_PER_KW);
  if (job.budgetSat >= minSat(job)) return job;
  const funded = { ...job, isFunded: true };
  return { ...funded, budgetSat: minOf(minSat(funded), worthSat(job)) };
}

/**
 * A peer can block our commitment with a splice or a conflicting transaction. Returns the budget for confirming or
 * replacing that obstacle. The budget is 0 until a deadline is near, and then half of the value at stake. Our balance
 * has no deadline, so it is excluded.
 */
export const obstacleBudgetSat = ({ deadline, valueAtStakeSat }: CommitmentBump, height: number): Sat =>
  isUrgent(deadline, height) ? budgetSat(valueAtStakeSat, false) : 0n;

const minBudgetSat = ({ commitment, ownTxid }: CommitmentBump): Sat =>
  commitment.version === TRUC_VERSION && commitment.getId() === ownTxid ? MIN_ZERO_FEE_BUDGET_SAT : 0n;

/** Returns the job that fee-bumps a commitment through its anchor. */
export function anchorJob(anchor: ChannelClaim, parent: CommitmentBump, { height, estimates }: Moment): Job {
  const { ownSat, unearnedSat = 0n, splice, balance, deadline } = parent;
  const job: Job = {
    claims: balance === undefined ? [anchor] : [anchor, { channelIndex: anchor.channelIndex, claim: balance }],
    parent,
    deadline,
    budgetSat: splice?.hasPeerPart ? obstacleBudgetSat(parent, height) : budgetSat(ownSat - unearnedSat, false),
    urgencyBudgetSat: budgetSat(parent.valueAtStakeSat, false),
    paddingBudgetSat: 0n,
    isFunded: true,
  };
  if (splice?.hasPeerPart) return job;
  return withSubsidy(withPadding(job, parent, estimateFor(estimates, blocksLeft({ height, deadline }))), parent);
}

function withSubsidy(job: Job, parent: CommitmentBump): Job {
  const missingSat = minBudgetSat(parent) - job.budgetSat;
  if (missingSat <= 0n) return job;
  return { ...job, budgetSat: minBudgetSat(parent), maxSubsidySat: parent.isOwnersClose ? undefined : missingSat };
}

/**
 * Adds the estimated cost of a peer's padding to a job's budget, so that the peer cannot make HTLCs uneconomical to
 * enforce. This applies only if at least one HTLC is worth claiming, and the raised budget covers the estimated
 * feerate.
 */
function withPadding(job: Job, parent: CommitmentBump, estimate: number): Job {
  const { commitment, valueAtStakeSat, largestAtStakeSat = 0n } = parent;
  if (budgetSat(largestAtStakeSat, false) < feeOf(HTLC_TRANSACTION_WEIGHT, estimate)) return job;
  const format = commitment.version === TRUC_VERSION ? 'zero_fee' : 'anchors';
  const terms = [format, commitment.weight(), valueAtStakeSat, estimate] as const;
  const padded = { ...job, paddingBudgetSat: paddingBudgetSat(...terms), presentPaddingSat: paddingSat(...terms) };
  const raisedSat = maxOf(job.budgetSat, job.urgencyBudgetSat + padded.paddingBudgetSat);
  return costSat(job, estimate) > raisedSat ? job : { ...padded, budgetSat: raisedSat };
}

/** Nodes do not relay a zero-fee commitment until the splice that it spends is confirmed (BIP 431, rule 2). */
export const waitsForSplice = ({ commitment, splice }: CommitmentBump): boolean =>
  splice !== undefined && commitment.version === TRUC_VERSION;

/** Returns true if it is too early to fee-bump a commitment that has been pending since `sinceHeight`. */
export const isTooEarly = (parent: CommitmentBump, sinceHeight: number, height: number): boolean =>
  waitsForSplice(parent) ||
  (parent.isPeersTurn === true && height < sinceHeight + PEERS_TURN_BLOCKS && !isUrgent(parent.deadline, height));

/** Returns true if our output in the commitment can pay this feerate without a wallet UTXO. */
export const paysItself = (job: Job, feeratePerKw: number): boolean =>
  (job.parent?.balance?.amountSat ?? 0n) >= costSat(job, feeratePerKw) + dustLimit(PAYOUT);

/** Returns true if the job is a batch of claims that could be split into several transactions. */
export const isDivisible = ({ claims, parent }: Job): boolean => parent === undefined && claims.length > 1;

/** Returns the total value that depends on the transaction, which is the maximum fee of a manual fee bump. */
export function worthSat({ claims, parent, paddingBudgetSat }: Job): Sat {
  if (parent !== undefined) return maxOf(parent.ownSat + paddingBudgetSat, minBudgetSat(parent));
  return claims.reduce((sum, { claim }) => sum + valueSat(claim), 0n);
}

/** Returns the weight of the job's transaction, assuming that one UTXO is enough for the fee. */
function jobWeight({ claims, isFunded, parent }: Job): number {
  const all = claims.map(({ claim }) => claim);
  const scripts = [...pairedOutputs(all).map(({ script }) => script), PAYOUT];
  return claimTransactionWeight(all, scripts) + (isFunded && parent?.balance === undefined ? FEE_INPUT_WEIGHT : 0);
}

/** Returns the cost of the commitment's HTLC transactions at this feerate, capped by their budget. */
export const followingSat = ({ parent, urgencyBudgetSat }: Job, feeratePerKw: number): Sat =>
  minOf(feeOf((parent?.numHtlcTransactions ?? 0) * HTLC_TRANSACTION_WEIGHT, feeratePerKw), urgencyBudgetSat);

/** Returns the approximate fee of the job's transaction at this feerate. */
export const costSat = (job: Job, feeratePerKw: number): Sat =>
  feeOf(jobWeight(job), feeratePerKw) + parentGapSat(job, feeratePerKw);

/**
 * Returns the possible ancestor sets of a commitment's CPFP transaction: the commitment alone, and the commitment with
 * its splice. Both matter, since a high-fee splice confirms by itself and does not help the commitment.
 */
function ancestorsOf({ commitment, feeSat, splice }: CommitmentBump): { weight: number; feeSat: Sat }[] {
  const weight = commitment.weight();
  return [{ weight, feeSat }, ...(splice ? [{ weight: weight + splice.weight, feeSat: feeSat + splice.feeSat }] : [])];
}

/** Returns the package feerate of a commitment with a CPFP transaction of this fee and weight. */
export const parentFeerate = (parent: CommitmentBump, feeSat: Sat = 0n, weight = 0): number =>
  Math.min(...ancestorsOf(parent).map((each) => feerateOf(feeSat + each.feeSat, weight + each.weight)));

/**
 * Returns the minimum package feerate at which a commitment and its CPFP transaction replace their conflicts (BIP 125,
 * rules 3 and 4). Bitcoin Core also requires the package feerate to exceed the commitment's own feerate. Returns 0 if
 * there are no conflicts, or if the commitment replaces them by itself.
 */
export function displacingFeerate(job: Job): number {
  if (job.parent?.displacedSat === undefined) return 0;
  const { commitment, feeSat, displacedSat } = job.parent;
  if (feeSat >= displacedSat + feeOf(commitment.weight(), INCREMENTAL_FEERATE_PER_KW)) return 0;
  const feerate = feerateOf(displacedSat, commitment.weight() + jobWeight(job));
  return Math.max(feerate, parentFeerate(job.parent)) + INCREMENTAL_FEERATE_PER_KW;
}

/**
 * Returns true if part of the fee at this feerate goes to confirming a peer's splice, or to replacing mempool
 * conflicts.
 */
export function paysForObstacle(job: Job, feeratePerKw: number): boolean {
  const splice = job.parent?.splice;
  const isSlow = splice?.hasPeerPart === true && splice.feeSat < feeOf(splice.weight, feeratePerKw);
  return isSlow || displacingFeerate(job) >= feeratePerKw;
}

/** Returns true if the job's commitment reaches this feerate without CPFP. */
export const needsNoCpfp = (job: Job, feeratePerKw: number): boolean =>
  job.parent !== undefined && parentFeerate(job.parent) >= feeratePerKw && displacingFeerate(job) === 0;

/** Returns the budgets as feerates. */
export function budgetFeerates(job: Job): FeerateLimits {
  const { parent, budgetSat, urgencyBudgetSat, presentPaddingSat = 0n } = job;
  const weight = jobWeight(job);
  const feerateFor = (feeSat: Sat): number =>
    parent === undefined ? feerateOf(feeSat, weight) : parentFeerate(parent, feeSat, weight);
  return { max: feerateFor(budgetSat), maxForUrgency: feerateFor(urgencyBudgetSat + presentPaddingSat) };
}

/**
 * Returns the maximum feerate to which a rejected transaction is bumped. If we were outbid on a shared anchor, our
 * balance does not count towards the budget. Otherwise anybody could drive up our fee, by outbidding us and then
 * evicting their own spend.
 */
export function highestBid(job: Job, { isOutbid }: { readonly isOutbid: boolean }): number {
  const { max, maxForUrgency } = budgetFeerates({ ...job, presentPaddingSat: job.paddingBudgetSat });
  return isOutbid && job.claims[0]?.claim.witness.kind === 'shared_anchor' ? Math.min(max, maxForUrgency) : max;
}

/** Returns the fee that the transaction must pay beyond its own, so that its parent reaches the feerate too. */
export function parentGapSat({ parent }: Job, feeratePerKw: number): Sat {
  if (parent === undefined) return 0n;
  return ancestorsOf(parent).reduce((max, { weight, feeSat }) => maxOf(max, feeOf(weight, feeratePerKw) - feeSat), 0n);
}

/** Returns the feerate of a transaction that pays `feeSat`, or its package feerate if that is lower. */
export function effectiveFeerate({ parent }: Job, feeSat: Sat, weight: number): number {
  const own = feerateOf(feeSat, weight);
  if (parent === undefined) return own;
  return Math.min(own, parentFeerate(parent, feeSat, weight));
}
