import type { Network } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import { isP2tr, p2tr } from '../../../protocols/crypto/taproot.ts';
import type { AddressChain, AddressPath, OnchainSigner } from '../keys/signer-api.ts';
import type { AddressStore } from './address-store.ts';
import { segwitAddress } from './address.ts';
import { descriptorOf } from './descriptors.ts';
import { WalletError } from './errors.ts';
import {
  gapOfChain,
  gapToFind,
  RESTORE_GAP,
  safeRange,
  SETTLED_CONFIRMATIONS,
  type IndexRange,
} from './restore-reach.ts';
import { chainColumn, CHAINS } from './wallet-rows.ts';

/** An address of the wallet and its output script. */
export interface WalletAddress {
  readonly address: string;
  readonly script: Uint8Array;
  /** The address's index on its chain. */
  readonly index: number;
  /**
   * Set if this address was already given out earlier. We reuse an address when a fresh address would lie beyond the
   * gap limit, where a restore from the seed would miss it.
   */
  readonly isReused?: true;
}

export type AddressType = 'p2wpkh' | 'p2tr';

/** The watch-only descriptor of one chain of addresses. */
export interface WalletDescriptor {
  readonly descriptor: string;
  readonly type: AddressType;
  readonly isChange: boolean;
  /** The wallet has given out or been paid at no address from this index on. */
  readonly nextIndex: number;
}

/** Tracks which of the wallet's addresses were given out, and which are watched for payments. */
export class AddressBook {
  readonly #store: AddressStore;
  readonly #signer: OnchainSigner;
  readonly #network: Network;
  readonly #gapLimit: number;
  /**
   * The range of address indexes that are safe to give out, by `chainColumn`. An address is safe if a restore from the
   * seed would find payments to it. We cache the ranges because computing them requires a scan of all received
   * payments.
   */
  readonly #safe = new Map<number, IndexRange>();

  #isTaprootCold = false;

  /** `gapLimit` is the number of addresses that we watch beyond the last used address (BIP44). */
  constructor(store: AddressStore, signer: OnchainSigner, network: Network, gapLimit: number) {
    this.#store = store;
    this.#signer = signer;
    this.#network = network;
    this.#gapLimit = gapLimit;
  }

  /** Leaves the Taproot account to cold storage, if `script` is its first address. Call this before `watchGaps`. */
  cedeTaproot(script: Uint8Array): void {
    this.#isTaprootCold = this.#chains.some(
      (chain) => chain.isTaproot && equals(this.#derive({ ...chain, index: 0 }), script),
    );
  }

  /** False until a validating signer has sent its Taproot account, and while that account is cold storage. */
  get hasTaproot(): boolean {
    return !this.#isTaprootCold && (!this.#signer.isRemote || this.#signer.account(true) !== undefined);
  }

