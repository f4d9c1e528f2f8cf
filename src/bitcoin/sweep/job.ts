import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { claimTransactionWeight, pairedOutputs } from '../../../machines/onchain/claim-transaction.ts';
import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, minOf, sumOf, type Sat } from '../../../protocols/units.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import type { Outpoint as WalletOutpoint } from '../wallet/records.ts';
import { claimsWeight, forceCloseWeight, paddingBudgetSat, paddingSat } from './enforcement.ts';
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
 * Describes one sweep transaction to build: the claims that it spends, its deadline and its fee budget. If one of the
 * claims is an anchor, the transaction fee-bumps that anchor's commitment by CPFP.
 */
export interface Job {
  readonly claims: readonly ChannelClaim[];
  /**
   * The unconfirmed commitment to fee-bump. If this is set, `claims` holds the commitment's anchor, followed by
   * `parent.balance` if there is one.
   */
  readonly parent: CommitmentBump | undefined;
  readonly deadline: number | undefined;
  /**
   * `budgetSat` is the absolute limit on the fee. As the deadline approaches, we raise the fee above the estimate, but
   * only up to `urgencyBudgetSat`.
   */
  readonly budgetSat: Sat;
  readonly urgencyBudgetSat: Sat;
  /**
   * The share of `budgetSat` set aside for extra fees, in case the peer pins the commitment or pads it with tiny HTLCs.
   * The amount is computed at the estimated feerate.
   */
  readonly paddingBudgetSat: Sat;
  /**
   * The extra fee caused by the commitment's current padding (tiny HTLCs added by the peer). We may pay this amount on
   * top of `urgencyBudgetSat`. Otherwise padding could use up `urgencyBudgetSat`, leaving nothing to raise the feerate
   * as the deadline approaches.
   */
  readonly presentPaddingSat?: Sat;
  /**
   * The maximum subsidy from the wallet, which is included in `budgetSat`. We subsidize a force close when our channel
   * balance is too small to justify the fee. `EmptyCloses` limits these subsidies.
   */
  readonly maxSubsidySat?: Sat | undefined;
  /**
   * True if wallet UTXOs pay the fee. Besides CPFP transactions, this applies to:
   * - an HTLC transaction, because the peer's signature commits the input's whole value to an output
   * - the sweep of an output so small that only dust would be left after the fee
   */
  readonly isFunded: boolean;
  /** Sets of wallet UTXOs to leave out if the others can pay the fee, the best set first. See `SuspectUtxos`. */
  readonly suspects?: readonly (readonly WalletOutpoint[])[];
}

/** The current block height and fee estimates. */
export interface Moment {
  readonly height: number;
  readonly estimates: FeeEstimates;
}

/** The weight of a P2WPKH input. A Taproot input weighs less. */
export const FEE_INPUT_WEIGHT = 272;
/** The weight of an HTLC-success transaction with one fee input and a change output. */
const HTLC_TRANSACTION_WEIGHT = 1_102;
/**
 * The minimum relay feerate, plus a margin for rounding. At this feerate, even the smallest output is worth the fee to
 * claim it.
 */
const MIN_BUDGET_PER_KW = 300;
/**
 * After a peer fails a zero-fee channel, we wait this many blocks for the peer to fee-bump its own commitment. We
 * prefer the peer's commitment to ours, because our output in the peer's commitment has no delay.
 */
const PEERS_TURN_BLOCKS = 3;
/**
 * We pay up to this much to confirm our zero-fee commitment, no matter how small our balance is. We do so because a
 * peer that has lost data can recover its funds only if our commitment confirms. `EmptyCloses` limits the total cost
 * across all channels.
 */
const MIN_ZERO_FEE_BUDGET_SAT = 2_500n;

/**
 * Returns the sweep job for `claims`. Claims with a `pairedOutput` must come first in the list, because the input of
 * each such claim must have the same index as its paired output.
 */
export function claimJob(claims: readonly ChannelClaim[]): Job {
  const all = claims.map(({ claim }) => claim);
  const job: Job = {
    claims,
    parent: undefined,
    deadline: earliest(claims.map(({ claim }) => claim.deadline)),
    budgetSat: limited(claimsBudgetSat(all), claims),
    urgencyBudgetSat: claimsBudgetSat(all, isPenalty),
    paddingBudgetSat: 0n,
    isFunded: claims.some(({ claim }) => isFundedByWallet(claim)),
  };
  return all.every(holdsUpClose) ? withMinBudget(job) : job;
}

