import { sumOf, type Sat } from '../../../protocols/units.ts';
import { dryRun, type Database } from '../../common/storage/database.ts';
import { WalletError } from '../wallet/errors.ts';
import { without } from '../wallet/utxo-set.ts';
import { BudgetExceededError } from './errors.ts';
import type { BuiltSweep } from './sweep-builder.ts';
import { SweepStore } from './sweep-store.ts';
import { confirmedUtxos, type SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, type Sweep } from './sweep.ts';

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
  /** The active transaction that spends each output. */
  readonly #takers = new Map<string, Sweep>();
  /** The txids of the suspended sweeps. They are still active here, but the wallet treats their UTXOs as unspent. */
  readonly #suspended = new Set<string>();
  /** Caches the value of each sweep's wallet UTXOs, since building a sweep needs this value for all other sweeps. */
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

  /** Returns the sweeps that still have an unresolved claim, oldest first. */
  active(): Sweep[] {
    return [...this.#sweeps.values()].filter(({ endedHeight }) => endedHeight === undefined);
  }

  /**
   * The unconfirmed split, if any. A split divides one wallet UTXO into several: see `UtxoSupply`. It is the only sweep
   * without claims.
   */
  get split(): Sweep | undefined {
    return this.active().find(({ claimed }) => claimed.length === 0);
  }

  /** Returns the value of the wallet UTXOs that each channel's sweeps spend, excluding the sweep `replaced`. */
  heldSat(replaced?: Sweep): Map<number, Sat> {
    const held = new Map<number, Sat>();
    for (const sweep of this.active()) {
      const [index, sat] = [sweep.claimed[0]?.channelIndex, this.#utxosSat(sweep)];
      if (index === undefined || sat === 0n || sweep.txid === replaced?.txid || this.isSuspended(sweep)) continue;
      held.set(index, (held.get(index) ?? 0n) + sat);
    }
    return held;
  }

  /** Returns the active transaction that spends the output of this `outpointKey`. */
  takerOf(key: string): Sweep | undefined {
    return this.#takers.get(key);
  }

  /** Atomically builds and records a sweep, and removes the sweep that it replaces. Errors from `build` propagate. */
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

  /** A dry run of `make`, which builds the transaction but records nothing. Errors from `build` propagate. */
  dryRun(replaced: Sweep | undefined, build: () => BuiltSweep): BuiltSweep {
    return dryRun(this.#database, () => {
      if (replaced !== undefined) this.#erase(replaced);
      return build();
    });
  }

  /** Hands a split over to the wallet, which keeps rebroadcasting it. */
  release(sweep: Sweep): void {
    this.#database.transaction(() => this.#store.remove(sweep.txid));
    this.#forget(sweep);
  }

  isSuspended({ txid }: Sweep): boolean {
    return this.#suspended.has(txid);
  }

  /**
   * Frees the UTXOs of a sweep that is not in the mempool. The sweep stays recorded, so that the next round continues
   * from its fee. A split is dropped instead, since a later round can create a new split.
   */
  suspend(sweep: Sweep): void {
    if (this.#wallet?.isBuiltOn(sweep.txid) !== false) return;
    if (sweep.claimed.length === 0) return this.drop(sweep);
    this.#wallet.abandonTransaction(sweep.txid);
    this.#suspended.add(sweep.txid);
  }

  /**
   * Locks the UTXOs of a suspended sweep again. If a UTXO is no longer free, or if `check` throws a wallet or budget
   * error, drops the sweep and returns false.
   */
  resume(sweep: Sweep, check: () => void): boolean {
    const free = this.#wallet && confirmedUtxos(this.#wallet);
    try {
      if (without(walletInputsOf(sweep), free ?? []).length === 0) {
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

  /** Drops a transaction, so that its UTXOs are free again. */
  drop(sweep: Sweep): void {
    this.#database.transaction(() => this.#erase(sweep));
    this.#forget(sweep);
  }

  /**
   * Reconciles the sweeps with the claims that exist at `height`. `isWanted` returns true if the claim with the given
   * `outpointKey` still exists.
   */
  settle(isWanted: (key: string, sweep: Sweep) => boolean, height: number): void {
    const sweeps = Array.from(this.#sweeps.values());
    for (const sweep of sweeps) {
      const wanted = sweep.claimed.filter(({ key }) => isWanted(key, sweep)).length;
      const isWhole = wanted === sweep.claimed.length;
      const { endedHeight } = sweep;
      if (sweep.claimed.length === 0) {
        // Once a split is confirmed, the wallet is responsible for rebroadcasting it after a reorg.
        if (this.#wallet?.expects(sweep.txid) !== true) this.drop(sweep);
      } else if (endedHeight === undefined) {
        // If only some of the sweep's inputs are gone, another transaction has spent them, so the sweep can never
        // confirm.
        if (wanted === 0) this.#setEnded(sweep, height);
        else if (!isWhole || this.#hasLostUtxos(sweep)) this.drop(sweep);
      } else if (isWhole && !sweep.claimed.some(({ key }) => this.#takers.has(key))) {
        this.#setEnded(sweep, undefined);
      } else if (height >= endedHeight + ENDED_BLOCKS) {
        this.drop(sweep);
      } else if (!isWhole) {
        // A reorg may have unconfirmed both the sweep and its commitment. The funds then count towards the channel
        // again, so the wallet must not count them too.
        this.#wallet?.abandonUnlessSpent(sweep.txid);
      }
    }
  }

  /**
   * Returns true if a wallet input was double-spent in a block, or if the input's parent was replaced after a reorg.
   */
  #hasLostUtxos(sweep: Sweep): boolean {
    const wallet = this.#wallet;
    if (wallet === undefined) return false;
    return (
      wallet.conflictHeight(sweep.txid) !== undefined ||
      walletInputsOf(sweep).some((utxo) => wallet.utxoSat(utxo) === 0n)
    );
  }

  #utxosSat(sweep: Sweep): Sat {
    const sat =
      this.#valuesSat.get(sweep) ?? sumOf(walletInputsOf(sweep).map((utxo) => this.#wallet?.utxoSat(utxo) ?? 0n));
    this.#valuesSat.set(sweep, sat);
    return sat;
  }

  #lacksUtxos(sweep: Sweep): boolean {
    return sweep.claimed.length > 0 && walletInputsOf(sweep).length > 0 && this.#wallet?.expects(sweep.txid) !== true;
  }

  #setEnded(sweep: Sweep, endedHeight: number | undefined): void {
    // The UTXOs of a reactivated sweep were free in the meantime, so another transaction may have spent them.
    const isSuspended = endedHeight === undefined && this.#lacksUtxos(sweep);
    this.#database.transaction(() => {
      this.#store.setEnded(sweep.txid, endedHeight);
      if (isSuspended) return;
      if (endedHeight === undefined) this.#wallet?.recordTransaction(sweep.transaction);
      // The claims may have vanished in a reorg instead of being spent. In that case this sweep can never confirm.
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
