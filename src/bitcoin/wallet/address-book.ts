import type { Network } from 'bitcoinjs-lib';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import type { AddressPath, OnchainSigner } from '../keys/signer-api.ts';
import type { AddressStore } from './address-store.ts';
import { segwitAddress } from './address.ts';
import {
  gapOfChain,
  gapToFind,
  RESTORE_GAP,
  safeRange,
  SETTLED_CONFIRMATIONS,
  type IndexRange,
} from './restore-reach.ts';

/** An address of the wallet and its output script. */
export interface WalletAddress {
  readonly address: string;
  readonly script: Uint8Array;
  /** The address's index on its BIP84 chain. */
  readonly index: number;
  /**
   * Present if the address was given out before. We reuse an address when a restore from the seed would not find a new
   * one.
   */
  readonly isReused?: true;
}

/** The wallet's P2WPKH addresses, on BIP84's two chains: which were given out, and which are watched. */
export class AddressBook {
  readonly #store: AddressStore;
  readonly #signer: OnchainSigner;
  readonly #network: Network;
  readonly #gapLimit: number;
  /** Caches the range of addresses that may be given out on each chain, since computing it scans all payments. */
  readonly #safe: [IndexRange, IndexRange] = [
    safeRange([], gapOfChain(0, RESTORE_GAP)),
    safeRange([], gapOfChain(1, RESTORE_GAP)),
  ];
  /** Caches each chain's scripts by index. `watched` extends the cache. */
  readonly #scripts: [Uint8Array[], Uint8Array[]] = [[], []];

  /** `gapLimit` is the number of addresses that are watched beyond the last one in use (BIP44). */
  constructor(store: AddressStore, signer: OnchainSigner, network: Network, gapLimit: number) {
    this.#store = store;
    this.#signer = signer;
    this.#network = network;
    this.#gapLimit = gapLimit;
  }

  /**
   * Marks the chain's next address as given out, and returns it. If a restore from the seed might not find a new
   * address, reuses an unpaid address instead.
   */
  next(chain: 0 | 1): WalletAddress {
    const index = this.#store.nextIndex(chain);
    if (index >= this.#safe[chain].end)
      this.#safe[chain] = safeRange(
        this.#store.paidIndexes(chain, SETTLED_CONFIRMATIONS),
        gapOfChain(chain, RESTORE_GAP),
      );
    if (index >= this.#safe[chain].end) return this.#reuse(chain);
    this.#giveOut({ chain, index });
    return this.#at({ chain, index });
  }

  /**
   * Returns the change address to which channels pay out. The address changes only after a payment to it confirms.
   * Otherwise repeated RBF attempts would leave a gap of unused addresses, and a restore from the seed would not look
   * beyond that gap.
   */
  payout(): WalletAddress {
    const index = this.#store.payoutIndex();
    if (index !== undefined && !this.#store.isPaid({ chain: 1, index })) return this.#at({ chain: 1, index });
    const fresh = this.next(1);
    this.#store.setPayoutIndex(fresh.index);
    return fresh;
  }

  /** Marks an address as used by a transaction. Returns true if this extends the set of watched addresses. */
  markUsed({ chain, index }: AddressPath): boolean {
    return index >= this.#store.nextIndex(chain) && this.#giveOut({ chain, index });
  }

  /** Watches the addresses that the gap limit asks for. Returns true if this extends the set of watched addresses. */
  watchGap(chain: 0 | 1, nextIndex = this.#store.nextIndex(chain)): boolean {
    const wanted = nextIndex + Math.max(this.#gapLimit, gapOfChain(chain, this.#store.restoreGap()));
    const watched = this.#store.watchedCount(chain);
    for (let index = watched; index < wanted; index++)
      this.#store.watch(this.#derive({ chain, index }), { chain, index });
    return watched < wanted;
  }

  /**
   * Permanently watches `gap` unused addresses. The wallet that is being restored may have given them out before it was
   * lost, so they may be paid at any time.
   */
  watchForRestore(gap: number): void {
    this.#store.widenRestoreGap(gap);
    for (const chain of [0, 1] as const) this.watchGap(chain);
  }

  /**
   * Returns the gap limit with which a restore finds every address that was given out. Returns undefined if
   * `RESTORE_GAP` is enough.
   */
  widerGapNeeded(): number | undefined {
    const last = this.#store.nextIndex(0) - 1;
    const gap = last < RESTORE_GAP ? 0 : gapToFind([...this.#store.paidIndexes(0, 1), last]);
    return gap > RESTORE_GAP ? gap : undefined;
  }

  /** Returns the scripts of all watched addresses. Only new ones are read from the database. */
  watched(): Uint8Array[] {
    for (const chain of [0, 1] as const) {
      const known = this.#scripts[chain];
      for (const script of this.#store.scriptsFrom(chain, known.length)) known.push(script);
    }
    return this.#scripts[0].concat(this.#scripts[1]);
  }

  pathOf(script: Uint8Array): AddressPath | undefined {
    // Only P2WPKH scripts can be ours, so most outputs of a block need no query.
    return script.length === 22 && script[0] === 0 ? this.#store.pathOf(script) : undefined;
  }

  scriptAt(path: AddressPath): Uint8Array {
    return this.#store.scriptAt(path) ?? this.#derive(path);
  }

  addressOf(script: Uint8Array): string {
    return segwitAddress(script, this.#network);
  }

  /** Marks all addresses up to this index as used. Returns true if this extends the set of watched addresses. */
  #giveOut({ chain, index }: AddressPath): boolean {
    this.#store.setNextIndex(chain, index + 1);
    return this.watchGap(chain, index + 1);
  }

  /** Cycles through the addresses that a restore would find, so that each address is reused as late as possible. */
  #reuse(chain: 0 | 1): WalletAddress {
    const { first, end } = this.#safe[chain];
    let index = this.#store.reusedIndex(chain);
    if (index < first || index >= end) index = first;
    while (index < end - 1 && this.#store.isPaid({ chain, index })) index++;
    this.#store.setReusedIndex(chain, index + 1);
    return { isReused: true, ...this.#at({ chain, index }) };
  }

  #at(path: AddressPath): WalletAddress {
    const script = this.scriptAt(path);
    return { script, address: this.addressOf(script), index: path.index };
  }

  #derive(path: AddressPath): Uint8Array {
    return p2wpkh(this.#signer.publicKey(path));
  }
}