const limited = (budget: Sat, claims: readonly ChannelClaim[]): Sat =>
  minOf(budget, sumOf(claims.map(({ maxFeeSat = budget }) => maxFeeSat)));

/** Returns a smaller sweep job that contains only the more valuable half of `claims`. */
export function largerHalf({ claims }: Job): Job {
  const byValue = claims.toSorted((a, b) => Number(valueSat(b.claim) - valueSat(a.claim)));
  const half = new Set(byValue.slice(0, Math.ceil(claims.length / 2)));
  return claimJob(claims.filter((each) => half.has(each)));
}

/** Returns a CPFP job that leaves the fee of only one HTLC transaction in the wallet. */
export const forOneHtlc = (job: Job): Job => ({
  ...job,
  parent: job.parent && { ...job.parent, numHtlcTransactions: 1 },
});

/**
 * Raises a sweep job's fee budget to cover at least the minimum feerate. Otherwise we would never sweep an output near
 * the dust limit, and both the channel and the payment would stay unresolved (BOLT 5, "HTLC Output Handling").
 */
function withMinBudget(job: Job): Job {
  const minSat = (each: Job): Sat => feeOf(jobWeight(each), MIN_BUDGET_PER_KW);
  if (job.budgetSat >= minSat(job)) return job;
  const funded = { ...job, isFunded: true };
  return { ...funded, budgetSat: minOf(minSat(funded), worthSat(job)) };
}

/**
 * Returns the budget for clearing an obstacle to our commitment. A peer can create two kinds of obstacle: a splice that
 * must confirm first, or a conflicting transaction that we must replace.
 *
 * The budget is 0 until a deadline is near, and from then on half of `valueAtStakeSat`. Our channel balance does not
 * count towards the budget, since there is no deadline for claiming it.
 */
export const obstacleBudgetSat = ({ deadline, valueAtStakeSat }: CommitmentBump, height: number): Sat =>
  isUrgent(deadline, height) ? budgetSat(valueAtStakeSat, false) : 0n;

const formatOf = ({ commitment }: CommitmentBump): ChannelFormat =>
  commitment.version === TRUC_VERSION ? 'zero_fee' : 'anchors';

const minBudgetSat = ({ commitment, ownTxid }: CommitmentBump): Sat =>
  commitment.version === TRUC_VERSION && commitment.getId() === ownTxid ? MIN_ZERO_FEE_BUDGET_SAT : 0n;

/** Returns the sweep job that fee-bumps the commitment `parent` by spending `anchor` (CPFP). */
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
  const estimate = estimateFor(estimates, blocksLeft({ height, deadline }));
  const raised = withSubsidy(withPadding(job, parent, estimate, estimates.isMissing === true), parent);
  return { ...raised, budgetSat: limited(raised.budgetSat, [anchor]) };
}

function withSubsidy(job: Job, parent: CommitmentBump): Job {
  const missingSat = minBudgetSat(parent) - job.budgetSat;
  if (missingSat <= 0n) return job;
  return { ...job, budgetSat: minBudgetSat(parent), maxSubsidySat: parent.isOwnersClose ? undefined : missingSat };
}

/**
 * Raises a CPFP transaction's fee budget by the estimated cost of padding. Padding consists of tiny HTLCs that the peer
 * adds to enlarge our commitment. Without the extra budget, the peer could make the commitment so expensive that we
 * would not enforce the real HTLCs. We raise the budget only if:
 * - at least one HTLC is worth the fee to claim it, and
 * - the raised budget is enough to pay the estimated feerate.
 *
 * If `estimate` is only a guess, the ramp must find the market's feerate. We then pay for the padding at any feerate that
 * we would offer without it.
 */
