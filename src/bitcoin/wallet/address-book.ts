import type { Network } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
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
   * Set if this address was already given out earlier. We reuse an address when a fresh address would lie beyond the
   * gap limit, where a restore from the seed would miss it.
   */
  readonly isReused?: true;
}

/**
 * Tracks which of the wallet's P2WPKH addresses were given out, and which are watched for payments. Here, `chain` means
 * a BIP84 derivation chain: 0 for receiving, 1 for change.
 */
export class AddressBook {
  readonly #store: AddressStore;
  readonly #signer: OnchainSigner;
  readonly #network: Network;
  readonly #gapLimit: number;
  /**
   * The range of address indexes that are safe to give out, for each BIP84 chain. An address is safe if a restore from
   * the seed would find payments to it. We cache the ranges because computing them requires a scan of all received
   * payments.
   */
  readonly #safe: [IndexRange, IndexRange] = [
    safeRange([], gapOfChain(0, RESTORE_GAP)),
    safeRange([], gapOfChain(1, RESTORE_GAP)),
  ];

  /** `gapLimit` is the number of addresses that we watch beyond the last used address (BIP44). */
  constructor(store: AddressStore, signer: OnchainSigner, network: Network, gapLimit: number) {
    this.#store = store;
    this.#signer = signer;
    this.#network = network;
    this.#gapLimit = gapLimit;
  }

  /**
   * Returns the next fresh address on `chain`, and marks it as given out. A restore from the seed would miss any
   * address beyond the gap limit. If no fresh address is safely within that limit, we reuse an earlier, still unpaid
   * address.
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
   * Returns the change address that receives our funds from closed channels. We keep returning the same address until a
   * payment to it confirms. If every RBF attempt took a fresh address, the replaced attempts would leave a gap of
   * unused addresses. A restore from the seed could then miss the funds beyond that gap.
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

  /**
   * Starts watching the addresses up to index `nextIndex` plus the gap limit. Returns true if this adds any addresses.
   */
  watchGap(chain: 0 | 1, nextIndex = this.#store.nextIndex(chain)): boolean {
    const wanted = nextIndex + Math.max(this.#gapLimit, gapOfChain(chain, this.#store.restoreGap()));
    const watched = this.#store.watchedCount(chain);
    for (let index = watched; index < wanted; index++)
      this.#store.watch(this.#derive({ chain, index }), { chain, index });
    return watched < wanted;
  }

  /**
   * Permanently raises the gap limit to `gap`, so that we watch more unused addresses. A wallet restored from its seed
   * needs this: the original wallet may have given out those addresses, and payments to them could arrive at any time.
   */
  watchForRestore(gap: number): void {
    this.#store.widenRestoreGap(gap);
    for (const chain of [0, 1] as const) this.watchGap(chain);
  }

  /**
   * Returns the gap limit that a restore from the seed would need. With this limit, the restore finds every receiving
   * address that we have given out. Returns undefined if the default, `RESTORE_GAP`, is enough.
   */
  widerGapNeeded(): number | undefined {
    const last = this.#store.nextIndex(0) - 1;
    const gap = last < RESTORE_GAP ? 0 : gapToFind([...this.#store.paidIndexes(0, 1), last]);
    return gap > RESTORE_GAP ? gap : undefined;
  }

  watched(): Uint8Array[] {
    return this.#store.scripts();
  }

  pathOf(script: Uint8Array): AddressPath | undefined {
    // All our scripts are P2WPKH, so most outputs in a block need no lookup.
    return script.length === 22 && script[0] === 0 ? this.#store.pathOf(script) : undefined;
  }

  /** Like `pathOf`, but checks the path against the seed. A UTXO that is stored with a damaged path cannot be spent. */
  verifiedPathOf(script: Uint8Array): AddressPath | undefined {
    const stored = this.pathOf(script);
    const isRight = (path: AddressPath): boolean => equals(this.#derive(path), script);
    if (stored === undefined) return undefined;
    const isValid = [0, 1].includes(stored.chain) && stored.index >= 0 && stored.index < 2 ** 31;
    if (isValid && isRight(stored)) return stored;
    const paths = [...this.watched().keys()].flatMap((index) => ([0, 1] as const).map((chain) => ({ chain, index })));
    const path = paths.find(isRight) ?? stored;
    this.#store.ensureWatched(script, path);
    return path;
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

  /**
   * Picks an address to give out again. The candidates are the addresses that a restore from the seed would still find
   * within its gap limit. We take them in round-robin order, to maximize the time between two uses of the same address.
   */
  #reuse(chain: 0 | 1): WalletAddress {
    const { first, end } = this.#safe[chain];
    let index = this.#store.reusedIndex(chain);
    if (index < first || index >= end) index = first;
    while (index < end - 1 && this.#store.isPaid({ chain, index })) index++;
    this.#store.setReusedIndex(chain, index + 1);
    return { isReused: true, ...this.#at({ chain, index }) };
  }

  /** Derives an address that is to be given out from the seed, since funds sent to a damaged script would be lost. */
  #at(path: AddressPath): WalletAddress {
    const script = this.#derive(path);
    this.#store.ensureWatched(script, path);
    return { script, address: this.addressOf(script), index: path.index };
  }

  #derive(path: AddressPath): Uint8Array {
    return p2wpkh(this.#signer.publicKey(path));
  }
}
