import { maxOf, minOf, sumOf, type Sat } from '../../../protocols/units.ts';
import type { Logger } from '../../common/logging.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { WalletError } from '../wallet/errors.ts';
import { RESERVE_PER_CHANNEL_SAT } from '../wallet/fee-reserve.ts';
import type { Outpoint } from '../wallet/records.ts';
import { paysSingles } from '../wallet/singles.ts';
import { FEERATE_MULTIPLE } from './enforcement.ts';
import { BudgetExceededError } from './errors.ts';
import {
  blocksLeft,
  estimateFor,
  feeOf,
  feerateOf,
  MAX_FEERATE_PER_KW,
  MIN_RAMP_BLOCKS,
  replacementFee,
  wantedFeerate,
} from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import { costSat, followingSat, isDivisible, largerHalf, type Job } from './job.ts';
import { keptFunds } from './kept-funds.ts';
import type { RejectionOf } from './refused-sweeps.ts';
import { byPriority, hasPriority, jobOfSweep, type Round } from './round.ts';
import {
  awaitsChange,
  COSTLY_WEIGHT,
  fairFeerate,
  LAST_BLOCKS,
  mustWait,
  spareBlocksOf,
  toLeave,
  unaffordableAnchors,
  wouldTieUpReserve,
} from './spending-rules.ts';
import { SuspectUtxos } from './suspect-utxos.ts';
import type { SweepBook } from './sweep-book.ts';
import { confirmedUtxos, type SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, outpointKey, type Sweep } from './sweep.ts';

/** Records that the wallet does not have enough free UTXOs to fund the planned sweep `job` at `feeratePerKw`. */
export interface Shortage {
  readonly job: Job;
  readonly feeratePerKw: number;
}

export interface UtxoSupplyOptions {
  readonly book: SweepBook;
  readonly wallet: SweepWallet;
  readonly logger: Logger;
  readonly rejectionOf: RejectionOf;
  /** A further limit on what all splits together may cost. Each split, and each fee bump of one, is charged to it. */
  readonly splitBudget?: { leftSat(): Sat; charge(feeSat: Sat): void } | undefined;
}

/**
 * A wallet UTXO that could be split into `pieces` outputs. If an unconfirmed sweep already spends the UTXO, `holder` is
 * that sweep, and the split transaction would replace it by RBF.
 */
interface Source {
  readonly utxo: Outpoint;
  readonly pieces: number;
  readonly holder: Sweep | undefined;
}

/** A split has at most `USUAL_PIECES` outputs, unless very many urgent sweeps wait: see `maxPieces`. */
const USUAL_PIECES = 25;
/**
 * When we split a UTXO to fund a sweep, each new output is at least this multiple of the sweep's current fee. The
 * margin leaves room for RBF.
 */
const PIECE_MARGIN = 4n;
/** While a UTXO split stays unconfirmed, we multiply its feerate by this factor at each block. */
const GROWTH = 1.25;
/** The fee of an RBF attempt is computed for the longest signature, and for whole virtual bytes. */
const SIGNATURE_MARGIN_WEIGHT = 8;
/** The weight of a UTXO split transaction in the smallest case: one input and one output. */
const SPLIT_WEIGHT = 440;
const PIECE_WEIGHT = 124;

/**
 * Fee-bumps a sweep to `feeratePerKw`, unless it already pays that much. Returns true if the sweep can now confirm. The
 * sweeps that wait for its change justify raising the fee by `extraSat`, even if it has no deadline of its own.
 */
export type BumpSweep = (sweep: Sweep, feeratePerKw: number, extraSat: Sat) => boolean;

/**
 * Returns the maximum number of outputs of a split. Each output funds one sweep per block, so a split with one output
 * for every four urgent sweeps funds them all within four blocks of its confirmation. Only a limited number of UTXOs
 * count towards the fee reserve, though, and the open channels still need that reserve.
 */