function withPadding(job: Job, parent: CommitmentBump, estimate: number, isGuess: boolean): Job {
  const { commitment, valueAtStakeSat, largestAtStakeSat = 0n } = parent;
  if (budgetSat(largestAtStakeSat, false) < feeOf(HTLC_TRANSACTION_WEIGHT, estimate)) return job;
  const format = formatOf(parent);
  const unpaddedPerKw = feerateOf(job.urgencyBudgetSat, forceCloseWeight(format, 1, 0));
  const paddingPerKw = isGuess ? Math.max(estimate, unpaddedPerKw) : estimate;
  const terms = [format, commitment.weight(), valueAtStakeSat, paddingPerKw] as const;
  const padded = { ...job, paddingBudgetSat: paddingBudgetSat(...terms), presentPaddingSat: paddingSat(...terms) };
  const raisedSat = maxOf(job.budgetSat, job.urgencyBudgetSat + padded.paddingBudgetSat);
  return costSat(job, estimate) > raisedSat ? job : { ...padded, budgetSat: raisedSat };
}

/**
 * Returns true if this is a zero-fee commitment that spends an unconfirmed splice. Bitcoin nodes do not relay such a
 * commitment until the splice confirms (BIP 431, rule 2).
 */
export const waitsForSplice = ({ commitment, splice }: CommitmentBump): boolean =>
  splice !== undefined && commitment.version === TRUC_VERSION;

/** Returns true if it is too early to fee-bump a commitment that has been pending since `sinceHeight`. */
export const isTooEarly = (parent: CommitmentBump, sinceHeight: number, height: number): boolean =>
  waitsForSplice(parent) ||
  (parent.isPeersTurn === true && height < sinceHeight + PEERS_TURN_BLOCKS && !isUrgent(parent.deadline, height));

/**
 * Returns true if our balance output in the commitment is large enough to pay the CPFP fee at `feeratePerKw`. In that
 * case, the CPFP transaction needs no wallet UTXO.
 */
export const paysItself = (job: Job, feeratePerKw: number): boolean =>
  (job.parent?.balance?.amountSat ?? 0n) >= costSat(job, feeratePerKw) + dustLimit(PAYOUT);

/** Returns true if the sweep job is a batch, and could therefore be divided into several transactions. */
export const isDivisible = ({ claims, parent }: Job): boolean => parent === undefined && claims.length > 1;

/** Returns the total value at stake in a sweep job. This value is the fee limit for a manual fee bump. */
export function worthSat({ claims, parent, paddingBudgetSat }: Job): Sat {
  if (parent !== undefined) return maxOf(parent.ownSat + paddingBudgetSat, minBudgetSat(parent));
  return claims.reduce((sum, { claim }) => sum + valueSat(claim), 0n);
}

/** Returns the weight of a planned sweep, assuming that at most one wallet UTXO is needed for the fee. */
export function jobWeight({ claims, isFunded, parent }: Job): number {
  const all = claims.map(({ claim }) => claim);
  const scripts = [...pairedOutputs(all).map(({ script }) => script), PAYOUT];
  return claimTransactionWeight(all, scripts) + (isFunded && parent?.balance === undefined ? FEE_INPUT_WEIGHT : 0);
}

/**
 * Returns the total fee of the HTLC transactions that we must broadcast after the commitment `parent` confirms. The
 * result is capped at the fee budget of those transactions.
 */
export function followingSat({ parent, urgencyBudgetSat }: Job, feeratePerKw: number): Sat {
  if (!parent?.numHtlcTransactions) return 0n;
  return minOf(feeOf(claimsWeight(formatOf(parent), parent.numHtlcTransactions), feeratePerKw), urgencyBudgetSat);
}

/** Returns the approximate fee that the planned sweep must pay to reach `feeratePerKw`. */
export const costSat = (job: Job, feeratePerKw: number): Sat =>
  feeOf(jobWeight(job), feeratePerKw) + parentGapSat(job, feeratePerKw);

/**
 * Returns the sets of ancestors that may be mined together with a commitment's CPFP transaction: the commitment alone,
 * and the commitment plus its unconfirmed splice.
 *
 * We must reach the target feerate with both sets. A splice with a high feerate is mined on its own, so its surplus fee
 * does not help the commitment.
 */
function ancestorsOf({ commitment, feeSat, splice }: CommitmentBump): { weight: number; feeSat: Sat }[] {
  const weight = commitment.weight();
  return [{ weight, feeSat }, ...(splice ? [{ weight: weight + splice.weight, feeSat: feeSat + splice.feeSat }] : [])];
}

