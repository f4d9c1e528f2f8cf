import { compare } from 'uint8arrays';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import type { MempoolKind } from '../../cluster/choices.ts';
import { type Coin, type CoinView, coinAt } from '../consensus/coins.ts';
import { type ChainTransaction, outpointKey } from '../consensus/transaction.ts';
import { feerateSatPerKvb } from './feerate.ts';

/** Describes a transaction in the mempool. */
export interface MempoolEntry {
  readonly transaction: ChainTransaction;
  readonly feeSat: Sat;
  /** The virtual size by weight or by signature checks, whichever is larger. */
  readonly vsize: number;
  /** The same size in weight units, which is not rounded. */
  readonly weight: number;
  readonly sigopsCost: number;
  /** The time when the transaction came, in seconds since 1970. */
  readonly timeS: number;
  /** The chain's height when the transaction came. */
  readonly height: number;
}

/** Holds sums over a set of entries. */
export interface PackageTotals {
  readonly count: number;
  readonly vsize: number;
  readonly feeSat: Sat;
}

/**
 * Holds the unconfirmed transactions and knows which of them depend on each other. Each output is spent by at most one
 * of them. `MempoolAcceptance` decides which transactions may enter.
 */
export class Mempool {
  readonly kind: MempoolKind;
  readonly #entries = new Map<string, MempoolEntry>();
  readonly #spenders = new Map<string, MempoolEntry>();
  #bytes = 0;
  #sequence = 1;

  constructor(kind: MempoolKind = 'ancestor') {
    this.kind = kind;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The serialized size of all transactions, which the mempool's limit applies to. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Increases by one with each transaction that enters or leaves. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Returns all entries, in the order in which they came. */
  entries(): IterableIterator<MempoolEntry> {
    return this.#entries.values();
  }

  get(txid: DisplayTxid): MempoolEntry | undefined {
    return this.#entries.get(txid);
  }

  /** Returns the transaction that spends an output, if the mempool has one. */
  spender(key: string): MempoolEntry | undefined {
    return this.#spenders.get(key);
  }

  add(entry: MempoolEntry): void {
    this.#entries.set(entry.transaction.txid, entry);
    for (const key of entry.transaction.spends) this.#spenders.set(key, entry);
    this.#bytes += entry.transaction.raw.length;
    this.#sequence++;
  }

  /** Removes one transaction and keeps its descendants. Use this for a transaction that was mined. */
  remove(entry: MempoolEntry): void {
    if (!this.#entries.delete(entry.transaction.txid)) return;
    for (const key of entry.transaction.spends) this.#spenders.delete(key);
    this.#bytes -= entry.transaction.raw.length;
    this.#sequence++;
  }

  /** Removes transactions with all their descendants, and returns the removed ones. */
  removeWithDescendants(entries: Iterable<MempoolEntry>): MempoolEntry[] {
    const gone = new Set<MempoolEntry>();
    for (const entry of entries) for (const descendant of this.descendants(entry)) gone.add(descendant);
    for (const entry of gone) this.remove(entry);
    return [...gone];
  }

  /** Returns the entries whose outputs `transaction` spends. */
  parents(transaction: ChainTransaction): Set<MempoolEntry> {
    const parents = new Set<MempoolEntry>();
    for (const key of transaction.spends) {
      const parent = this.#entries.get(key.slice(0, key.indexOf(':')));
      if (parent !== undefined) parents.add(parent);
    }
    return parents;
  }

  /** Returns the entries that spend outputs of `transaction`. */
  children({ txid, transaction }: ChainTransaction): Set<MempoolEntry> {
    const children = new Set<MempoolEntry>();
    for (const index of transaction.outs.keys()) {
      const child = this.#spenders.get(outpointKey(txid, index));
      if (child !== undefined) children.add(child);
    }
    return children;
  }

  /** Returns all entries that `transaction` depends on, without itself. */
  ancestors(transaction: ChainTransaction): Set<MempoolEntry> {
    return closure(this.parents(transaction), (entry) => this.parents(entry.transaction));
  }

  /** Returns an entry and all entries that depend on it. */
  descendants(entry: MempoolEntry): Set<MempoolEntry> {
    return closure([entry], (each) => this.children(each.transaction));
  }

  /** Returns all members of the clusters of these entries. */
  connected(entries: Iterable<MempoolEntry>): MempoolEntry[] {
    return [...closure(entries, ({ transaction }) => [...this.parents(transaction), ...this.children(transaction)])];
  }

  /**
   * Returns the coins of `chain` together with the outputs of this mempool, which count as created at `nextHeight`.
   * Coins that the mempool spends are included, so that a second spend is found as a conflict.
   */
  coins(chain: CoinView, nextHeight: number): CoinView {
    return {
      get: (key): Coin | undefined => {
        const separator = key.indexOf(':');
        const entry = this.#entries.get(key.slice(0, separator));
        if (entry === undefined) return chain.get(key);
        return coinAt(entry.transaction, Number(key.slice(separator + 1)), nextHeight);
      },
    };
  }
}

/** Returns the count, size and fees of a set of entries. */
export function totals(entries: Iterable<MempoolEntry>): PackageTotals {
  let count = 0;
  let vsize = 0;
  let feeSat = 0n;
  for (const entry of entries) {
    count++;
    vsize += entry.vsize;
    feeSat += entry.feeSat;
  }
  return { count, vsize, feeSat };
}

/** Sorts entries by the bytes of their txids. bitcoind keeps and names them in this order. */
export function inHashOrder(entries: Iterable<MempoolEntry>): MempoolEntry[] {
  const keyed = [...entries].map((entry) => ({ entry, hash: entry.transaction.transaction.getHash() }));
  return keyed.sort((a, b) => compare(a.hash, b.hash)).map(({ entry }) => entry);
}

/** Returns an entry's own feerate in satoshi per 1,000 vbytes. */
export function entryFeerate({ feeSat, vsize }: MempoolEntry): bigint {
  return feerateSatPerKvb(feeSat, vsize);
}

export function closure<T>(from: Iterable<T>, next: (entry: T) => Iterable<T>): Set<T> {
  const found = new Set(from);
  // A loop over a set follows the order of insertion, and also visits members that are added meanwhile.
  for (const entry of found) for (const other of next(entry)) found.add(other);
  return found;
}
