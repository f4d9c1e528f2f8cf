import { rehearse, type Database } from '../../common/storage/database.ts';
import type { BuiltSweep } from './sweep-builder.ts';
import { SweepStore } from './sweep-store.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import { coinsOf, type Sweep } from './sweep.ts';

/**
 * The number of blocks for which a transaction is remembered after its claims are gone. A reorg may bring them back.
 */
const ENDED_BLOCKS = 6;

/** The sweeper's transactions, in memory and on disk. The wallet's records are kept in step with them. */
export class SweepBook {
  readonly #database: Database;
  readonly #store: SweepStore;
  readonly #wallet: SweepWallet | undefined;
  readonly #sweeps = new Map<string, Sweep>();
  /** The active transaction that takes each output. */
  readonly #takers = new Map<string, Sweep>();

  constructor(database: Database, wallet: SweepWallet | undefined) {
    this.#database = database;
    this.#store = new SweepStore(database);
    this.#wallet = wallet;
    for (const sweep of this.#store.all()) this.#remember(sweep);
  }

  get isEmpty(): boolean {
    return this.#sweeps.size === 0;
  }

  /** Returns the transactions that still have a claim to take, oldest first. */
  active(): Sweep[] {
    return [...this.#sweeps.values()].filter(({ endedHeight }) => endedHeight === undefined);
  }

  /** The transaction of `CoinSupply` that waits for a block. It is the only one without claims. */
  get split(): Sweep | undefined {
    return this.active().find(({ claimed }) => claimed.length === 0);
  }

  /** Returns the active transaction that takes the output of this `outpointKey`. */
  takerOf(key: string): Sweep | undefined {
    return this.#takers.get(key);
  }

  /**
   * Builds and records a transaction and forgets the one that it replaces, all or nothing. Throws what `build` throws.
   */
  make(
    details: Omit<Sweep, 'txid' | 'transaction' | 'feeSat' | 'feeratePerKw' | 'endedHeight'>,
    replaced: Sweep | undefined,
    build: () => BuiltSweep & Pick<Sweep, 'feeratePerKw'>,
  ): Sweep {
    const sweep = this.#database.transaction(() => {
      if (replaced !== undefined) this.#erase(replaced);
      const { transaction, feeSat, feeratePerKw } = build();
      const txid = transaction.getId();
      const made: Sweep = { ...details, txid, transaction, feeSat, feeratePerKw, endedHeight: undefined };
      this.#wallet?.recordTransaction(made.transaction);
      this.#store.add(made);
      return made;
    });
    if (replaced !== undefined) this.#forget(replaced);
    this.#remember(sweep);
    return sweep;
  }

  /** Builds a transaction as `make` does, and records nothing. Throws what `build` throws. */
  rehearse(replaced: Sweep | undefined, build: () => BuiltSweep): BuiltSweep {
    return rehearse(this.#database, () => {
      if (replaced !== undefined) this.#erase(replaced);
      return build();
    });
  }

  /** Leaves a split to the wallet, which goes on broadcasting it. */
  release(sweep: Sweep): void {
    this.#database.transaction(() => this.#store.remove(sweep.txid));
    this.#forget(sweep);
  }

  /** Drops a transaction, so that its coins are free again. */
  drop(sweep: Sweep): void {
    this.#database.transaction(() => this.#erase(sweep));
    this.#forget(sweep);
  }

  /**
   * Updates the transactions to the claims that exist at `height`. `isWanted` tells whether the claim of an
   * `outpointKey` does.
   */
  settle(isWanted: (key: string, sweep: Sweep) => boolean, height: number): void {
    const sweeps = Array.from(this.#sweeps.values());
    for (const sweep of sweeps) {
      const wanted = sweep.claimed.filter(({ key }) => isWanted(key, sweep)).length;
      const isWhole = wanted === sweep.claimed.length;
      const { endedHeight } = sweep;
      if (sweep.claimed.length === 0) {
        // Once a block holds a split, the wallet sees it through a reorg.
        if (this.#wallet?.expects(sweep.txid) !== true) this.drop(sweep);
      } else if (endedHeight === undefined) {
        // If only some of its claims or coins are gone, another transaction has taken them, and this one can never be in
        // a block.
        if (wanted === 0) this.#setEnded(sweep, height);
        else if (!isWhole || this.#hasLostCoins(sweep)) this.drop(sweep);
      } else if (isWhole && !sweep.claimed.some(({ key }) => this.#takers.has(key))) {
        this.#setEnded(sweep, undefined);
      } else if (height >= endedHeight + ENDED_BLOCKS) {
        this.drop(sweep);
      } else if (!isWhole) {
        // A reorg may have removed its block together with the commitment. The channel then counts the money again.
        this.#wallet?.abandonUnlessSpent(sweep.txid);
      }
    }
  }

  /** A block has spent a coin otherwise, or the transaction that made the coin was replaced after a reorg. */
  #hasLostCoins(sweep: Sweep): boolean {
    const wallet = this.#wallet;
    if (wallet === undefined) return false;
    return (
      wallet.conflictHeight(sweep.txid) !== undefined || coinsOf(sweep).some((coin) => wallet.coinSat(coin) === 0n)
    );
  }

  #setEnded(sweep: Sweep, endedHeight: number | undefined): void {
    this.#database.transaction(() => {
      this.#store.setEnded(sweep.txid, endedHeight);
      if (endedHeight === undefined) this.#wallet?.recordTransaction(sweep.transaction);
      // A reorg may have removed its claims, instead of a block taking them. Then this transaction can never be in a
      // block.
      else this.#wallet?.abandonTransaction(sweep.txid);
    });
    this.#forget(sweep);
    this.#remember({ ...sweep, endedHeight });
  }

  #erase({ txid }: Sweep): void {
    this.#wallet?.abandonTransaction(txid);
    this.#store.remove(txid);
  }

  #remember(sweep: Sweep): void {
    this.#sweeps.set(sweep.txid, sweep);
    if (sweep.endedHeight === undefined) for (const { key } of sweep.claimed) this.#takers.set(key, sweep);
  }

  #forget(sweep: Sweep): void {
    this.#sweeps.delete(sweep.txid);
    for (const { key } of sweep.claimed) if (this.#takers.get(key)?.txid === sweep.txid) this.#takers.delete(key);
  }
}
