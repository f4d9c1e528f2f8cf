import { HEADER_BYTES, readHeader } from '../../../protocols/bitcoin/header.ts';
import { INVENTORY } from '../../../protocols/bitcoin/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { provenTransactions } from '../chain/block-roots.ts';
import type { Block, BlockRef } from '../chain/chain.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import { witnessCommitmentOf } from '../chain/witness-commitment.ts';
import type { HeaderStore } from './header-store.ts';
import type { BitcoinNetwork } from './networks.ts';
import { PeerLie, type Peer } from './peer.ts';
import { hasSignetSolution } from './signet.ts';
import { whenStalling } from './stalling.ts';

/** More copies of a block at once would choke a slow line. */
const MAX_OPEN_REQUESTS = 3;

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
    if (transactions === undefined || isStripped) throw new PeerLie(`its block ${hash} is not that block`);
    const { signetChallenge } = network;
    if (signetChallenge !== undefined && !hasSignetSolution(signetChallenge, header, transactions))
      throw new PeerLie(`its block ${hash} lacks the signet's signature`);
    return { value: { height, hash, previousHash: header.previousHash, transactions } };
  });
}

export interface BlockSourceOptions {
  readonly network: BitcoinNetwork;
  readonly store: HeaderStore;
  readonly clock: Clock;
  readonly peers: () => readonly Peer[];
}

/** Fetches blocks of the best chain from whichever peer gives them. */
export class BlockSource {
  readonly #options: BlockSourceOptions;
  readonly #fetching = new Map<string, Promise<Block>>();
  #turn = 0;

  constructor(options: BlockSourceOptions) {
    this.#options = options;
  }

  /** Rejects with `ChainUnavailableError` if no peer gives the block. */
  fetch(ref: BlockRef): Promise<Block> {
    const fetching = this.#fetching.get(ref.hash) ?? this.#race(ref).finally(() => this.#fetching.delete(ref.hash));
    this.#fetching.set(ref.hash, fetching);
    return fetching;
  }

  #race(ref: BlockRef): Promise<Block> {
    const { network, clock } = this.#options;
    const [asked, open] = [new Set<Peer>(), new Set<Peer>()];
    return new Promise((resolve, reject) => {
      let cancel = (): void => {};
      let isDone = false;
      const watch = (): void => {
        cancel = whenStalling(clock, [...open], () => {
          for (const each of open) each.isSlow = true;
          askNext();
        });
      };
      const askNext = (): void => {
        cancel();
        if (isDone) return;
        const peer = open.size < MAX_OPEN_REQUESTS ? this.#choose(ref.height, asked) : undefined;
        if (peer === undefined && open.size === 0)
          return reject(new ChainUnavailableError(`no Bitcoin peer has given block ${ref.height}`));
        if (peer === undefined) return watch();
        asked.add(peer);
        open.add(peer);
        watch();
        askForBlock(peer, network, ref).then(
          (block) => {
            cancel();
            isDone = true;
            resolve(block);
          },
          () => {
            open.delete(peer);
            askNext();
          },
        );
      };
      askNext();
    });
  }

  /** Peers take turns, so that none learns of all the blocks that concern this node. */
  #choose(height: number, asked: ReadonlySet<Peer>): Peer | undefined {
    const { store, peers } = this.#options;
    const able = peers().filter((peer) => !asked.has(peer) && hasHeight(peer, store, height) && peer.keeps(height));
    const quick = able.filter(({ isSlow }) => !isSlow);
    const choice = quick.length > 0 ? quick : able;
    return choice[this.#turn++ % choice.length];
  }
}
