import { COINBASE_MATURITY } from '../../../machines/channel/opening/maturity.ts';
import type { WithSnapshot } from '../sweep/sweep-wallet.ts';
import { outpointText, type Utxo, type Outpoint } from './records.ts';
import type { WalletStore } from './store.ts';
import type { WalletBalance, WalletOptions } from './types.ts';

/** Bitcoin Core's limit on the length of a chain of unconfirmed transactions, including the transaction being added. */
export const MAX_UNCONFIRMED_CHAIN = 25;

/** Returns the UTXOs that are not among `taken`. */
export function without<T extends Outpoint>(utxos: readonly T[], taken: readonly Outpoint[]): T[] {
  const [txids, keys] = [new Set(taken.map(({ txid }) => txid)), new Set(taken.map(outpointText))];
  // Few UTXOs are taken, and a key for each of the others would cost most of the time.
  return utxos.filter((utxo) => !txids.has(utxo.txid) || !keys.has(outpointText(utxo)));
}

/** Lists the wallet's UTXOs, filtered by how they may be spent. */
export class UtxoSet {
  readonly #store: WalletStore;
  readonly #contestedUtxos: () => readonly Outpoint[];
  readonly #sweepsOnly: () => readonly Outpoint[];
  #snapshot: readonly Utxo[] | undefined;

  constructor(
    store: WalletStore,
    { contestedUtxos = () => [], sweepsOnly = () => [] }: Pick<WalletOptions, 'contestedUtxos' | 'sweepsOnly'>,
  ) {
    this.#sweepsOnly = sweepsOnly;
    this.#store = store;
    this.#contestedUtxos = contestedUtxos;
  }

  all(): readonly Utxo[] {
    return this.#snapshot ?? this.#store.utxos();
  }

  /** See `SweepWallet.snapshot`. */
  snapshot(): WithSnapshot {
    const utxos = this.all();
    return (work) => {
      this.#snapshot = utxos;
      try {
        return work();
      } finally {
        this.#snapshot = undefined;
      }
    };
  }

  /** Returns the UTXOs that are confirmed, mature, and neither reserved nor frozen. */
  confirmed(): Utxo[] {
    return this.free().filter((utxo) => utxo.blockHeight !== undefined && !this.#isImmature(utxo));
  }

  /** Returns the confirmed UTXOs that a transaction other than a sweep may spend. */
  spendable(): Utxo[] {
    return without(this.confirmed(), this.#sweepsOnly());
  }

  /**
   * Returns our unconfirmed change: the unreserved outputs of unconfirmed transactions. We exclude the outputs of a
   * transaction in two cases:
   * - Someone else could double-spend the transaction.
   * - The transaction and its unconfirmed ancestors have reached the mempool's ancestor limit.
   */
  ownChange(maxChain: number = MAX_UNCONFIRMED_CHAIN): Utxo[] {
    const unconfirmed = this.free().filter((utxo) => utxo.blockHeight === undefined);
    if (unconfirmed.length === 0) return [];
    const contested = new Set(this.#contestedUtxos().flatMap((utxo) => this.#store.unconfirmedSpenders(utxo)));
    return unconfirmed.filter((utxo) => {
      if (contested.has(utxo.txid)) return false;
      const { count, isOwn } = this.#store.unconfirmedAncestry(utxo.txid);
      return isOwn && count < maxChain;
    });
  }

  balance(withFrozen: boolean): WalletBalance {
    const balance = { confirmedSat: 0n, unconfirmedSat: 0n, reservedSat: 0n, immatureSat: 0n };
    for (const utxo of this.all()) {
      if (utxo.isFrozen && !withFrozen) continue;
      if (utxo.reference !== undefined) balance.reservedSat += utxo.amountSat;
      else if (utxo.blockHeight === undefined) balance.unconfirmedSat += utxo.amountSat;
      else if (this.#isImmature(utxo)) balance.immatureSat += utxo.amountSat;
      else balance.confirmedSat += utxo.amountSat;
    }
    return balance;
  }

  confirmations({ blockHeight }: Utxo, tip = this.#store.tip()): number {
    return blockHeight === undefined ? 0 : (tip.height ?? blockHeight) - blockHeight + 1;
  }

  /** Returns the UTXOs, confirmed or not, that are neither reserved nor frozen. All coin selection starts here. */
  free(): Utxo[] {
    return this.all().filter((utxo) => utxo.reference === undefined && !utxo.isFrozen);
  }

  #isImmature(utxo: Utxo): boolean {
    return utxo.isCoinbase && this.confirmations(utxo) < COINBASE_MATURITY;
  }
}
