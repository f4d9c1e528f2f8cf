import { BLOCKS_A_DAY, maxOf, sumOf, type Sat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import { without } from '../wallet/coins.ts';
import { BudgetExceededError } from './errors.ts';
import type { Job } from './job.ts';
import { keptFunds } from './kept-funds.ts';
import type { SweepBook } from './sweep-book.ts';
import type { BuiltSweep } from './sweep-builder.ts';
import { confirmedUtxos, type SweepWallet } from './sweep-wallet.ts';
import { coinsOf, outpointKey } from './sweep.ts';

/** All empty channels together get at most this subsidy within a day. */
const DAILY_SUBSIDY_SAT = 5_000n;

interface Subsidy {
  readonly anchor: string;
  readonly amount_sat: Sat;
  readonly height: number;
}

/**
 * Limits what zero-fee channels cost in which we have nothing, or too little to pay for the commitment. The wallet
 * subsidises such a close, since a peer that has lost its data has no other way to its money. But anybody can open such
 * channels and fail them, so the subsidy has a daily limit, and takes only UTXOs that the wallet can spare.
 *
 * The rows of the table `subsidies` are written together with the transactions that they stand for.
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

  /** Must be called before each round. A subsidy counts until a day after its transaction has left the mempool. */
  advanceTo(height: number): void {
    for (const { anchor, height: lastHeight } of this.#all()) {
      if (lastHeight < height && this.#isWaiting(anchor))
        this.#database.run('UPDATE subsidies SET height = ? WHERE anchor = ?', height, anchor);
      else if (lastHeight + BLOCKS_A_DAY <= height)
        this.#database.run('DELETE FROM subsidies WHERE anchor = ?', anchor);
    }
  }

  /**
   * Records the subsidy in a job's transaction, whose UTXOs must still be free. Throws `BudgetExceededError` if the
   * limit or the wallet has no room for it.
   */
  charge(job: Job, { transaction, feeSat }: BuiltSweep, height: number): void {
    const [first] = job.claims;
    if (job.maxSubsidySat === undefined || first === undefined) return;
    const ownBudgetSat = job.budgetSat - job.maxSubsidySat;
    const amountSat = maxOf(feeSat - ownBudgetSat, 0n);
    // HTLCs that pay for their own deadline have the same right to UTXOs as those of any channel.
    if (amountSat === 0n && job.deadline !== undefined) return;
    const anchor = outpointKey(first.claim.outpoint);
    const others = this.#all().filter((each) => each.anchor !== anchor);
    const fits =
      amountSat + sumOf(others.map((each) => each.amount_sat)) <= DAILY_SUBSIDY_SAT &&
      !others.some((each) => this.#isWaiting(each.anchor)) &&
      this.#canSpare(coinsOf({ transaction, claimed: job.claims }));
    if (!fits) throw new BudgetExceededError(feeSat, ownBudgetSat);
    this.#database.run('INSERT OR REPLACE INTO subsidies VALUES (?, ?, ?)', anchor, amountSat, height);
  }

  /** Tells whether the other confirmed UTXOs make up the fee reserve, and at least half of the wallet. */
  #canSpare(utxos: ReturnType<typeof coinsOf>): boolean {
    const wallet = this.#wallet;
    const left = without(confirmedUtxos(wallet), utxos);
    const takenSat = sumOf(utxos.map((utxo) => wallet.coinSat(utxo)));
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
