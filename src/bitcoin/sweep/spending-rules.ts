/**
 * Preserves the wallet's UTXOs for claims with deadlines. These rules apply to every sweep that pays its fee from the
 * wallet.
 */
import { maxOf, minOf, sumOf, toMsat, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { CHANGE_DUST_SAT } from '../wallet/coin-selection.ts';
import { WalletError } from '../wallet/errors.ts';
import type { Spending } from '../wallet/reserve-rule.ts';
import type { HeldSat } from './enforcement.ts';
import { blocksLeft, estimateFor, feeOf, feerateOf, minFeerate, URGENT_BLOCKS } from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import { costSat, FEE_INPUT_WEIGHT, followingSat, jobWeight, paysForObstacle, paysItself, type Job } from './job.ts';
import { keptFunds, type KeptFunds } from './kept-funds.ts';
import { jobOf, type Round } from './round.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, type Sweep } from './sweep.ts';
import { isFundedByWallet } from './worth.ts';

/**
 * The threshold for a high-fee sweep, expressed as a weight. If a sweep pays more than this weight would cost, we avoid
 * replacing the sweep. This typically applies to a CPFP transaction after the peer has padded the commitment with tiny
 * HTLCs.
 */
export const COSTLY_WEIGHT = 4_000;
/** A transaction within this many blocks of its deadline has no time to wait for a UTXO split to confirm. */
export const LAST_BLOCKS = 2;
const SPARE_BLOCKS = 6;

/**
 * A peer can delay the change that a sweep waits for, so the sweep stops waiting this many blocks before its deadline.
 * The deadline of a CPFP transaction already includes a margin.
 */
export const spareBlocksOf = ({ parent }: Job): number => (parent === undefined ? SPARE_BLOCKS : LAST_BLOCKS);

/**
 * Throws `WalletError` `insufficient_funds` if a sweep's fee would use wallet funds that are reserved for enforcing
 * HTLCs.
 *
 * `enforcement` ranks the channels and gives each channel a share of the wallet's fee reserve. No sweep may spend the
 * share of a higher-ranked channel. Otherwise a peer could use a small HTLC to drain the funds reserved for a large
 * HTLC.
 *
 * The following sweeps may not spend the share of any other channel, even if that channel is still open:
 * - A sweep without a deadline.
 * - A CPFP transaction that pays extra because of a peer's splice or conflicting transaction.
 * - A CPFP transaction whose fee exceeds `urgencyBudgetSat`. If the wallet can afford the channel's worst-case fees
 *   (`isBacked`), `paddingBudgetSat` is added to this limit.
 *
 * A sweep must also leave enough to claim the HTLCs of its own channel, because a confirmed commitment is useless if we
 * cannot fund the HTLC transactions. We keep at most half of the wallet's funds for this purpose.
 */
export function checkKeptFunds(
  { reserve }: SweepWallet,
  job: Job,
  spending: Spending,
  feeSat: Sat,
  kept: KeptFunds,
): void {
  const { othersSat, ownSat } = toLeave(job, spending.feeratePerKw, feeSat, kept);
  if (othersSat + ownSat === 0n) return;
  // The channel's own claims follow at about this sweep's feerate. UTXOs can pay for them even if they count for nothing
  // at the fee reserve's feerate, which is far higher after a spike.
  const mayUseSmallUtxos = job.deadline !== undefined;
  const worthAt = (feeratePerKw?: number): Sat => reserve.worthSat(reserve.utxos(), [], feeratePerKw, kept.maxInputs);
  const leftAt = (feeratePerKw?: number): Sat =>
    reserve.afterSweepSat(spending, kept.singlesSat, feeratePerKw, kept.maxInputs);
  const availableSat = maxOf(worthAt(), mayUseSmallUtxos ? worthAt(spending.feeratePerKw) : 0n);
  const keptSat = othersSat + minOf(ownSat, availableSat / 2n);
  // Check that the UTXOs left after the sweep are worth at least `keptSat`. Simply subtracting the fee from
  // `availableSat` would be too strict. `availableSat` excludes small UTXOs that are uneconomical at the fee reserve's
  // feerate, but the sweep may pay its fee with exactly those UTXOs.
  const leftSat = leftAt();
  if (keptSat <= leftSat) return;
  const sparesOthers = mayUseSmallUtxos && othersSat <= leftSat;
  if (sparesOthers && keptSat <= leftAt(spending.feeratePerKw)) return;
  const message = `the fee and the claims of the HTLCs in flight need ${formatSat(feeSat + othersSat + ownSat)} in confirmed UTXOs, and the wallet has ${formatSat(availableSat)}: deposit more`;
  throw new WalletError('insufficient_funds', message, { neededSat: feeSat + keptSat, availableSat, isForFee: true });
}

/** Returns what a sweep with this fee must leave for other channels, and for the later claims of its own channel. */
export function toLeave(job: Job, feeratePerKw: number, feeSat: Sat, kept: KeptFunds): { othersSat: Sat; ownSat: Sat } {
  const { share, backedSat, largerSat, allSat } = kept;
  const canWait = job.deadline === undefined;
  const entitledSat = job.urgencyBudgetSat + (share?.isBacked === true ? job.paddingBudgetSat : 0n);
  const mustYield = canWait || (job.parent && (feeSat > entitledSat || paysForObstacle(job, feeratePerKw)));
  const firstSat = maxOf(backedSat, feeSat > (share?.baseSat ?? 0n) ? largerSat : 0n);
  return {
    othersSat: maxOf(firstSat, mustYield ? allSat : 0n),
    ownSat: canWait ? (share?.neededSat ?? 0n) : followingSat(job, feeratePerKw),
  };
}

/**
 * Returns the anchors of the urgent commitments that could not pay the estimate, even if no other sweep held a UTXO.
 * Their CPFP transactions pay less and will probably not confirm, so they must not keep UTXOs from claims that can.
 */
export function* unaffordableAnchors(wallet: SweepWallet, heldSat: HeldSat, round: Round): Steps<Set<string>> {
  const { claims, parents, height, estimates } = round;
  const urgent = [...claims].filter(([key, { claim }]) => parents.has(key) && isUrgent(claim.deadline, height));
  if (urgent.length === 0) return new Set();
  const changeSat = sumOf(wallet.ownChange().map(({ amountSat }) => amountSat));
  const enforcement = wallet.reserve.enforcement(heldSat);
  const freeSat = maxOf(wallet.reserve.availableSat(), enforcement?.availableSat ?? 0n);
  const fundsSat = freeSat + sumOf([...heldSat.values()]) + changeSat;
  const isUnaffordable = (job: Job): boolean => {
    const estimate = estimateFor(estimates, blocksLeft({ deadline: job.deadline, height }));
    const feeSat = costSat(job, estimate);
    if (feeSat > job.budgetSat) return true;
    // `keptFunds` visits every channel, which a wallet with ample funds can skip.
    if (paysItself(job, estimate) || feeSat + (enforcement?.worstSat ?? 0n) <= fundsSat / 2n) return false;
    const { othersSat, ownSat } = toLeave(job, estimate, feeSat, keptFunds(enforcement, job.claims[0]?.channelIndex));
    return feeSat + othersSat + minOf(ownSat, fundsSat / 2n) > fundsSat;
  };
  const keys = new Set<string>();
  for (const [key, anchor] of urgent) {
    if (isUnaffordable(jobOf([anchor], round))) keys.add(key);
    yield;
  }
  return keys;
}

/**
 * Returns true if a sweep without a deadline must wait before using wallet UTXOs. It waits while urgent sweeps have
 * more at stake than the wallet's free balance.
 *
 * Once we broadcast the sweep, its fee is no longer available to the urgent sweeps. RBF cannot recover that fee,
 * because any replacement must pay at least as much.
 */
export function mustWait(wallet: SweepWallet, job: Job, round: Round): boolean {
  if (!job.isFunded || job.deadline !== undefined) return false;
  const stakeSat = urgentStakes.get(round) ?? urgentStakeSat(round);
  urgentStakes.set(round, stakeSat);
  return stakeSat > 0n && wallet.balance().confirmedSat < stakeSat;
}

/** Each sweep of a round asks for the same sum. */
const urgentStakes = new WeakMap<Round, Sat>();

function urgentStakeSat({ claims, parents, height }: Round): Sat {
  const stakes = [...claims].map(([key, { claim }]) => {
    const left = blocksLeft({ deadline: claim.deadline, height }) ?? Infinity;
    // Count a claim only if its deadline is within `URGENT_BLOCKS` of the current height, in either direction.
    // Otherwise a long-overdue claim could postpone the other sweeps forever.
    if (Math.abs(left) > URGENT_BLOCKS) return 0n;
    return parents.get(key)?.valueAtStakeSat ?? (isFundedByWallet(claim) ? claim.amountSat : 0n);
  });
  return sumOf(stakes);
}

/**
 * Returns true if a high-fee CPFP transaction that is not urgent could take the UTXO that backs other channels' HTLCs.
 * It may stay unconfirmed for days, and outbidding it could cost more than those HTLCs are worth.
 */
export function wouldTieUpReserve({ reserve }: SweepWallet, job: Job, { estimates, height }: Round): boolean {
  const feeratePerKw = minFeerate(estimates);
  if (job.parent === undefined || isUrgent(job.deadline, height)) return false;
  if (costSat(job, feeratePerKw) <= feeOf(COSTLY_WEIGHT, feeratePerKw)) return false;
  const channelIndex = job.claims[0]?.channelIndex;
  if (reserve.worthSat(reserve.utxos().slice(1)) >= reserve.htlcNeedSat(channelIndex)) return false;
  if (job.deadline === undefined) return true;
  // Fees may rise during the wait, so a commitment risks its own HTLCs only for larger ones.
  const stakeMsat = toMsat(job.parent.valueAtStakeSat);
  const shares = [...(reserve.enforcement()?.shares ?? [])];
  return shares.some(([index, share]) => index !== channelIndex && share.stakeMsat > stakeMsat);
}

/**
 * Limits the first bid of a claim to what its part of the free UTXOs can pay, but not below the estimate. Its fee may have
 * ramped up while it waited for a split, and it would then take the UTXOs of the `numClaims` - 1 claims behind it.
 */
export function fairFeerate({ reserve }: SweepWallet, job: Job, numClaims: number, round: Round): number {
  const utxos = reserve.utxos();
  const own = utxos.slice(0, Math.max(Math.floor(utxos.length / numClaims), 1));
  const weight = jobWeight(job) + Math.max(own.length - 1, 0) * FEE_INPUT_WEIGHT;
  const fairPerKw = feerateOf(sumOf(own.map(({ amountSat }) => amountSat)) - CHANGE_DUST_SAT, weight);
  return Math.max(
    fairPerKw,
    estimateFor(round.estimates, blocksLeft({ deadline: job.deadline, height: round.height })),
  );
}

/**
 * Returns true if a sweep should wait for the wallet's unconfirmed change, rather than spend UTXOs that mostly pay for
 * their own inputs. Every RBF attempt would have to outbid that fee, and the change might be too small for it.
 *
 * The same holds for a fee bump of the sweep `own`, since UTXOs that suited its first feerate may be too small now.
 */
export function awaitsChange(wallet: SweepWallet, job: Job, { estimates, height }: Round, own?: Sweep): boolean {
  const left = blocksLeft({ deadline: job.deadline, height });
  if (left !== undefined && left <= spareBlocksOf(job)) return false;
  const estimate = estimateFor(estimates, left);
  const neededSat = costSat(job, estimate);
  const held = own === undefined ? [] : walletInputsOf(own).map((utxo) => wallet.utxoSat(utxo));
  const amounts = [...held, ...wallet.reserve.utxos().map(({ amountSat }) => amountSat)];
  // An urgent sweep soon bids more than the estimate for its deadline.
  const bidPerKw = isUrgent(job.deadline, height) ? Math.max(estimate, estimateFor(estimates, 1)) : estimate;
  const worthwhile = amounts.filter((sat) => sat >= 2n * feeOf(FEE_INPUT_WEIGHT, bidPerKw));
  if (worthwhile.length === amounts.length || sumOf(worthwhile) >= neededSat) return false;
  return wallet.ownChange().some(({ txid, amountSat }) => txid !== own?.txid && amountSat >= 2n * neededSat);
}
