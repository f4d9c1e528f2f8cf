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
 * The task of one transaction: to take these claims. If the claim is an anchor, the transaction also pays for the
 * anchor's commitment.
 */
export interface Job {
  readonly claims: readonly ChannelClaim[];
  /** The commitment that waits for a block. The claims are then its anchor, and its `balance` if it has one. */
  readonly parent: CommitmentBump | undefined;
  readonly deadline: number | undefined;
  /** The most that the transaction may pay in fees, and the most that it may pay for urgency. */
  readonly budgetSat: Sat;
  readonly hasteBudgetSat: Sat;
  /** This part of `budgetSat` pays the estimate for what a peer has added to a commitment, and for a pin. */
  readonly paddingBudgetSat: Sat;
  /** Urgency may cost this much beyond `hasteBudgetSat`, or a peer could stop the fee from rising by its padding. */
  readonly presentPaddingSat?: Sat;
  /** This part of `budgetSat` is not backed by money of ours in the channel. `EmptyCloses` limits its use. */
  readonly maxSubsidySat?: Sat | undefined;
  /**
   * Whether the wallet pays the fee. It does for HTLC transactions, whose whole input goes into outputs that the peer
   * signed, and for outputs so small that less than dust would be left of them.
   */
  readonly isFunded: boolean;
}

/** The chain's height and its estimates. */
export interface Moment {
  readonly height: number;
  readonly estimates: FeeEstimates;
}

/** The weight of a P2WPKH coin as an input. */
const COIN_WEIGHT = 272;
/** The weight of an HTLC-success transaction with a coin and its change. */
const HTLC_TRANSACTION_WEIGHT = 1_102;
/** This is the floor of feerates, with room for rounding. At this feerate even the smallest output pays for its claim. */
const LEAST_BUDGET_PER_KW = 300;
/** A peer that has failed a zero-fee channel gets so many blocks to pay for its commitment, which pays us at once. */
const PEERS_TURN_BLOCKS = 3;
/**
 * The node pays up to this much for its own zero-fee commitment, however little that pays it. A peer that has lost its
 * state has no other way to its money. `EmptyCloses` limits the sum over all channels.
 */
const LEAST_ZERO_FEE_BUDGET_SAT = 2_500n;

/** Returns the job that takes these claims. Claims with a paired output must come first. */
export function claimJob(claims: readonly ChannelClaim[]): Job {
  const all = claims.map(({ claim }) => claim);
  const job: Job = {
    claims,
    parent: undefined,
    deadline: earliest(claims.map(({ claim }) => claim.deadline)),
    budgetSat: claimsBudgetSat(all),
    hasteBudgetSat: claimsBudgetSat(all, isPenalty),
    paddingBudgetSat: 0n,
    isFunded: claims.some(({ claim }) => isFundedByWallet(claim)),
  };
  return all.every(holdsUpClose) ? withLeastBudget(job) : job;
}

/** Returns the job that takes the more valuable half of a job's claims. */
export function largerHalf({ claims }: Job): Job {
  const byValue = claims.toSorted((a, b) => Number(valueSat(b.claim) - valueSat(a.claim)));
  const half = new Set(byValue.slice(0, Math.ceil(claims.length / 2)));
  return claimJob(claims.filter((each) => half.has(each)));
}

/**
 * Lets a job afford at least the lowest feerate. An output near the dust limit would else never be taken, and neither
 * its channel nor its payment would end (BOLT 5, "HTLC Output Handling").
 */
function withLeastBudget(job: Job): Job {
  const leastSat = (each: Job): Sat => feeOf(jobWeight(each), LEAST_BUDGET_PER_KW);
  if (job.budgetSat >= leastSat(job)) return job;
  const funded = { ...job, isFunded: true };
  return { ...funded, budgetSat: minOf(leastSat(funded), worthSat(job)) };
}

/**
 * Returns the most that the node pays for what a peer has put between our commitment and a block. That is nothing until
 * a deadline is near, and then a part of what depends on the deadline. Our balance can wait, and does not count.
 */
export const obstacleBudgetSat = ({ deadline, valueAtStakeSat }: CommitmentBump, height: number): Sat =>
  isUrgent(deadline, height) ? budgetSat(valueAtStakeSat, false) : 0n;

const leastBudgetSat = ({ commitment, ownTxid }: CommitmentBump): Sat =>
  commitment.version === TRUC_VERSION && commitment.getId() === ownTxid ? LEAST_ZERO_FEE_BUDGET_SAT : 0n;

