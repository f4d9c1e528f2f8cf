import type { Sat } from '../../../protocols/units.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { dryRun, type Database } from '../../common/storage/database.ts';
import { WalletError } from '../wallet/errors.ts';
import type { Outpoint } from '../wallet/records.ts';
import { without } from '../wallet/utxo-set.ts';
import { BudgetExceededError } from './errors.ts';
import type { BuiltSweep } from './sweep-builder.ts';
import { SweepStore } from './sweep-store.ts';
import { confirmedUtxos, type SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, type Sweep } from './sweep.ts';

/**
 * We keep a sweep for this many blocks after its claims are resolved, in case a reorg makes the outputs claimable
 * again.
 */
const ENDED_BLOCKS = 6;

/** Stores the sweeper's transactions in memory and on disk, and updates the wallet's records to match. */
export class SweepBook {
  /** Rises whenever a sweep takes or frees wallet UTXOs. */
  version = 0;
  readonly #database: Database;
  readonly #store: SweepStore;
  readonly #wallet: SweepWallet | undefined;
  readonly #sweeps = new Map<string, Sweep>();
  /** Maps the `outpointKey` of each claimed output to the active sweep that spends the output. */
  readonly #takers = new Map<string, Sweep>();
  /** Like `#takers`, but has the txids of all sweeps of an output, also of those that have ended. */
  readonly #txidsByClaim = new Map<string, Set<string>>();
  /**
   * The txids of the suspended sweeps. A sweep is suspended when it is not in the mempool and we have freed its wallet
   * UTXOs for other transactions. `active()` still returns suspended sweeps.
   */
  readonly #suspended = new Set<string>();
  /**
   * Caches the amounts of each sweep's wallet inputs. Every time we build a sweep, `heldSat` reads them for all other
   * sweeps.
   */
  readonly #utxos = new WeakMap<Sweep, readonly { readonly amountSat: Sat }[]>();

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
   * The unconfirmed split, if any. A split is a transaction that divides one wallet UTXO into several: see
   * `UtxoSupply`. Splits are the only sweeps without claims.
   */
  get split(): Sweep | undefined {
    return this.active().find(({ claimed }) => claimed.length === 0);
  }

