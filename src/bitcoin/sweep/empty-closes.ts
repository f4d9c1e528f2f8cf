import { BLOCKS_A_DAY, maxOf, sumOf, type Sat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import { without } from '../wallet/utxo-set.ts';
import { BudgetExceededError } from './errors.ts';
import type { Job } from './job.ts';
import { keptFunds } from './kept-funds.ts';
import type { SweepBook } from './sweep-book.ts';
import type { BuiltSweep } from './sweep-builder.ts';
import { confirmedUtxos, type SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, outpointKey } from './sweep.ts';

/** The daily limit on the total subsidy for all channels: see `EmptyCloses`. */
const DAILY_SUBSIDY_SAT = 5_000n;

interface Subsidy {
  readonly anchor: string;
  readonly amount_sat: Sat;
  readonly height: number;
}

/**
 * Limits the cost of closing zero-fee channels in which our balance is too small to pay for the commitment. The wallet
 * subsidises such a close, since a peer with data loss has no other way to recover its funds. But anybody can open such
 * channels and fail them, so the subsidy has a daily limit and uses only UTXOs that the wallet can spare.
 *
 * Each row of the table `subsidies` is written atomically with the sweep that it subsidises.
 */
export class EmptyCloses {
  readonly #database: Database;
  readonly #book: SweepBook;
  readonly #wallet: SweepWallet;

  constructor(database: Database, book: SweepBook, wallet: SweepWallet) {
    this.#database = database;
    this.#book = book;
    this.#wallet = wallet;
  }

  /**
   * Must be called before each round. A subsidy counts towards the daily limit while the subsidised transaction is in
   * the mempool, and for one day afterwards.
   */
  advanceTo(height: number): void {
    for (const { anchor, height: lastHeight } of this.#all()) {
      if (lastHeight < height && this.#isWaiting(anchor))
        this.#database.run('UPDATE subsidies SET height = ? WHERE anchor = ?', height, anchor);
      else if (lastHeight + BLOCKS_A_DAY <= height)
        this.#database.run('DELETE FROM subsidies WHERE anchor = ?', anchor);
    }
  }

  /**
   * Records the subsidy that a job's transaction uses. The transaction's UTXOs must not be marked as spent yet. Throws
   * `BudgetExceededError` if the subsidy exceeds the daily limit, or if the wallet cannot spare the UTXOs.
   */
  charge(job: Job, { transaction, feeSat }: BuiltSweep, height: number): void {
    const [first] = job.claims;
    if (job.maxSubsidySat === undefined || first === undefined) return;
    const ownBudgetSat = job.budgetSat - job.maxSubsidySat;
    const amountSat = maxOf(feeSat - ownBudgetSat, 0n);
    // If the channel's HTLCs justify the whole fee, the job may use UTXOs like the job of any other channel.
    if (amountSat === 0n && job.deadline !== undefined) return;
    const anchor = outpointKey(first.claim.outpoint);
    const others = this.#all().filter((each) => each.anchor !== anchor);
    const fits =
      amountSat + sumOf(others.map((each) => each.amount_sat)) <= DAILY_SUBSIDY_SAT &&
      !others.some((each) => this.#isWaiting(each.anchor)) &&
      this.#canSpare(walletInputsOf({ transaction, claimed: job.claims }));
    if (!fits) throw new BudgetExceededError(feeSat, ownBudgetSat);
    this.#database.run('INSERT OR REPLACE INTO subsidies VALUES (?, ?, ?)', anchor, amountSat, height);
  }

  /** Returns true if the remaining confirmed UTXOs cover the fee reserve and are at least half of the wallet. */
  #canSpare(utxos: ReturnType<typeof walletInputsOf>): boolean {
    const wallet = this.#wallet;
    const left = without(confirmedUtxos(wallet), utxos);
    const takenSat = sumOf(utxos.map((utxo) => wallet.utxoSat(utxo)));
    const leftSat = wallet.reserve.worthSat(left, keptFunds(wallet.reserve.enforcement()).singlesSat);
    return leftSat >= maxOf(wallet.reserve.neededSat(), takenSat);
  }

  #isWaiting(anchor: string): boolean {
    const sweep = this.#book.takerOf(anchor);
    return sweep !== undefined && !this.#book.isSuspended(sweep);
  }

  #all(): Subsidy[] {
    return this.#database.all<Subsidy>('SELECT * FROM subsidies ORDER BY anchor');
  }
}
