import { maxOf, minOf, sumOf, type Sat } from '../../../protocols/units.ts';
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
import { coinsOf, outpointKey, type Sweep } from './sweep.ts';
import { isFundedByWallet } from './worth.ts';

/** A job for which the free coins cannot pay this feerate. */
export interface Shortage {
  readonly job: Job;
  readonly feeratePerKw: number;
}

export interface CoinSupplyOptions {
  readonly book: SweepBook;
  readonly wallet: SweepWallet;
  readonly logger: Logger;
}

/** A coin that a split can take, and the transaction that it replaces thereby. */
interface Source {
  readonly coin: Outpoint;
  readonly pieces: number;
  readonly holder: Sweep | undefined;
}

const MAX_PIECES = 25;
/** A piece can pay this many times today's fee of a job, since that fee may have to rise. */
const PIECE_MARGIN = 4n;
/** A transaction with so few blocks left has no time to wait for a split. */
const LAST_BLOCKS = 2;
/** A claim stops waiting for the change of another transaction while it has so many blocks left. */
const SPARE_BLOCKS = 6;
/** The feerate of a split grows by this factor with each block that leaves it out. */
const GROWTH = 1.25;
/** The weight of a split into one piece. */
const SPLIT_WEIGHT = 440;
/** A fee is too large to waste if it would pay for this weight in the next block, as that of a padded commitment does. */
const COSTLY_WEIGHT = 4_000;

/** Raises a transaction to this feerate if it pays less, and tells whether it can then confirm. */
export type Hasten = (sweep: Sweep, feeratePerKw: number) => boolean;

function isInLastBlocks({ deadline }: Job, height: number): boolean {
  const left = blocksLeft({ deadline, height }) ?? Infinity;
  return left >= 1 && left <= LAST_BLOCKS;
}

/** Tells whether two jobs may be parts of one group. Taking the coin from one would then bring the same shortage back. */
const wouldJoin = ({ claims: [a] }: Job, { claims: [b] }: Job): boolean =>
  a?.channelIndex === b?.channelIndex && a?.claim.lockTime === b?.claim.lockTime;

/**
 * Gets coins for urgent jobs when other transactions hold them all. It makes a split: a transaction that divides one coin
 * into several, and pays for the next block. The split replaces the sweep that holds the coin, or it is a child of the
 * wallet's unconfirmed change.
 *
 * The urgent job cannot take the coin directly. The child of a commitment would be a replacement with a new unconfirmed
 * input, which BIP 125 forbids in rule 2, and the next urgent job would be without a coin again.
 */
export class CoinSupply {
  readonly #options: CoinSupplyOptions;

  constructor(options: CoinSupplyOptions) {
    this.#options = options;
  }

