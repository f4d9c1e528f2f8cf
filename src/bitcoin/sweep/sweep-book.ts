import { sumOf, type Sat } from '../../../protocols/units.ts';
import { rehearse, type Database } from '../../common/storage/database.ts';
import { without } from '../wallet/coins.ts';
import { WalletError } from '../wallet/errors.ts';
import { BudgetExceededError } from './errors.ts';
import type { BuiltSweep } from './sweep-builder.ts';
import { SweepStore } from './sweep-store.ts';
import { confirmedUtxos, type SweepWallet } from './sweep-wallet.ts';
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
  /** The txids of the active transactions that the wallet does not count on, so that their UTXOs are free. */
  readonly #suspended = new Set<string>();
  /** Each new transaction asks for the value of the UTXOs in all others. */
  readonly #valuesSat = new WeakMap<Sweep, Sat>();

  constructor(database: Database, wallet: SweepWallet | undefined) {
    this.#database = database;
    this.#store = new SweepStore(database);
    this.#wallet = wallet;
    for (const sweep of this.#store.all()) this.#remember(sweep);
    for (const sweep of this.active()) if (this.#lacksUtxos(sweep)) this.#suspended.add(sweep.txid);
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

  /** Returns the value of the wallet's UTXOs that each channel's transactions hold, without one that is being replaced. */
  heldSat(replaced?: Sweep): Map<number, Sat> {
    const held = new Map<number, Sat>();
    for (const sweep of this.active()) {
      const [index, sat] = [sweep.claimed[0]?.channelIndex, this.#utxosSat(sweep)];
      if (index === undefined || sat === 0n || sweep.txid === replaced?.txid || this.isSuspended(sweep)) continue;
      held.set(index, (held.get(index) ?? 0n) + sat);
    }
    return held;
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

  isSuspended({ txid }: Sweep): boolean {
    return this.#suspended.has(txid);
  }

  /**
   * Frees the UTXOs of a transaction that no mempool has. It stays in the book, so that the next round goes on from its
   * fee. A split is dropped instead, since a round that still needs one makes it anew.
   */
  suspend(sweep: Sweep): void {
    if (this.#wallet?.isBuiltOn(sweep.txid) !== false) return;
    if (sweep.claimed.length === 0) return this.drop(sweep);
    this.#wallet.abandonTransaction(sweep.txid);
    this.#suspended.add(sweep.txid);
  }

  /**
   * Gives a suspended transaction its UTXOs back. If one is taken, or `check` throws that the transaction may not have
   * them, it drops the transaction and returns false.
   */
  resume(sweep: Sweep, check: () => void): boolean {
    const free = this.#wallet && confirmedUtxos(this.#wallet);
    try {
      if (without(coinsOf(sweep), free ?? []).length === 0) {
        this.#database.transaction(() => {
          check();
          this.#wallet?.recordTransaction(sweep.transaction);
        });
        return this.#suspended.delete(sweep.txid);
      }
    } catch (error) {
      if (!(error instanceof WalletError || error instanceof BudgetExceededError)) throw error;
    }
    this.drop(sweep);
    return false;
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

  #utxosSat(sweep: Sweep): Sat {
    const sat = this.#valuesSat.get(sweep) ?? sumOf(coinsOf(sweep).map((utxo) => this.#wallet?.coinSat(utxo) ?? 0n));
    this.#valuesSat.set(sweep, sat);
    return sat;
  }

  #lacksUtxos(sweep: Sweep): boolean {
    return sweep.claimed.length > 0 && coinsOf(sweep).length > 0 && this.#wallet?.expects(sweep.txid) !== true;
  }

  #setEnded(sweep: Sweep, endedHeight: number | undefined): void {
    // The UTXOs of a transaction that comes back were free meanwhile, and may be spent.
    const isSuspended = endedHeight === undefined && this.#lacksUtxos(sweep);
    this.#database.transaction(() => {
      this.#store.setEnded(sweep.txid, endedHeight);
      if (isSuspended) return;
      if (endedHeight === undefined) this.#wallet?.recordTransaction(sweep.transaction);
      // A reorg may have removed its claims, instead of a block taking them. Then this transaction can never be in a
      // block.
      else this.#wallet?.abandonTransaction(sweep.txid);
    });
    this.#forget(sweep);
    this.#remember({ ...sweep, endedHeight });
    if (isSuspended) this.#suspended.add(sweep.txid);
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
    this.#suspended.delete(sweep.txid);
    for (const { key } of sweep.claimed) if (this.#takers.get(key)?.txid === sweep.txid) this.#takers.delete(key);
  }
}
