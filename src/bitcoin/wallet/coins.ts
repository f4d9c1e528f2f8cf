import { COINBASE_MATURITY } from '../../../machines/channel/opening/maturity.ts';
import type { Coin, Outpoint } from './records.ts';
import type { WalletStore } from './store.ts';
import type { WalletBalance, WalletOptions } from './types.ts';

/** Bitcoin Core's limit on the length of a chain of unconfirmed transactions, with the new one. */
export const MAX_UNCONFIRMED_CHAIN = 25;

/** Returns the UTXOs that are not among `taken`. */
export function without<T extends Outpoint>(coins: readonly T[], taken: readonly Outpoint[]): T[] {
  const keyOf = ({ txid, outputIndex }: Outpoint): string => `${txid}:${outputIndex}`;
  const keys = new Set(taken.map(keyOf));
  return coins.filter((coin) => !keys.has(keyOf(coin)));
}

/** Lists the wallet's UTXOs, filtered by how they may be spent. */
export class Coins {
  readonly #store: WalletStore;
  readonly #contestedUtxos: () => readonly Outpoint[];

  constructor(store: WalletStore, { contestedUtxos = () => [] }: Pick<WalletOptions, 'contestedUtxos'>) {
    this.#store = store;
    this.#contestedUtxos = contestedUtxos;
  }

  all(): Coin[] {
    return this.#store.coins();
  }

  /** Returns the UTXOs that are confirmed, mature and not reserved. */
  confirmed(): Coin[] {
    return this.free().filter((coin) => coin.blockHeight !== undefined && !this.#isImmature(coin));
  }

  /**
   * Returns the unreserved, unconfirmed UTXOs whose transactions nobody else can double-spend. Excludes UTXOs whose
   * unconfirmed chain has reached the mempool's ancestor limit.
   */
  ownChange(): Coin[] {
    const unconfirmed = this.free().filter((coin) => coin.blockHeight === undefined);
    if (unconfirmed.length === 0) return [];
    const contested = new Set(this.#contestedUtxos().flatMap((utxo) => this.#store.unconfirmedSpenders(utxo)));
    return unconfirmed.filter((coin) => {
      if (contested.has(coin.txid)) return false;
      const { count, isOwn } = this.#store.unconfirmedAncestry(coin.txid);
      return isOwn && count < MAX_UNCONFIRMED_CHAIN;
    });
  }

  balance(): WalletBalance {
    const balance = { confirmedSat: 0n, unconfirmedSat: 0n, reservedSat: 0n, immatureSat: 0n };
    for (const coin of this.all()) {
      if (coin.reference !== undefined) balance.reservedSat += coin.amountSat;
      else if (coin.blockHeight === undefined) balance.unconfirmedSat += coin.amountSat;
      else if (this.#isImmature(coin)) balance.immatureSat += coin.amountSat;
      else balance.confirmedSat += coin.amountSat;
    }
    return balance;
  }

  confirmations({ blockHeight }: Coin): number {
    return blockHeight === undefined ? 0 : (this.#store.tip().height ?? blockHeight) - blockHeight + 1;
  }

  /** Returns the unreserved UTXOs, confirmed or not. */
  free(): Coin[] {
    return this.all().filter((coin) => coin.reference === undefined);
  }

  #isImmature(coin: Coin): boolean {
    return coin.isCoinbase && this.confirmations(coin) < COINBASE_MATURITY;
  }
}