  /** Makes a split for the jobs that lack coins in this round, or raises the fee of the one that waits. */
  provide(shortages: readonly Shortage[], round: Round, hasten: Hasten): void {
    const { height, estimates } = round;
    const urgent = shortages
      .filter(({ job }) => isUrgent(job.deadline, height))
      .sort((a, b) => byPriority(a.job, b.job, height));
    const [first] = urgent;
    if (first === undefined) return;
    // This is a quarter of what is at stake.
    const budgetSat = sumOf(urgent.map(({ job }) => job.hasteBudgetSat)) / 2n;
    const estimate = estimateFor(estimates, 1);
    const { book, wallet } = this.#options;
    // A replacement would cancel what the owner has built on the split. Its other outputs are ordinary change from now on.
    if (book.split !== undefined && wallet.isBuiltOn(book.split.txid)) book.release(book.split);
    const { split } = book;
    if (split === undefined) {
      const spared = this.#spared(first.job, urgent.length, round, hasten);
      for (const source of this.#sources(first, shortages.length, round))
        if (!spared.has(source.holder) && this.#split(source, estimate, budgetSat, height)) return;
      return;
    }
    const [coin] = coinsOf(split);
    if (coin === undefined || split.madeHeight >= height) return;
    const raised = Math.min(Math.max(estimate, Math.ceil(split.feeratePerKw * GROWTH)), MAX_FEERATE_PER_KW);
    this.#split({ coin, pieces: split.transaction.outs.length, holder: split }, raised, budgetSat, height);
  }

  /**
   * Replaces an urgent job's transaction by a split of its coin, and tells whether it has done so. The mempool may still
   * hold a transaction on that coin which the node has given up, such as the child of a commitment that a block took alone.
   */
  reclaimCoin(holder: Sweep, job: Job, { height, estimates }: Round): boolean {
    const [coin] = coinsOf(holder);
    if (coin === undefined || this.#options.book.split !== undefined || !isUrgent(job.deadline, height)) return false;
    return this.#split({ coin, pieces: 1, holder }, estimateFor(estimates, 1), job.hasteBudgetSat / 2n, height);
  }

  mustWait(job: Job, round: Round): boolean {
    return mustWait(this.#options.wallet, job, round);
  }

  #heldSat(sweep: Sweep | undefined): Sat {
    return sweep === undefined ? 0n : sumOf(coinsOf(sweep).map((coin) => this.#options.wallet.coinSat(coin)));
  }

  /**
   * Returns the transactions that no split may replace in this round. A split must pay their fee again, which the reserve
   * does not cover twice. So one of them pays for the next block instead, and its change then serves the job. That takes
   * a block for each job that waits.
   */
  #spared(job: Job, numJobs: number, round: Round, hasten: Hasten): ReadonlySet<Sweep | undefined> {
    const estimate = estimateFor(round.estimates, 1);
    const costly = (): Sweep[] =>
      this.#options.book.active().filter(({ feeSat }) => feeSat > feeOf(COSTLY_WEIGHT, estimate));
    const changeSat = (holder: Sweep): Sat =>
      this.#heldSat(holder) - maxOf(holder.feeSat, costSat(jobOfSweep(holder, round), estimate));
    // A peer can keep that transaction from confirming. The deadline of a commitment has time to spare already.
    const spareBlocks = job.parent === undefined ? SPARE_BLOCKS : LAST_BLOCKS;
    const hasTime = (blocksLeft({ ...round, deadline: job.deadline }) ?? 0) >= spareBlocks + numJobs;
    const serves = (holder: Sweep): boolean =>
      holder !== this.#sweepOf(job) && changeSat(holder) >= costSat(job, estimate) && hasten(holder, estimate);
    return new Set(hasTime && costly().some(serves) ? costly() : []);
  }

  #sweepOf({ claims: [first] }: Job): Sweep | undefined {
    return first && this.#options.book.takerOf(outpointKey(first.claim.outpoint));
  }

  /** Returns the coins that may be split for the most important job, the largest first. */
  #sources({ job, feeratePerKw }: Shortage, numJobs: number, round: Round): Source[] {
    const { book, wallet } = this.#options;
    const { singlesSat = [], shares } = wallet.reserve.enforcement() ?? {};
    // If no free UTXO has what a zero-fee channel needs in a single one, a piece must have it.
    const singleSat = paysSingles(wallet.reserve.utxos(), singlesSat) ? 0n : singlesSat.reduce(maxOf);
    const sourceOf = (coin: Outpoint, holder: Sweep | undefined): Source => {
      const marginSat = PIECE_MARGIN * maxOf(costSat(job, feeratePerKw), holder?.feeSat ?? 0n);
      const pieceSat = wallet.coinSat(coin) < singleSat ? marginSat : maxOf(marginSat, singleSat);
      // The holder needs a piece too, and one is left for the next job.
      const pieces = Math.min(Number(wallet.coinSat(coin) / pieceSat), numJobs + 2, MAX_PIECES);
      return { coin, pieces: Math.max(pieces, 1), holder };
    };
    const { height, estimates } = round;
    // A coin that cannot get the job into a block must stay where it is. A split would only burn it.
    const estimate = Math.min(feeratePerKw, estimateFor(estimates, blocksLeft({ deadline: job.deadline, height })));
    const own = this.#sweepOf(job);
    const missingSat = costSat(job, estimate) - wallet.balance().confirmedSat - this.#heldSat(own);
    const splitSat = feeOf(SPLIT_WEIGHT, estimateFor(estimates, 1));
    const helps = ({ coin, holder }: Source): boolean => {
      // A split frees all coins of the sweep that it replaces, and confirms all change of the transaction that it pays for.
      const siblings = wallet.ownChange().filter(({ txid }) => txid === coin.txid);
      const freedSat = this.#heldSat(holder) + sumOf(siblings.map(({ amountSat }) => amountSat));
      return freedSat > maxOf(missingSat, 0n) + maxOf(splitSat, holder?.feeSat ?? 0n);
    };
    const worstSat = (shares?.get(job.claims[0]?.channelIndex ?? -1)?.neededSat ?? 0n) / BigInt(FEERATE_MULTIPLE);
    const hasItsShare = this.#heldSat(own) >= maxOf(costSat(job, estimate), worstSat);
    const held = book.active().flatMap((holder) => {
      const other = jobOfSweep(holder, round);
      const outranks = byPriority(job, other, height) < 0 && !wouldJoin(job, other);
      if (isInLastBlocks(other, height) && !(outranks && isInLastBlocks(job, height))) return [];
      const sources = coinsOf(holder).map((coin) => sourceOf(coin, holder));
      // A split wastes the holder's whole fee. A job that can pay the estimate must not ruin another urgent one to pay more.
      const mayTakeAll = outranks && !(hasItsShare && isUrgent(other.deadline, height));
      return sources.filter((source) => source.pieces > 1 || (mayTakeAll && helps(source)));
    });
    const change = wallet
      .ownChange()
      .map((coin) => sourceOf(coin, undefined))
      .filter(helps);
    return [...change, ...held].sort((a, b) => Number(wallet.coinSat(b.coin) - wallet.coinSat(a.coin)));
  }

  /** Builds and records a split. Returns false if the coin or the budget cannot pay for it. */
  #split({ coin, pieces, holder }: Source, feeratePerKw: number, budgetSat: Sat, height: number): boolean {
    const { book, wallet, logger } = this.#options;
    const leastFeeSat = (weight: number): Sat =>
      holder === undefined ? 0n : replacementFee({ ...holder, weight: holder.transaction.weight() }, weight);
    try {
      const { txid, feeSat } = book.make({ claimed: [], firstHeight: height, madeHeight: height }, holder, () => {
        const built = wallet.buildSplit({ coin, pieces, feeratePerKw, leastFeeSat });
        if (built.feeSat > budgetSat) throw new BudgetExceededError(built.feeSat, budgetSat);
        return { feeratePerKw, ...built };
      });
      logger.info({ txid, feeSat, pieces, replaces: holder?.txid }, 'split a coin for the fees of closed channels');
      return true;
    } catch (error) {
      // No fault here may keep the round's other transactions from being broadcast.
      if (!(error instanceof BudgetExceededError || error instanceof WalletError))
        logger.error({ err: error }, 'could not split a coin for the fees of closed channels');
      return false;
    }
  }
}

// These rules keep the wallet's coins for deadlines. Every job of the sweeper that the wallet pays for passes them.

/**
 * Throws `WalletError` `insufficient_funds` if a job's fee would take what HTLCs may need.
 *
 * Every job leaves what backs the channels that come before its own, so that a peer cannot spend the reserve of a large
 * HTLC by means of a small one. A job without a deadline leaves what the HTLCs of all other channels may need, also of
 * those that are still open. So does a CPFP transaction that pays more than its deadline is worth and than its channel
 * is backed for, or pays for a peer's obstacle.
 *
 * A confirmed commitment is of no use if nothing is left for its HTLC transactions. So the HTLCs of the job's own channel
 * keep what they need, or half of the wallet.
 */
export function checkKeptCoins(
  { reserve }: SweepWallet,
  job: Job,
  spending: Spending,
  feeSat: Sat,
  kept: KeptFunds,
): void {
  const { feeratePerKw } = spending;
  const { share, backedSat, largerSat, allSat, singlesSat } = kept;
  const canWait = job.deadline === undefined;
  const entitledSat = job.hasteBudgetSat + (share?.isBacked === true ? job.paddingBudgetSat : 0n);
  const mustYield = canWait || (job.parent && (feeSat > entitledSat || paysForObstacle(job, feeratePerKw)));
  const firstSat = maxOf(backedSat, feeSat > (share?.baseSat ?? 0n) ? largerSat : 0n);
  const othersSat = maxOf(firstSat, mustYield ? allSat : 0n);
  const ownSat = canWait ? (share?.neededSat ?? 0n) : followingSat(job, feeratePerKw);
  if (othersSat + ownSat === 0n) return;
  const availableSat = reserve.availableSat();
  const keptSat = othersSat + minOf(ownSat, availableSat / 2n);
  // The fee itself is not held against the reserve: UTXOs that are worth nothing at its feerate may well pay this one.
  if (keptSat <= reserve.afterSweepSat(spending, singlesSat)) return;
  const message = `the fee and the claims of the HTLCs in flight need ${feeSat + othersSat + ownSat} sat in confirmed coins, and the wallet has ${availableSat} sat: deposit more`;
  throw new WalletError('insufficient_funds', message, { neededSat: feeSat + keptSat, availableSat });
}

/**
 * Tells whether a job without a deadline must leave the wallet alone. It must while the free coins are less than what
 * urgent jobs have at stake: fees that it has offered are lost to them, since a replacement has to pay those too.
 */
function mustWait(wallet: SweepWallet, job: Job, { claims, parents, height }: Round): boolean {
  if (!job.isFunded || job.deadline !== undefined) return false;
  const stakes = [...claims].map(([key, { claim }]) => {
    const left = blocksLeft({ deadline: claim.deadline, height }) ?? Infinity;
    // A claim that is long overdue must not hold up the others for ever.
    if (Math.abs(left) > URGENT_BLOCKS) return 0n;
    return parents.get(key)?.valueAtStakeSat ?? (isFundedByWallet(claim) ? claim.amountSat : 0n);
  });
  const stakeSat = sumOf(stakes);
  return stakeSat > 0n && wallet.balance().confirmedSat < stakeSat;
}
