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

/**
 * The daily limit on force close subsidies, across all channels. A subsidy is the part of the fee that the wallet pays
 * when our channel balance is too small to cover the whole fee (see `EmptyCloses`).
 */
const DAILY_SUBSIDY_SAT = 5_000n;

interface Subsidy {
  readonly anchor: string;
  readonly amount_sat: Sat;
  readonly height: number;
}

/**
 * Limits what we spend on force closing zero-fee channels in which we have little or no balance.
 *
 * If our channel balance is too small to cover the fee for the commitment, the wallet pays the difference. We call this
 * difference a subsidy. We pay it for the peer's sake: after data loss, the peer has no other way to recover its funds.
 * However, anybody could drain our wallet by opening such channels and failing them. Subsidies therefore have a daily
 * limit, and use only UTXOs that the wallet can spare.
 *
 * Each row of the `subsidies` table is written in the same database transaction as the subsidized sweep.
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
   * Expires old subsidies. A subsidy is the part of a force close's fee that the wallet pays because our channel
   * balance is too small. Each subsidy counts towards the daily limit while the subsidized transaction is in the
   * mempool, and for one day afterwards. Must be called before each run of the sweeper.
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
   * Records the subsidy for a sweep transaction. The subsidy is the part of the fee that exceeds the sweep job's normal
   * budget, and is paid by the wallet. Call this before marking the transaction's UTXOs as spent. Throws
   * `BudgetExceededError` in any of these cases:
   * - The subsidy would exceed the daily limit.
   * - Another subsidized transaction is still in the mempool.
   * - The wallet cannot spare the UTXOs.
   */
  charge(job: Job, { transaction, feeSat }: BuiltSweep, height: number): void {
    const [first] = job.claims;
    if (job.maxSubsidySat === undefined || first === undefined) return;
    const ownBudgetSat = job.budgetSat - job.maxSubsidySat;
    const amountSat = maxOf(feeSat - ownBudgetSat, 0n);
    // If the HTLCs at stake are worth enough to justify the whole fee, this is an ordinary close, and the restrictions
    // below do not apply.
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

  /**
   * Returns true if the wallet can spare `utxos`. The wallet's remaining confirmed UTXOs must cover the fee reserve,
   * and must also be worth at least as much as `utxos`.
   */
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