  /**
   * Returns how much the wallet UTXOs of each channel's sweeps can pay in fees, keyed by channel index. Suspended
   * sweeps and the sweep `replaced` are not counted.
   */
  heldSat(replaced?: Sweep): Map<number, Sat> {
    const held = new Map<number, Sat>();
    for (const sweep of this.active()) {
      const [index, sat] = [sweep.claimed[0]?.channelIndex, this.#utxosSat(sweep)];
      if (index === undefined || sat === 0n || sweep.txid === replaced?.txid || this.isSuspended(sweep)) continue;
      held.set(index, (held.get(index) ?? 0n) + sat);
    }
    return held;
  }

  /**
   * Returns the wallet UTXOs of earlier attempts whose claims are unresolved. A mempool that has refused the RBF attempt
   * still has the earlier one, and a withdrawal that spends such a UTXO would evict it.
   */
  replacedInputs(): Outpoint[] {
    return this.#takers.size === 0 ? [] : this.#store.replacedInputs().filter(({ claim }) => this.#takers.has(claim));
  }

  /** Returns the active sweep that spends an output. `key` is the output's `outpointKey`. */
  takerOf(key: string): Sweep | undefined {
    return this.#takers.get(key);
  }

  /** Like `takerOf`, but also finds a sweep that ended in the last `ENDED_BLOCKS` blocks. */
  hasSweepOf(key: string): boolean {
    return this.#txidsByClaim.has(key);
  }

  /** Builds a sweep, records it and removes `replaced`, all atomically. Errors from `build` propagate. */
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
      const [claim] = replaced?.claimed ?? [];
      if (replaced && claim)
        this.#store.addReplacedInputs(claim.key, without(walletInputsOf(replaced), walletInputsOf(made)));
      return made;
    });
    if (replaced !== undefined) this.#forget(replaced);
    this.#remember(sweep);
    return sweep;
  }

  /** Builds a sweep as `make` does, but records nothing. Errors from `build` propagate. */
  dryRun(replaced: Sweep | undefined, build: () => BuiltSweep): BuiltSweep {
    return dryRun(this.#database, () => {
      if (replaced !== undefined) this.#erase(replaced);
      return build();
    });
  }

  /**
   * Stops tracking a transaction that splits a UTXO. The wallet keeps the transaction and goes on rebroadcasting it.
   */
  release(sweep: Sweep): void {
    this.#database.transaction(() => this.#store.remove(sweep.txid));
    this.#forget(sweep);
  }

  isSuspended({ txid }: Sweep): boolean {
    return this.#suspended.has(txid);
  }

  /**
   * Frees the wallet UTXOs of a sweep that is not in the mempool. We keep our record of the sweep, so that the next
   * attempt can start from the same fee. A transaction that only splits a UTXO is dropped entirely, since we can build
   * it again later.
   */
  suspend(sweep: Sweep): void {
    if (this.#wallet?.isBuiltOn(sweep.txid) !== false) return;
    if (sweep.claimed.length === 0) return this.drop(sweep);
    this.#wallet.abandonTransaction(sweep.txid);
    this.#suspended.add(sweep.txid);
    this.version++;
  }

  /**
   * Resumes a suspended sweep by taking back the wallet UTXOs that the sweep had released. If a UTXO is no longer free,
   * or if `check` throws a wallet or budget error, this method drops the sweep and returns false.
   */
  resume(sweep: Sweep, check: () => void): boolean {
    const free = this.#wallet && confirmedUtxos(this.#wallet);
    try {
      if (without(walletInputsOf(sweep), free ?? []).length === 0) {
        this.#database.transaction(() => {
          check();
          this.#wallet?.recordTransaction(sweep.transaction);
        });
        this.version++;
        return this.#suspended.delete(sweep.txid);
      }
    } catch (error) {
      if (!(error instanceof WalletError || error instanceof BudgetExceededError)) throw error;
    }
    this.drop(sweep);
    return false;
  }

  /** Discards a sweep, and frees its wallet UTXOs for other transactions. */
  drop(sweep: Sweep): void {
    this.#database.transaction(() => this.#erase(sweep));
    this.#forget(sweep);
  }

  /**
   * Reconciles the sweeps with the claims that exist at `height`. `isWanted` returns true if the claim with the given
   * `outpointKey` still exists.
   */
  *settle(isWanted: (key: string, sweep: Sweep) => boolean, height: number): Steps {
    const sweeps = Array.from(this.#sweeps.values());
    for (const { claim } of this.#store.replacedInputs())
      if (!this.#takers.has(claim)) yield this.#database.transaction(() => this.#store.removeReplacedInputs(claim));
    for (const sweep of sweeps) {
      const wanted = sweep.claimed.filter(({ key }) => isWanted(key, sweep)).length;
      const isWhole = wanted === sweep.claimed.length;
      const { endedHeight } = sweep;
      if (sweep.claimed.length === 0) {
        // A sweep without claims is a split, which divides one wallet UTXO into several. Stop tracking the split once
        // it is no longer pending. If a reorg later undoes a confirmed split, the wallet rebroadcasts the split by
        // itself.
        if (this.#wallet?.expects(sweep.txid) !== true) this.drop(sweep);
      } else if (endedHeight === undefined) {
        // If all of the sweep's claims are resolved, the sweep has ended. If only some are resolved, another
        // transaction has double-spent some of the sweep's inputs. In that case the sweep can never confirm, so we drop
        // it.
        if (wanted === 0) this.#setEnded(sweep, height);
        else if (!isWhole || this.#hasLostUtxos(sweep)) this.drop(sweep);
      } else if (isWhole && !sweep.claimed.some(({ key }) => this.#takers.has(key))) {
        this.#setEnded(sweep, undefined);
      } else if (height >= endedHeight + ENDED_BLOCKS) {
        this.drop(sweep);
      } else if (!isWhole) {
        // If the sweep is unconfirmed, remove it from the wallet. A reorg may have undone both the sweep and its parent
        // commitment. The funds then count as channel balance again, and must not also count as wallet balance.
        this.#wallet?.abandonUnlessSpent(sweep.txid);
      }
      yield;
    }
  }

  /**
   * Returns true if one of the sweep's wallet inputs can no longer be spent. Either a double spend has confirmed, or
   * the transaction that created the UTXO was replaced after a reorg.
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
    const wallet = this.#wallet;
    if (wallet === undefined) return 0n;
    const utxos = this.#utxos.get(sweep) ?? walletInputsOf(sweep).map((utxo) => ({ amountSat: wallet.utxoSat(utxo) }));
    this.#utxos.set(sweep, utxos);
    // Small UTXOs count for little while they are free, and must not back more once a sweep holds them.
    return utxos.length > 1 ? wallet.reserve.worthSat(utxos) : (utxos[0]?.amountSat ?? 0n);
  }

  #lacksUtxos(sweep: Sweep): boolean {
    return sweep.claimed.length > 0 && walletInputsOf(sweep).length > 0 && this.#wallet?.expects(sweep.txid) !== true;
  }

  #setEnded(sweep: Sweep, endedHeight: number | undefined): void {
    // A reorg can make a finished sweep active again. By then the wallet may have freed the sweep's UTXOs, and other
    // transactions may have spent them. We therefore mark such a sweep as suspended, which means that it holds no
    // UTXOs. `resume` later takes the UTXOs back if they are still free.
    const isSuspended = endedHeight === undefined && this.#lacksUtxos(sweep);
    this.#database.transaction(() => {
      this.#store.setEnded(sweep.txid, endedHeight);
      if (isSuspended) return;
      if (endedHeight === undefined) this.#wallet?.recordTransaction(sweep.transaction);
      // The sweep has ended, but it may not have confirmed: a reorg may have removed the outputs that it spends. Such a
      // sweep can never confirm, so we remove it from the wallet. This call does nothing if the sweep is confirmed.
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
    this.version++;
    this.#sweeps.set(sweep.txid, sweep);
    for (const { key } of sweep.claimed) {
      this.#txidsByClaim.set(key, (this.#txidsByClaim.get(key) ?? new Set<string>()).add(sweep.txid));
      if (sweep.endedHeight === undefined) this.#takers.set(key, sweep);
    }
  }

  #forget(sweep: Sweep): void {
    this.version++;
    this.#sweeps.delete(sweep.txid);
    this.#suspended.delete(sweep.txid);
    for (const { key } of sweep.claimed) {
      const txids = this.#txidsByClaim.get(key);
      if (txids?.delete(sweep.txid) === true && txids.size === 0) this.#txidsByClaim.delete(key);
      if (this.#takers.get(key)?.txid === sweep.txid) this.#takers.delete(key);
    }
  }
}