/** Returns the job that pays for a commitment through its anchor. */
export function anchorJob(anchor: ChannelClaim, parent: CommitmentBump, { height, estimates }: Moment): Job {
  const { ownSat, unearnedSat = 0n, splice, balance, deadline } = parent;
  const job: Job = {
    claims: balance === undefined ? [anchor] : [anchor, { channelIndex: anchor.channelIndex, claim: balance }],
    parent,
    deadline,
    budgetSat: splice?.hasPeerPart ? obstacleBudgetSat(parent, height) : budgetSat(ownSat - unearnedSat, false),
    hasteBudgetSat: budgetSat(parent.valueAtStakeSat, false),
    paddingBudgetSat: 0n,
    isFunded: true,
  };
  if (splice?.hasPeerPart) return job;
  return withSubsidy(withPadding(job, parent, estimateFor(estimates, blocksLeft({ height, deadline }))), parent);
}

function withSubsidy(job: Job, parent: CommitmentBump): Job {
  const missingSat = leastBudgetSat(parent) - job.budgetSat;
  if (missingSat <= 0n) return job;
  return { ...job, budgetSat: leastBudgetSat(parent), maxSubsidySat: parent.isOwnersClose ? undefined : missingSat };
}

/**
 * Lets a job pay the estimate for a peer's padding, so that the peer cannot decide which HTLCs are worth enforcing. That
 * is of use only if one of the HTLCs is worth its own claim, and if the raised budget reaches the estimate.
 */
function withPadding(job: Job, parent: CommitmentBump, estimate: number): Job {
  const { commitment, valueAtStakeSat, largestAtStakeSat = 0n } = parent;
  if (budgetSat(largestAtStakeSat, false) < feeOf(HTLC_TRANSACTION_WEIGHT, estimate)) return job;
  const format = commitment.version === TRUC_VERSION ? 'zero_fee' : 'anchors';
  const terms = [format, commitment.weight(), valueAtStakeSat, estimate] as const;
  const padded = { ...job, paddingBudgetSat: paddingBudgetSat(...terms), presentPaddingSat: paddingSat(...terms) };
  const raisedSat = maxOf(job.budgetSat, job.hasteBudgetSat + padded.paddingBudgetSat);
  return costSat(job, estimate) > raisedSat ? job : { ...padded, budgetSat: raisedSat };
}

/** Nodes relay no zero-fee commitment before a block holds the splice that it spends (BIP 431, rule 2). */
export const waitsForSplice = ({ commitment, splice }: CommitmentBump): boolean =>
  splice !== undefined && commitment.version === TRUC_VERSION;

/** Tells whether a commitment that has waited since `sinceHeight` gets no child yet. */
export const isTooEarly = (parent: CommitmentBump, sinceHeight: number, height: number): boolean =>
  waitsForSplice(parent) ||
  (parent.isPeersTurn === true && height < sinceHeight + PEERS_TURN_BLOCKS && !isUrgent(parent.deadline, height));

/** Tells whether our output in the commitment pays this feerate without a coin. */
export const paysItself = (job: Job, feeratePerKw: number): boolean =>
  (job.parent?.balance?.amountSat ?? 0n) >= costSat(job, feeratePerKw) + dustLimit(PAYOUT);

/** Tells whether the job is a group of claims, which may as well go in several transactions. */
export const isDivisible = ({ claims, parent }: Job): boolean => parent === undefined && claims.length > 1;

/** Returns all that depends on the transaction: the most that the owner may choose to pay for it. */
export function worthSat({ claims, parent, paddingBudgetSat }: Job): Sat {
  if (parent !== undefined) return maxOf(parent.ownSat + paddingBudgetSat, leastBudgetSat(parent));
  return claims.reduce((sum, { claim }) => sum + valueSat(claim), 0n);
}

/** Returns the weight of the job's transaction, if one coin is enough for the fee. */
function jobWeight({ claims, isFunded, parent }: Job): number {
  const all = claims.map(({ claim }) => claim);
  const scripts = [...pairedOutputs(all).map(({ script }) => script), PAYOUT];
  return claimTransactionWeight(all, scripts) + (isFunded && parent?.balance === undefined ? COIN_WEIGHT : 0);
}

/** Returns what the HTLC transactions after a commitment would cost at the feerate of its child, within their budgets. */
export const followingSat = ({ parent, hasteBudgetSat }: Job, feeratePerKw: number): Sat =>
  minOf(feeOf((parent?.numHtlcTransactions ?? 0) * HTLC_TRANSACTION_WEIGHT, feeratePerKw), hasteBudgetSat);

