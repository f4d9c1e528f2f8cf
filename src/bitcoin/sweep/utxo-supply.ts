import { maxOf, minOf, sumOf, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Logger } from '../../common/logging.ts';
import { WalletError } from '../wallet/errors.ts';
import type { Outpoint } from '../wallet/records.ts';
import type { Spending } from '../wallet/reserve-rule.ts';
import { paysSingles } from '../wallet/singles.ts';
import { FEERATE_MULTIPLE } from './enforcement.ts';
import { BudgetExceededError } from './errors.ts';
import { blocksLeft, estimateFor, feeOf, MAX_FEERATE_PER_KW, replacementFee, URGENT_BLOCKS } from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import { costSat, followingSat, paysForObstacle, type Job } from './job.ts';
import type { KeptFunds } from './kept-funds.ts';
import { byPriority, jobOfSweep, type Round } from './round.ts';
import type { SweepBook } from './sweep-book.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, outpointKey, type Sweep } from './sweep.ts';
import { isFundedByWallet } from './worth.ts';

/** A job that needs `feeratePerKw`, when the wallet's free UTXOs are not enough to pay that feerate. */
export interface Shortage {
  readonly job: Job;
  readonly feeratePerKw: number;
}

export interface UtxoSupplyOptions {
  readonly book: SweepBook;
  readonly wallet: SweepWallet;
  readonly logger: Logger;
}

/** A UTXO that can be split. `holder` is the sweep that spends the UTXO now. The split would replace that sweep. */
interface Source {
  readonly utxo: Outpoint;
  readonly pieces: number;
  readonly holder: Sweep | undefined;
}

const MAX_PIECES = 25;
/** When we split a UTXO, each output is at least this multiple of the job's current fee, to leave room for RBF. */
const PIECE_MARGIN = 4n;
/** A transaction within this many blocks of its deadline has no time to wait for a UTXO split to confirm. */
const LAST_BLOCKS = 2;
/**
 * A claim may wait to be funded from the change of another sweep, but only until this many blocks before the claim's
 * deadline.
 */
const SPARE_BLOCKS = 6;
/** The feerate of a split grows by this factor for each block in which it stays unconfirmed. */
const GROWTH = 1.25;
/** The weight of a split with one output. */
const SPLIT_WEIGHT = 440;
/**
 * Defines which sweeps are too expensive to replace. The fee threshold is this weight times the next-block feerate. The
 * CPFP transaction of a padded commitment is a typical sweep above the threshold.
 */
const COSTLY_WEIGHT = 4_000;

/** Fee-bumps a sweep to `feeratePerKw`, unless it already pays that much. Returns true if the sweep can now confirm. */
export type BumpSweep = (sweep: Sweep, feeratePerKw: number) => boolean;

function isInLastBlocks({ deadline }: Job, height: number): boolean {
  const left = blocksLeft({ deadline, height }) ?? Infinity;
  return left >= 1 && left <= LAST_BLOCKS;
}

/**
 * Returns true if two jobs may belong to the same batch. It is pointless to give one such job the UTXO of the other
 * job, since part of the batch would still lack a UTXO.
 */
const wouldJoin = ({ claims: [a] }: Job, { claims: [b] }: Job): boolean =>
  a?.channelIndex === b?.channelIndex && a?.claim.lockTime === b?.claim.lockTime;

/**
 * Provides UTXOs for urgent jobs when unconfirmed transactions have tied up all of the wallet's UTXOs. It does so with
 * a split: a transaction that divides one UTXO into several, at the next-block feerate. The split either takes its
 * input from a pending sweep by replacing that sweep, or spends the wallet's unconfirmed change.
 *
 * The urgent job does not spend that input directly, for two reasons:
 * - If the job is the CPFP transaction of a commitment, it would replace the pending sweep while adding an unconfirmed
 *   input, the anchor. BIP 125 forbids this in rule 2.
 * - The next urgent job would again find no free UTXO.
 */
export class UtxoSupply {
  readonly #options: UtxoSupplyOptions;

  constructor(options: UtxoSupplyOptions) {
    this.#options = options;
  }