function maxPieces(numUrgent: number, reserve: SweepWallet['reserve']): number {
  const wanted = Math.ceil(numUrgent / 4);
  return wanted <= USUAL_PIECES ? USUAL_PIECES : Math.max(Math.min(wanted, reserve.maxInputs()), USUAL_PIECES);
}

/**
 * Returns the feerate of an unconfirmed split on its way to its budget. The estimate may be missing or far too low, and
 * `GROWTH` alone could then use up the time of the waiting `job`.
 */
function rampedFeerate(split: Sweep, job: Job, budgetSat: Sat, { height, estimates }: Round): number {
  // A claim needs time for a ramp of its own. The deadline of a CPFP transaction already has a margin.
  const deadline = (job.deadline ?? height) - (job.parent === undefined ? MIN_RAMP_BLOCKS : 0);
  const max = feerateOf(budgetSat, split.transaction.weight() + SIGNATURE_MARGIN_WEIGHT);
  return wantedFeerate(estimates, { height, deadline, sinceHeight: split.firstHeight }, { max, maxForUrgency: max });
}

/** Lowers a split's feerate until `fundsSat` pays for both the split and the waiting `jobs` at that feerate. */
function affordableFeerate(feeratePerKw: number, weight: number, jobs: readonly Job[], fundsSat: Sat): number {
  const jobsSat = sumOf(jobs.map((job) => costSat(job, feeratePerKw) + followingSat(job, feeratePerKw)));
  const totalSat = feeOf(weight, feeratePerKw) + jobsSat;
  if (totalSat <= fundsSat || feeratePerKw <= 0) return feeratePerKw;
  // The cost is not quite proportional to the feerate, since `followingSat` has a cap.
  return affordableFeerate(Number((BigInt(feeratePerKw) * fundsSat) / totalSat), weight, jobs, fundsSat);
}

const largestClaim = (job: Job): Job => (isDivisible(job) ? largestClaim(largerHalf(job)) : job);

const estimateInTime = ({ deadline }: Job, { height, estimates }: Round): number =>
  estimateFor(estimates, blocksLeft({ deadline, height }));

function isInLastBlocks({ deadline }: Job, height: number): boolean {
  const left = blocksLeft({ deadline, height }) ?? Infinity;
  return left >= 1 && left <= LAST_BLOCKS;
}

/**
 * Returns true if the claims of two planned sweeps could be batched together. Taking a wallet UTXO from one of these
 * sweeps to fund the other is pointless, since some claims of the batch would still be unfunded.
 */
const wouldJoin = ({ claims: [a] }: Job, { claims: [b] }: Job): boolean =>
  a?.channelIndex === b?.channelIndex && a?.claim.lockTime === b?.claim.lockTime;

/**
 * Provides UTXOs for urgent sweeps when unconfirmed transactions have tied up all of the wallet's UTXOs. It creates a
 * split transaction, which divides one UTXO into several. The input of the split is one of these:
 * - The wallet UTXO of a pending sweep. The split replaces that sweep by RBF.
 * - An unconfirmed change output of the wallet.
 *
 * The urgent sweep does not spend that input directly, for two reasons:
 * - If the urgent sweep is the CPFP transaction of a commitment, it cannot replace the pending sweep. The anchor would
 *   be a new unconfirmed input, which rule 2 of BIP 125 forbids.
 * - The next urgent sweep would again find no free UTXO.
 */
export class UtxoSupply {
  readonly #options: UtxoSupplyOptions;

  constructor(options: UtxoSupplyOptions) {
    this.#options = options;
  }