/**
 * Returns the package feerate of the commitment `parent` together with its CPFP transaction. `feeSat` and `weight`
 * describe the CPFP transaction.
 */
export const parentFeerate = (parent: CommitmentBump, feeSat: Sat = 0n, weight = 0): number =>
  Math.min(...ancestorsOf(parent).map((each) => feerateOf(feeSat + each.feeSat, weight + each.weight)));

/**
 * Returns the minimum package feerate that a commitment and its CPFP transaction need in order to replace conflicting
 * mempool transactions (BIP 125, rules 3 and 4). The result also exceeds the commitment's own feerate, as Bitcoin Core
 * requires. Returns 0 if nothing conflicts, or if the commitment's own fee is enough for the replacement.
 */
export function displacingFeerate(job: Job): number {
  if (job.parent?.displacedSat === undefined) return 0;
  const { commitment, feeSat, displacedSat } = job.parent;
  if (feeSat >= displacedSat + feeOf(commitment.weight(), INCREMENTAL_FEERATE_PER_KW)) return 0;
  const feerate = feerateOf(displacedSat, commitment.weight() + jobWeight(job));
  return Math.max(feerate, parentFeerate(job.parent)) + INCREMENTAL_FEERATE_PER_KW;
}

/**
 * Returns true if, at this feerate, part of our fee would go towards confirming a peer's splice or replacing
 * conflicting mempool transactions.
 */
export function paysForObstacle(job: Job, feeratePerKw: number): boolean {
  const splice = job.parent?.splice;
  const isSlow = splice?.hasPeerPart === true && splice.feeSat < feeOf(splice.weight, feeratePerKw);
  return isSlow || displacingFeerate(job) >= feeratePerKw;
}

/** Returns true if `job` is meant to fee-bump a commitment, but the commitment reaches `feeratePerKw` without CPFP. */
export const needsNoCpfp = (job: Job, feeratePerKw: number): boolean =>
  job.parent !== undefined && parentFeerate(job.parent) >= feeratePerKw && displacingFeerate(job) === 0;

/** Converts a sweep job's fee budgets into feerate limits. */
export function budgetFeerates(job: Job): FeerateLimits {
  const { parent, budgetSat, urgencyBudgetSat, presentPaddingSat = 0n } = job;
  const weight = jobWeight(job);
  const feerateFor = (feeSat: Sat): number =>
    parent === undefined ? feerateOf(feeSat, weight) : parentFeerate(parent, feeSat, weight);
  return { max: feerateFor(budgetSat), maxForUrgency: feerateFor(urgencyBudgetSat + presentPaddingSat) };
}

/**
 * Returns the highest feerate that we will offer when fee-bumping a rejected transaction.
 *
 * If we were outbid on a shared anchor, we use a lower limit, which does not count our channel balance towards the
 * budget. Anybody can spend a shared anchor, so an attacker could otherwise drive up our fee by outbidding us and then
 * evicting their own transaction.
 */
export function highestBid(job: Job, { isOutbid }: { readonly isOutbid: boolean }): number {
  const { max, maxForUrgency } = budgetFeerates({ ...job, presentPaddingSat: job.paddingBudgetSat });
  return isOutbid && job.claims[0]?.claim.witness.kind === 'shared_anchor' ? Math.min(max, maxForUrgency) : max;
}

/** Returns the extra fee that a CPFP transaction must pay to bring its parent commitment up to `feeratePerKw`. */
export function parentGapSat({ parent }: Job, feeratePerKw: number): Sat {
  if (parent === undefined) return 0n;
  return ancestorsOf(parent).reduce((max, { weight, feeSat }) => maxOf(max, feeOf(weight, feeratePerKw) - feeSat), 0n);
}

/** Returns the lower of a transaction's own feerate and its package feerate, given the transaction's fee and weight. */
export function effectiveFeerate({ parent }: Job, feeSat: Sat, weight: number): number {
  const own = feerateOf(feeSat, weight);
  if (parent === undefined) return own;
  return Math.min(own, parentFeerate(parent, feeSat, weight));
}