  /** Creates a split for the jobs that lack UTXOs in this round, or fee-bumps the existing unconfirmed split. */
  provide(shortages: readonly Shortage[], round: Round, bumpSweep: BumpSweep): void {
    const { height, estimates } = round;
    const urgent = shortages
      .filter(({ job }) => isUrgent(job.deadline, height))
      .sort((a, b) => byPriority(a.job, b.job, height));
    const [first] = urgent;
    if (first === undefined) return;
    // The split may cost half of the urgent jobs' budgets. That limit amounts to a quarter of the value at stake.
    const budgetSat = sumOf(urgent.map(({ job }) => job.urgencyBudgetSat)) / 2n;
    const estimate = estimateFor(estimates, 1);
    const { book, wallet } = this.#options;
    // If the owner has spent an output of the split, replacing the split would invalidate the owner's transaction. So
    // we stop managing the split. The wallet then treats the split's remaining outputs as ordinary change.
    if (book.split !== undefined && wallet.isBuiltOn(book.split.txid)) book.release(book.split);
    const { split } = book;
    if (split === undefined) {
      const spared = this.#spared(first.job, urgent.length, round, bumpSweep);
      for (const source of this.#sources(first, shortages.length, round))
        if (!spared.has(source.holder) && this.#split(source, estimate, budgetSat, height)) return;
      return;
    }
    const [utxo] = walletInputsOf(split);
    if (utxo === undefined || split.madeHeight >= height) return;
    const raised = Math.min(Math.max(estimate, Math.ceil(split.feeratePerKw * GROWTH)), MAX_FEERATE_PER_KW);
    this.#split({ utxo, pieces: split.transaction.outs.length, holder: split }, raised, budgetSat, height);
  }

  /**
   * Recovers the wallet UTXO of the urgent sweep `holder`, when an abandoned transaction of ours still spends that UTXO
   * in the mempool. For example, a CPFP transaction stays in the mempool if its commitment confirms alone.
   *
   * Replaces `holder` with a transaction that pays the UTXO back to the wallet, and so evicts the abandoned
   * transaction. Returns true on success.
   */
  reclaimUtxo(holder: Sweep, job: Job, { height, estimates }: Round): boolean {
    const [utxo] = walletInputsOf(holder);
    if (utxo === undefined || this.#options.book.split !== undefined || !isUrgent(job.deadline, height)) return false;
    return this.#split({ utxo, pieces: 1, holder }, estimateFor(estimates, 1), job.urgencyBudgetSat / 2n, height);
  }

  mustWait(job: Job, round: Round): boolean {
    return mustWait(this.#options.wallet, job, round);
  }

  #heldSat(sweep: Sweep | undefined): Sat {
    return sweep === undefined ? 0n : sumOf(walletInputsOf(sweep).map((utxo) => this.#options.wallet.utxoSat(utxo)));
  }

  /**
   * Returns the high-fee sweeps that must not be replaced by a UTXO split in this round. The split would have to pay
   * the fee of the replaced sweep, and the rebuilt sweep would pay that fee again. The reserve covers the fee only
   * once.
   *
   * Instead we bump one of these sweeps to the next-block feerate, and fund `job` from the sweep's change after it
   * confirms. Each waiting job needs one block to be funded in this way.
   */
  #spared(job: Job, numJobs: number, round: Round, bumpSweep: BumpSweep): ReadonlySet<Sweep | undefined> {
    const estimate = estimateFor(round.estimates, 1);
    const costly = (): Sweep[] =>
      this.#options.book.active().filter(({ feeSat }) => feeSat > feeOf(COSTLY_WEIGHT, estimate));
    const changeSat = (holder: Sweep): Sat =>
      this.#heldSat(holder) - maxOf(holder.feeSat, costSat(jobOfSweep(holder, round), estimate));
    // Leave some spare blocks before the deadline, since a peer can delay the sweep whose change we need. A job that
    // fee-bumps a commitment needs fewer spare blocks, because its deadline already includes a margin.
    const spareBlocks = job.parent === undefined ? SPARE_BLOCKS : LAST_BLOCKS;
    const hasTime = (blocksLeft({ ...round, deadline: job.deadline }) ?? 0) >= spareBlocks + numJobs;
    const serves = (holder: Sweep): boolean =>
      holder !== this.#sweepOf(job) && changeSat(holder) >= costSat(job, estimate) && bumpSweep(holder, estimate);
    return new Set(hasTime && costly().some(serves) ? costly() : []);
  }

  #sweepOf({ claims: [first] }: Job): Sweep | undefined {
    return first && this.#options.book.takerOf(outpointKey(first.claim.outpoint));
  }

  /** Returns the UTXOs that may be split for the job with the highest priority, largest first. */
  #sources({ job, feeratePerKw }: Shortage, numJobs: number, round: Round): Source[] {
    const { book, wallet } = this.#options;
    const { singlesSat = [], shares } = wallet.reserve.enforcement() ?? {};
    // A zero-fee channel needs its reserve in a single UTXO. If no free UTXO is large enough, the split must create an
    // output of that size.
    const singleSat = paysSingles(wallet.reserve.utxos(), singlesSat) ? 0n : singlesSat.reduce(maxOf);
    const sourceOf = (utxo: Outpoint, holder: Sweep | undefined): Source => {
      const marginSat = PIECE_MARGIN * maxOf(costSat(job, feeratePerKw), holder?.feeSat ?? 0n);
      const pieceSat = wallet.utxoSat(utxo) < singleSat ? marginSat : maxOf(marginSat, singleSat);
      // Create one output per waiting job, plus one to fund the replaced sweep again and one for a future job.
      const pieces = Math.min(Number(wallet.utxoSat(utxo) / pieceSat), numJobs + 2, MAX_PIECES);
      return { utxo, pieces: Math.max(pieces, 1), holder };
    };
    const { height, estimates } = round;
    // Do not split a UTXO that is too small to get the job confirmed. The split would only waste it on fees.
    const estimate = Math.min(feeratePerKw, estimateFor(estimates, blocksLeft({ deadline: job.deadline, height })));
    const own = this.#sweepOf(job);
    const missingSat = costSat(job, estimate) - wallet.balance().confirmedSat - this.#heldSat(own);
    const splitSat = feeOf(SPLIT_WEIGHT, estimateFor(estimates, 1));
    const helps = ({ utxo, holder }: Source): boolean => {
      // Add up the funds that the split would make available. If it replaces a sweep, all UTXOs of that sweep become
      // free. If it spends unconfirmed change, the parent transaction confirms with the split, so the parent's other
      // change outputs become usable too.
      const siblings = wallet.ownChange().filter(({ txid }) => txid === utxo.txid);
      const freedSat = this.#heldSat(holder) + sumOf(siblings.map(({ amountSat }) => amountSat));
      return freedSat > maxOf(missingSat, 0n) + maxOf(splitSat, holder?.feeSat ?? 0n);
    };
    const worstSat = (shares?.get(job.claims[0]?.channelIndex ?? -1)?.neededSat ?? 0n) / BigInt(FEERATE_MULTIPLE);
    const hasItsShare = this.#heldSat(own) >= maxOf(costSat(job, estimate), worstSat);
    const held = book.active().flatMap((holder) => {
      const other = jobOfSweep(holder, round);
      const outranks = byPriority(job, other, height) < 0 && !wouldJoin(job, other);
      if (isInLastBlocks(other, height) && !(outranks && isInLastBlocks(job, height))) return [];
      const sources = walletInputsOf(holder).map((utxo) => sourceOf(utxo, holder));
      // A split wastes the whole fee of the sweep that it replaces. So a job that can already pay the estimated feerate
      // must not take the UTXO of another urgent job.
      const mayTakeAll = outranks && !(hasItsShare && isUrgent(other.deadline, height));
      return sources.filter((source) => source.pieces > 1 || (mayTakeAll && helps(source)));
    });
    const change = wallet
      .ownChange()
      .map((utxo) => sourceOf(utxo, undefined))
      .filter(helps);
    return [...change, ...held].sort((a, b) => Number(wallet.utxoSat(b.utxo) - wallet.utxoSat(a.utxo)));
  }

  /** Builds and records a split. Returns false if the UTXO or the budget cannot pay for it. */
  #split({ utxo, pieces, holder }: Source, feeratePerKw: number, budgetSat: Sat, height: number): boolean {
    const { book, wallet, logger } = this.#options;
    const minFeeSat = (weight: number): Sat =>
      holder === undefined ? 0n : replacementFee({ ...holder, weight: holder.transaction.weight() }, weight);
    try {
      const { txid, feeSat } = book.make({ claimed: [], firstHeight: height, madeHeight: height }, holder, () => {
        const built = wallet.buildSplit({ utxo, pieces, feeratePerKw, minFeeSat });
        if (built.feeSat > budgetSat) throw new BudgetExceededError(built.feeSat, budgetSat);
        return { feeratePerKw, ...built };
      });
      logger.info({ txid, feeSat, pieces, replaces: holder?.txid }, 'split a UTXO to pay the fees of force closes');
      return true;
    } catch (error) {
      // An error here must not prevent the broadcast of the round's other transactions.
      if (!(error instanceof BudgetExceededError || error instanceof WalletError))
        logger.error({ err: error }, 'could not split a UTXO to pay the fees of force closes');
      return false;
    }
  }
}

// The rules below preserve the wallet's UTXOs for claims with deadlines. They apply to every job that the wallet funds.

/**
 * Throws `WalletError` `insufficient_funds` if a job's fee would use funds that are reserved for enforcing HTLCs.
 *
 * No job may spend the reserves of channels that rank before its own channel: see `enforcement`. Otherwise a peer could
 * use a small HTLC to drain the reserve of a large HTLC.
 *
 * These jobs may not spend the reserve of any other channel, even a channel that is still open:
 * - A job without a deadline.
 * - A CPFP transaction that pays extra because of a peer's splice or conflicting transaction.
 * - A CPFP transaction whose fee exceeds `urgencyBudgetSat`. For a backed channel, `paddingBudgetSat` is added to this
 *   limit.
 *
 * A job must also leave enough to claim the HTLCs of its own channel, because a confirmed commitment is useless if we
 * cannot fund its HTLC transactions. This amount is capped at half of the wallet's funds.
 */
export function checkKeptFunds(
  { reserve }: SweepWallet,
  job: Job,
  spending: Spending,
  feeSat: Sat,
  kept: KeptFunds,
): void {
  const { feeratePerKw } = spending;
  const { share, backedSat, largerSat, allSat, singlesSat } = kept;
  const canWait = job.deadline === undefined;
  const entitledSat = job.urgencyBudgetSat + (share?.isBacked === true ? job.paddingBudgetSat : 0n);
  const mustYield = canWait || (job.parent && (feeSat > entitledSat || paysForObstacle(job, feeratePerKw)));
  const firstSat = maxOf(backedSat, feeSat > (share?.baseSat ?? 0n) ? largerSat : 0n);
  const othersSat = maxOf(firstSat, mustYield ? allSat : 0n);
  const ownSat = canWait ? (share?.neededSat ?? 0n) : followingSat(job, feeratePerKw);
  if (othersSat + ownSat === 0n) return;
  const availableSat = reserve.availableSat();
  const keptSat = othersSat + minOf(ownSat, availableSat / 2n);
  // Compute the value of the UTXOs that remain after the sweep. Subtracting the fee from `availableSat` would be too
  // strict. `availableSat` ignores UTXOs that are uneconomical at the reserve's feerate, but this sweep may be able to
  // pay its fee with them.
  if (keptSat <= reserve.afterSweepSat(spending, singlesSat)) return;
  const message = `the fee and the claims of the HTLCs in flight need ${formatSat(feeSat + othersSat + ownSat)} in confirmed UTXOs, and the wallet has ${formatSat(availableSat)}: deposit more`;
  throw new WalletError('insufficient_funds', message, { neededSat: feeSat + keptSat, availableSat });
}

/**
 * Returns true if a job without a deadline must not use wallet UTXOs yet. The job waits as long as urgent jobs have
 * more at stake than the wallet's free balance. After a broadcast, we could not recover the job's fee for the urgent
 * jobs, because any replacement must pay at least the same fee.
 */
function mustWait(wallet: SweepWallet, job: Job, { claims, parents, height }: Round): boolean {
  if (!job.isFunded || job.deadline !== undefined) return false;
  const stakes = [...claims].map(([key, { claim }]) => {
    const left = blocksLeft({ deadline: claim.deadline, height }) ?? Infinity;
    // A claim that is long overdue must not block the other jobs forever.
    if (Math.abs(left) > URGENT_BLOCKS) return 0n;
    return parents.get(key)?.valueAtStakeSat ?? (isFundedByWallet(claim) ? claim.amountSat : 0n);
  });
  const stakeSat = sumOf(stakes);
  return stakeSat > 0n && wallet.balance().confirmedSat < stakeSat;
}