  /**
   * Splits a wallet UTXO to fund the urgent sweeps in `shortages`. If an earlier split transaction is still
   * unconfirmed, fee-bumps that transaction instead.
   */
  provide(
    shortages: readonly Shortage[],
    round: Round,
    bumpSweep: BumpSweep,
    suspects: SuspectUtxos = new SuspectUtxos(),
  ): void {
    const { height, estimates } = round;
    const preferred = shortages.filter(({ job }) => hasPriority(job, round));
    const urgent = preferred.length > 0 ? preferred : shortages.filter(({ job }) => isUrgent(job.deadline, height));
    urgent.sort((a, b) => byPriority(a.job, b.job, round));
    const [first] = urgent;
    if (first === undefined) return;
    // Limit the fee of the UTXO split to half of the urgent sweeps' combined budget. Each sweep's budget is half of its
    // value at stake, so the limit is a quarter of the total value at stake.
    const budgetSat = sumOf(urgent.map(({ job }) => job.urgencyBudgetSat)) / 2n;
    const estimate = estimateFor(estimates, 1);
    const { book, wallet } = this.#options;
    // `book.split` is our pending transaction that divides one wallet UTXO into several. If the user has spent one of
    // its outputs, stop managing the split: fee-bumping it by RBF would invalidate the user's transaction. The wallet
    // then treats the split's remaining outputs as ordinary change.
    if (book.split !== undefined && wallet.isBuiltOn(book.split.txid)) book.release(book.split);
    const { split } = book;
    if (split === undefined) {
      const hurry = (holder: Sweep | undefined): boolean =>
        holder !== undefined && this.#changeFunds(holder, first.job, round) && bumpSweep(holder, estimate, budgetSat);
      const spared = this.#spared(first.job, urgent.length, round, hurry);
      // The split transaction gets one output for each sweep that lacks a UTXO, plus two extra outputs. If the split
      // replaces a sweep by RBF, the first extra output lets us fund that sweep again. The second is kept for a future
      // sweep.
      const wantedPieces = Math.min(shortages.length + 2, maxPieces(urgent.length, wallet.reserve));
      const candidates = this.#sources(first, wantedPieces, round).filter(({ holder }) => !spared.has(holder));
      for (const sources of suspects.ranked(candidates)) {
        for (const source of sources)
          if (this.#split(source, this.#estimate(source, first.job, round), budgetSat, height)) return;
        // A split must outbid a sweep's whole fee, which can exceed the budget. A fee bump costs only the difference.
        if (spared.size === 0) for (const { holder } of sources) if (hurry(holder)) return;
      }
      return;
    }
    if (split.madeHeight < height) this.#bumpSplit(split, urgent, budgetSat, round);
  }

  /**
   * Above the estimate, a split must leave enough for the first waiting sweep, or it would be useless. Its ramp is only a
   * guess, so that must also leave enough for the other waiting sweeps and for the other channels' HTLCs.
   */
  #bumpSplit(split: Sweep, urgent: readonly Shortage[], budgetSat: Sat, round: Round): void {
    const { wallet, rejectionOf } = this.#options;
    const { height } = round;
    const jobs = urgent.map(({ job }) => job);
    const [[utxo], [first]] = [walletInputsOf(split), jobs];
    if (utxo === undefined || first === undefined) return;
    const source = { utxo, pieces: split.transaction.outs.length, holder: split };
    const waiting = new Set(jobs.map(({ claims }) => claims[0]?.channelIndex));
    const others = [...(wallet.reserve.enforcement()?.shares ?? [])].filter(([index]) => !waiting.has(index));
    const keptSat = sumOf(others.map(([, { neededSat }]) => neededSat));
    // A rejection for another reason than the fee is no evidence that the fee is too low, so the ramp starts anew.
    const holder = rejectionOf(split.txid)?.kind === 'other' ? { ...split, firstHeight: height } : split;
    const grown = Math.min(Math.ceil(split.feeratePerKw * GROWTH), MAX_FEERATE_PER_KW);
    const raised = Math.max(this.#estimate(source, first, round), this.#affordable(grown, source, [first]));
    const ramped = this.#affordable(rampedFeerate(holder, first, budgetSat, round), source, jobs, keptSat);
    for (const feeratePerKw of ramped > raised ? [ramped, raised] : [raised])
      if (feeratePerKw > split.feeratePerKw && this.#split(source, feeratePerKw, budgetSat, height, holder.firstHeight))
        return;
  }

  /**
   * Returns the next-block estimate if the wallet could then still pay the same feerate for `job`, and otherwise the
   * estimate for the deadline of `job`. The next-block estimate stays high for some blocks after a spike, and a bid
   * between the two would use up the wallet without confirming during a real spike.
   */
  #estimate(source: Source, job: Job, round: Round): number {
    const next = estimateFor(round.estimates, 1);
    return this.#affordable(next, source, [largestClaim(job)]) < next ? estimateInTime(job, round) : next;
  }

  /** A split also pays for its unconfirmed ancestors. `keptSat` must remain in the wallet after `jobs`. */
  #affordable(feeratePerKw: number, source: Source, jobs: readonly Job[], keptSat = 0n): number {
    const { wallet } = this.#options;
    const ancestors = wallet.waitingPackage(source.utxo.txid);
    const weight = SPLIT_WEIGHT + (source.pieces - 1) * PIECE_WEIGHT;
    const fundsSat = this.#freedSat(source) + wallet.reserve.availableSat() - keptSat;
    // Ancestors with a higher feerate confirm without the split, so their surplus fee does not help it.
    const alone = affordableFeerate(feeratePerKw, weight, jobs, fundsSat);
    return ancestors ? affordableFeerate(alone, weight + ancestors.weight, jobs, fundsSat + ancestors.feeSat) : alone;
  }

