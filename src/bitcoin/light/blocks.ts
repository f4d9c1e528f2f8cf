import { HEADER_BYTES, readHeader } from '../../../protocols/bitcoin/header.ts';
import { INVENTORY } from '../../../protocols/bitcoin/messages.ts';
import { provenTransactions } from '../chain/block-roots.ts';
import type { Block, BlockRef } from '../chain/chain.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import { witnessCommitmentOf } from '../chain/witness-commitment.ts';
import type { HeaderStore } from './header-store.ts';
import type { BitcoinNetwork } from './networks.ts';
import { PeerLie, type Peer } from './peer.ts';
import type { Race } from './race.ts';
import { hasSignetSolution } from './signet.ts';

/** Tells whether a peer has shown that it has the block of this height on our chain. */
export const hasHeight = ({ best }: Peer, store: HeaderStore, height: number): boolean =>
  best !== undefined && best.height >= height && store.heightOf(best.hash) !== undefined;

/** Fetches a block from one peer, and proves that nothing in it is missing or changed. */
export function askForBlock(peer: Peer, network: BitcoinNetwork, { height, hash }: BlockRef): Promise<Block> {
  return peer.ask({ command: 'getdata', items: [{ type: INVENTORY.witnessBlock, hash }] }, (message) => {
    if (message.command !== 'block') return undefined;
    const header = readHeader(message.bytes.subarray(0, HEADER_BYTES));
    if (header.hash !== hash) return undefined;
    const transactions = provenTransactions(message.bytes);
    const coinbase = transactions?.[0];
    // A block without its witnesses has its header's root too, but would hide the preimages in them.
    const isStripped = coinbase?.hasWitnesses() === false && witnessCommitmentOf(coinbase) !== undefined;
    if (transactions === undefined || isStripped) throw new PeerLie(`its block ${hash} does not match its hash`);
    const { signetChallenge } = network;
    if (signetChallenge !== undefined && !hasSignetSolution(signetChallenge, header, transactions))
      throw new PeerLie(`its block ${hash} lacks the signet's signature`);
    return { value: { height, hash, previousHash: header.previousHash, transactions } };
  });
}

export interface BlockSourceOptions {
  readonly network: BitcoinNetwork;
  readonly store: HeaderStore;
  readonly race: Race;
  readonly peers: () => readonly Peer[];
}

/** Fetches blocks of the best chain from whichever peer gives them. */
export class BlockSource {
  readonly #options: BlockSourceOptions;
  readonly #fetching = new Map<string, Promise<Block>>();

  constructor(options: BlockSourceOptions) {
    this.#options = options;
  }

  /** Rejects with `ChainUnavailableError` if no peer gives the block. */
  fetch(ref: BlockRef): Promise<Block> {
    const fetching = this.#fetching.get(ref.hash) ?? this.#race(ref).finally(() => this.#fetching.delete(ref.hash));
    this.#fetching.set(ref.hash, fetching);
    return fetching;
  }

  async #race(ref: BlockRef): Promise<Block> {
    const { network, store, race, peers } = this.#options;
    const able = (): Peer[] => peers().filter((peer) => hasHeight(peer, store, ref.height) && peer.keeps(ref.height));
    const block = await race.run(able, (peer) => askForBlock(peer, network, ref));
    if (block === undefined) throw new ChainUnavailableError(`no Bitcoin peer has delivered block ${ref.height}`);
    return block;
  }
}