/** Returns about what the job's transaction costs at a feerate. */
export const costSat = (job: Job, feeratePerKw: number): Sat =>
  feeOf(jobWeight(job), feeratePerKw) + parentGapSat(job, feeratePerKw);

/**
 * Returns the sets of transactions that a miner may have to take together with the child of a commitment. A splice
 * that pays well gets into a block by itself, and so does not help the commitment.
 */
function ancestorsOf({ commitment, feeSat, splice }: CommitmentBump): { weight: number; feeSat: Sat }[] {
  const weight = commitment.weight();
  return [{ weight, feeSat }, ...(splice ? [{ weight: weight + splice.weight, feeSat: feeSat + splice.feeSat }] : [])];
}

/** Returns the feerate that miners get for a commitment, together with a child of this fee and weight. */
export const parentFeerate = (parent: CommitmentBump, feeSat: Sat = 0n, weight = 0): number =>
  Math.min(...ancestorsOf(parent).map((each) => feerateOf(feeSat + each.feeSat, weight + each.weight)));

/**
 * Returns the least feerate at which a commitment and its child replace their rivals (BIP 125, rules 3 and 4). Returns 0
 * if there are none, or if the commitment replaces them by itself. Bitcoin Core also demands that the child raises the
 * commitment's feerate.
 */
export function displacingFeerate(job: Job): number {
  if (job.parent?.displacedSat === undefined) return 0;
  const { commitment, feeSat, displacedSat } = job.parent;
  if (feeSat >= displacedSat + feeOf(commitment.weight(), INCREMENTAL_FEERATE_PER_KW)) return 0;
  const feerate = feerateOf(displacedSat, commitment.weight() + jobWeight(job));
  return Math.max(feerate, parentFeerate(job.parent)) + INCREMENTAL_FEERATE_PER_KW;
}

/** Tells whether the job pays at this feerate for a peer's splice, or to replace what the mempool holds. */
export function paysForObstacle(job: Job, feeratePerKw: number): boolean {
  const splice = job.parent?.splice;
  const isSlow = splice?.hasPeerPart === true && splice.feeSat < feeOf(splice.weight, feeratePerKw);
  return isSlow || displacingFeerate(job) >= feeratePerKw;
}

/** Tells whether the job's commitment gets into a block at this feerate without a child. */
export const needsNoChild = (job: Job, feeratePerKw: number): boolean =>
  job.parent !== undefined && parentFeerate(job.parent) >= feeratePerKw && displacingFeerate(job) === 0;

/** Returns the budgets as feerates. */
export function budgetFeerates(job: Job): FeerateLimits {
  const { parent, budgetSat, hasteBudgetSat, presentPaddingSat = 0n } = job;
  const weight = jobWeight(job);
  const feerateFor = (feeSat: Sat): number =>
    parent === undefined ? feerateOf(feeSat, weight) : parentFeerate(parent, feeSat, weight);
  return { most: feerateFor(budgetSat), inHaste: feerateFor(hasteBudgetSat + presentPaddingSat) };
}

/**
 * Returns the highest feerate to which a refused transaction rises. Anybody can bid on a shared anchor and take the bid
 * back, so our balance does not count against a rival there.
 */
export function highestBid(job: Job, { isOutbid }: { readonly isOutbid: boolean }): number {
  const { most, inHaste } = budgetFeerates({ ...job, presentPaddingSat: job.paddingBudgetSat });
  return isOutbid && job.claims[0]?.claim.witness.kind === 'shared_anchor' ? Math.min(most, inHaste) : most;
}

/** Returns the fee that the transaction must pay beyond its own, so that its parent reaches the feerate too. */
export function parentGapSat({ parent }: Job, feeratePerKw: number): Sat {
  if (parent === undefined) return 0n;
  return ancestorsOf(parent).reduce(
    (most, { weight, feeSat }) => maxOf(most, feeOf(weight, feeratePerKw) - feeSat),
    0n,
  );
}

/** Returns the feerate of a transaction that pays `feeSat`, or the common one with its parent if that is lower. */
export function effectiveFeerate({ parent }: Job, feeSat: Sat, weight: number): number {
  const own = feerateOf(feeSat, weight);
  if (parent === undefined) return own;
  return Math.min(own, parentFeerate(parent, feeSat, weight));
}