  /**
   * Returns the funds that a split makes available:
   * - If the split replaces a sweep, all wallet UTXOs of that sweep become free.
   * - If the UTXO is unconfirmed change, its transaction confirms along with the split, and so do all its change outputs.
   */
  #freedSat({ utxo, holder }: Source, ownChange = this.#options.wallet.ownChange()): Sat {
    const change = ownChange.filter(({ txid }) => txid === utxo.txid);
    return this.#heldSat(holder) + sumOf(change.map(({ amountSat }) => amountSat));
  }

  /**
   * Recovers a wallet UTXO for the urgent sweep `holder`. This is needed when one of our abandoned transactions is
   * still in the mempool and spends the same UTXO. For example, a CPFP transaction stays in the mempool if the parent
   * commitment confirms without it.
   *
   * We drop `holder` and build a transaction that pays the UTXO back to the wallet. The new transaction evicts the
   * abandoned transaction from the mempool. Returns true if the new transaction was built.
   */
  reclaimUtxo(holder: Sweep, job: Job, round: Round): boolean {
    const { height } = round;
    const [utxo] = walletInputsOf(holder);
    if (utxo === undefined || this.#options.book.split !== undefined || !isUrgent(job.deadline, height)) return false;
    const source = { utxo, pieces: 1, holder };
    return this.#split(source, this.#estimate(source, job, round), job.urgencyBudgetSat / 2n, height);
  }

  /** True if the wallet has at least two free UTXOs that could each pay for a claim. */
  get hasSpareUtxo(): boolean {
    return (
      confirmedUtxos(this.#options.wallet).filter(({ amountSat }) => amountSat >= RESERVE_PER_CHANNEL_SAT).length > 1
    );
  }

  /** Returns what a sweep must wait for before it uses the wallet's UTXOs, if anything. */
  awaited(job: Job, round: Round): 'urgent_claims' | 'second_utxo' | 'change' | undefined {
    const { wallet } = this.#options;
    if (mustWait(wallet, job, round)) return 'urgent_claims';
    if (!job.isFunded) return undefined;
    const own = this.#sweepOf(job);
    const holdsUtxos = this.#heldSat(own) > 0n;
    if (!holdsUtxos && wouldTieUpReserve(wallet, job, round)) return 'second_utxo';
    return awaitsChange(wallet, job, round, holdsUtxos ? own : undefined) ? 'change' : undefined;
  }

  fairFeerate(job: Job, numClaims: number, round: Round): number {
    return fairFeerate(this.#options.wallet, job, numClaims, round);
  }

  unaffordableAnchors(round: Round): Steps<Set<string>> {
    return unaffordableAnchors(this.#options.wallet, this.#options.book.heldSat(), round);
  }

  #heldSat(sweep: Sweep | undefined): Sat {
    return sweep === undefined ? 0n : sumOf(walletInputsOf(sweep).map((utxo) => this.#options.wallet.utxoSat(utxo)));
  }

  /**
   * Returns the high-fee sweeps that must keep their wallet UTXOs for now. To split the UTXO of such a sweep, we would
   * pay the high fee twice: once to replace the sweep by RBF, and again to rebuild the sweep. The wallet's fee reserve
   * covers that fee only once.
   *
   * As an alternative to splitting, this method bumps one high-fee sweep to the next-block feerate. Once that sweep
   * confirms, its change output can fund the planned sweep `job`. This approach takes one block for each of the
   * `numJobs` sweeps that are waiting for a UTXO. Returns an empty set if time is too short or no change output is
   * large enough.
   */
  #spared(job: Job, numJobs: number, round: Round, hurry: (sweep: Sweep) => boolean): ReadonlySet<Sweep | undefined> {
    const estimate = estimateFor(round.estimates, 1);
    const costly = (): Sweep[] =>
      this.#options.book.active().filter(({ feeSat }) => feeSat > feeOf(COSTLY_WEIGHT, estimate));
    const hasTime = (blocksLeft({ ...round, deadline: job.deadline }) ?? 0) >= spareBlocksOf(job) + numJobs;
    return new Set(hasTime && costly().some(hurry) ? costly() : []);
  }

  /** Returns true if the change of another sweep could fund `job`, when both pay the next-block feerate. */
  #changeFunds(holder: Sweep, job: Job, round: Round): boolean {
    const estimate = estimateFor(round.estimates, 1);
    const feeSat = maxOf(holder.feeSat, costSat(jobOfSweep(holder, round), estimate));
    return holder !== this.#sweepOf(job) && this.#heldSat(holder) - feeSat >= costSat(job, estimate);
  }

  #sweepOf({ claims: [first] }: Job): Sweep | undefined {
    return first && this.#options.book.takerOf(outpointKey(first.claim.outpoint));
  }

  /**
   * Returns the UTXOs that we could split to fund the planned sweep `job`, largest first. If several planned sweeps
   * lack UTXOs, the caller passes the sweep with the highest priority.
   */
  #sources({ job, feeratePerKw }: Shortage, wantedPieces: number, round: Round): Source[] {
    const { book, wallet } = this.#options;
    const { singlesSat = [], shares } = wallet.reserve.enforcement() ?? {};
    // The fee reserve for a zero-fee channel must be available in a single UTXO. If no free UTXO is large enough, the
    // split transaction must create a large enough output.
    const singleSat = paysSingles(wallet.reserve.utxos(), singlesSat) ? 0n : singlesSat.reduce(maxOf);
    const sourceOf = (utxo: Outpoint, holder: Sweep | undefined): Source => {
      const marginSat = PIECE_MARGIN * maxOf(costSat(job, feeratePerKw), holder?.feeSat ?? 0n);
      const pieceSat = wallet.utxoSat(utxo) < singleSat ? marginSat : maxOf(marginSat, singleSat);
      const pieces = Math.min(Number(wallet.utxoSat(utxo) / pieceSat), wantedPieces);
      return { utxo, pieces: Math.max(pieces, 1), holder };
    };
    const { height } = round;
    // The purpose of splitting a UTXO is to fund the planned sweep `job`. Skip a UTXO that is too small for this,
    // because splitting it would only waste fees.
    const estimate = Math.min(feeratePerKw, estimateInTime(job, round));
    const own = this.#sweepOf(job);
    const missingSat = costSat(job, estimate) - wallet.balance().confirmedSat - this.#heldSat(own);
    const splitSat = feeOf(SPLIT_WEIGHT, estimateInTime(job, round));
    const ownChange = wallet.ownChange();
    const helps = (source: Source, keptSat = 0n): boolean =>
      this.#freedSat(source, ownChange) >
      maxOf(missingSat + keptSat, 0n) + maxOf(splitSat, source.holder?.feeSat ?? 0n);
    const worstSat = (shares?.get(job.claims[0]?.channelIndex ?? -1)?.neededSat ?? 0n) / BigInt(FEERATE_MULTIPLE);
    const hasItsShare = this.#heldSat(own) >= maxOf(costSat(job, estimate), worstSat);
    const enforcement = wallet.reserve.enforcement(book.heldSat());
    // Once a split has replaced `holder`, `job` may have to leave a part of the freed funds for the channel of `holder`.
    const othersSat = (holder: Sweep): Sat => {
      const kept = keptFunds(enforcement, job.claims[0]?.channelIndex, book.heldSat(holder));
      return toLeave(job, estimate, costSat(job, estimate), kept).othersSat;
    };
    const held = book.active().flatMap((holder) => {
      const other = jobOfSweep(holder, round);
      const outranks = byPriority(job, other, round) < 0 && !wouldJoin(job, other);
      if (isInLastBlocks(other, height) && !(outranks && isInLastBlocks(job, height))) return [];
      const sources = walletInputsOf(holder).map((utxo) => sourceOf(utxo, holder));
      // Decide whether the planned sweep `job` may take a whole UTXO away from the sweep `holder`. Doing so replaces
      // `holder` by RBF, which wastes the entire fee of `holder`. We therefore forbid it if `holder` is urgent and
      // `job` already has enough UTXOs to pay the estimated feerate.
      const mayTakeAll = outranks && !(hasItsShare && isUrgent(other.deadline, height));
      return sources.filter((source) => source.pieces > 1 || (mayTakeAll && helps(source, othersSat(holder))));
    });
    const change = ownChange.map((utxo) => sourceOf(utxo, undefined)).filter((source) => helps(source));
    return [...change, ...held]
      .map((source) => ({ source, amountSat: wallet.utxoSat(source.utxo) }))
      .sort((a, b) => Number(b.amountSat - a.amountSat))
      .map(({ source }) => source);
  }

  /**
   * Builds and records a transaction that splits `utxo`. Returns false if the UTXO is too small to pay the fee, or if
   * the fee exceeds `budgetSat`.
   */
  #split(
    { utxo, pieces, holder }: Source,
    feeratePerKw: number,
    budgetSat: Sat,
    height: number,
    firstHeight = height,
  ): boolean {
    const { book, wallet, logger, splitBudget } = this.#options;
    const chargedSat = holder !== undefined && holder === book.split ? holder.feeSat : 0n;
    const maxFeeSat = splitBudget === undefined ? budgetSat : minOf(budgetSat, chargedSat + splitBudget.leftSat());
    const minFeeSat = (weight: number): Sat =>
      holder === undefined ? 0n : replacementFee({ ...holder, weight: holder.transaction.weight() }, weight);
    try {
      const { txid, feeSat } = book.make({ claimed: [], firstHeight, madeHeight: height }, holder, () => {
        const built = wallet.buildSplit({ utxo, pieces, feeratePerKw, minFeeSat });
        if (built.feeSat > maxFeeSat) throw new BudgetExceededError(built.feeSat, maxFeeSat);
        return { feeratePerKw, ...built };
      });
      splitBudget?.charge(feeSat - chargedSat);
      logger.info({ txid, feeSat, pieces, replaces: holder?.txid }, 'split a UTXO to pay the fees of force closes');
      return true;
    } catch (error) {
      // Do not rethrow, because the sweeper must still broadcast its other transactions.
      if (!(error instanceof BudgetExceededError || error instanceof WalletError))
        logger.error({ err: error }, 'could not split a UTXO to pay the fees of force closes');
      return false;
    }
  }
}