  /**
   * Returns the next fresh address of a chain, and marks it as given out. A restore from the seed would miss any
   * address beyond the gap limit. If no fresh address is safely within that limit, we reuse an earlier, still unpaid
   * address.
   */
  next(number: 0 | 1, type: AddressType = 'p2wpkh'): WalletAddress {
    if (type === 'p2tr' && !this.hasTaproot)
      throw new WalletError(
        'invalid_address',
        this.#isTaprootCold
          ? "the seed's Taproot account is the cold storage: set cold.descriptor to another wallet, or ask for a p2wpkh address"
          : "the node's signer has sent no Taproot key yet: upgrade and start the signer, or ask for a p2wpkh address",
      );
    const chain: AddressChain = { chain: number, ...(type === 'p2tr' && { isTaproot: true }) };
    const [index, gap] = [this.#store.nextIndex(chain), gapOfChain(number, RESTORE_GAP)];
    let safe = this.#safe.get(chainColumn(chain)) ?? safeRange([], gap);
    if (index >= safe.end) safe = safeRange(this.#store.paidIndexes(chain, SETTLED_CONFIRMATIONS), gap);
    this.#safe.set(chainColumn(chain), safe);
    if (index >= safe.end) return this.#reuse(chain, safe);
    this.#giveOut({ ...chain, index });
    return this.#at({ ...chain, index });
  }

  /**
   * Returns the change address that receives our funds from closed channels. We keep returning the same address until a
   * payment to it confirms. If every RBF attempt took a fresh address, the replaced attempts would leave a gap of
   * unused addresses. A restore from the seed could then miss the funds beyond that gap.
   *
   * The address is always P2WPKH: its output is the cheapest, and the fee reserve and watchtowers count on that weight.
   */
  payout(): WalletAddress {
    const index = this.#store.payoutIndex();
    if (index !== undefined && !this.#store.isPaid({ chain: 1, index })) return this.#at({ chain: 1, index });
    const fresh = this.next(1);
    this.#store.setPayoutIndex(fresh.index);
    return fresh;
  }

  /** Marks an address as used by a transaction. Returns true if this extends the set of watched addresses. */
  markUsed(path: AddressPath): boolean {
    return path.index >= this.#store.nextIndex(path) && this.#giveOut(path);
  }

  /** Starts watching the addresses of all chains, up to the gap limit. */
  watchGaps(): void {
    for (const chain of this.#chains) this.#watchGap(chain, this.#store.nextIndex(chain));
  }

  /**
   * Permanently raises the gap limit to `gap`, so that we watch more unused addresses. A wallet restored from its seed
   * needs this: the original wallet may have given out those addresses, and payments to them could arrive at any time.
   */
  watchForRestore(gap: number): void {
    this.#store.widenRestoreGap(gap);
    this.watchGaps();
  }

  /**
   * Returns the gap limit that a restore from the seed would need. With this limit, the restore finds every receiving
   * address that we have given out. Returns undefined if the default, `RESTORE_GAP`, is enough.
   */
  widerGapNeeded(): number | undefined {
    const gaps = CHAINS.filter(({ chain }) => chain === 0).map((chain) => {
      const last = this.#store.nextIndex(chain) - 1;
      return last < RESTORE_GAP ? 0 : gapToFind([...this.#store.paidIndexes(chain, 1), last]);
    });
    return Math.max(...gaps) > RESTORE_GAP ? Math.max(...gaps) : undefined;
  }

  descriptors(): WalletDescriptor[] {
    return this.#chains.flatMap((chain) => {
      const account = this.#signer.account(chain.isTaproot === true);
      if (account === undefined) return [];
      return {
        descriptor: descriptorOf(chain, account, this.#network),
        type: chain.isTaproot ? 'p2tr' : 'p2wpkh',
        isChange: chain.chain === 1,
        nextIndex: this.#store.nextIndex(chain),
      };
    });
  }

  watched(): Uint8Array[] {
    return this.#store.scripts();
  }

  pathOf(script: Uint8Array): AddressPath | undefined {
    // The other outputs in a block need no lookup.
    return (script.length === 22 && script[0] === 0) || isP2tr(script) ? this.#store.pathOf(script) : undefined;
  }

  /** Like `pathOf`, but checks the path against the seed. A UTXO that is stored with a damaged path cannot be spent. */
  verifiedPathOf(script: Uint8Array): AddressPath | undefined {
    const stored = this.pathOf(script);
    const isRight = (path: AddressPath): boolean => equals(this.#derive(path), script);
    if (stored === undefined) return undefined;
    const isValid =
      this.#chains.some((chain) => chainColumn(chain) === chainColumn(stored)) &&
      stored.index >= 0 &&
      stored.index < 2 ** 31;
    if (isValid && isRight(stored)) return stored;
    const paths = [...this.watched().keys()].flatMap((index) => this.#chains.map((chain) => ({ ...chain, index })));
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

  get #chains(): AddressChain[] {
    return CHAINS.filter(({ isTaproot }) => !isTaproot || this.hasTaproot);
  }

  /** Watches the addresses up to index `nextIndex` plus the gap limit. Returns true if this adds any addresses. */
  #watchGap({ chain: number, isTaproot }: AddressChain, nextIndex: number): boolean {
    const chain = { chain: number, ...(isTaproot && { isTaproot }) };
    const wanted = nextIndex + Math.max(this.#gapLimit, gapOfChain(number, this.#store.restoreGap(chain)));
    const watched = this.#store.watchedCount(chain);
    for (let index = watched; index < wanted; index++) {
      const path = { ...chain, index };
      this.#store.watch(this.#derive(path), path);
    }
    return watched < wanted;
  }

  /** Marks all addresses up to this index as used. Returns true if this extends the set of watched addresses. */
  #giveOut(path: AddressPath): boolean {
    this.#store.setNextIndex(path, path.index + 1);
    return this.#watchGap(path, path.index + 1);
  }

  /**
   * Picks an address to give out again. The candidates are the addresses that a restore from the seed would still find
   * within its gap limit. We take them in round-robin order, to maximize the time between two uses of the same address.
   */
  #reuse(chain: AddressChain, { first, end }: IndexRange): WalletAddress {
    let index = this.#store.reusedIndex(chain);
    if (index < first || index >= end) index = first;
    while (index < end - 1 && this.#store.isPaid({ ...chain, index })) index++;
    this.#store.setReusedIndex(chain, index + 1);
    return { isReused: true, ...this.#at({ ...chain, index }) };
  }

  /** Derives an address that is to be given out from the seed, since funds sent to a damaged script would be lost. */
  #at(path: AddressPath): WalletAddress {
    const script = this.#derive(path);
    this.#store.ensureWatched(script, path);
    return { script, address: this.addressOf(script), index: path.index };
  }

  #derive(path: AddressPath): Uint8Array {
    return (path.isTaproot ? p2tr : p2wpkh)(this.#signer.publicKey(path));
  }
}
