import type { Block, BlockRef, ChainEvent } from '../chain/chain.ts';
import { ChainUnavailableError, ReorgTooDeepError, UnknownBlockError } from '../chain/errors.ts';
import { MAX_REORG_DEPTH } from '../chain/follower.ts';
import { NEEDED_BLOCKS } from './fee-estimator.ts';
import { FilterBatch } from './filters.ts';
import type { HeaderStore } from './header-store.ts';
import type { Peer } from './peer.ts';
import type { Race } from './race.ts';

export interface LightFollowerOptions {
  readonly store: HeaderStore;
  readonly race: Race;
  readonly peers: () => readonly Peer[];
  readonly fetch: (ref: BlockRef) => Promise<Block>;
  /** Whether enough peers have told their headers. Until then the tip may be that of a weaker chain. */
  readonly isKnown: () => boolean;
  /** Resolves when something may have changed, and after a while in any case. */
  readonly changed: () => Promise<void>;
  readonly onEvent: (event: ChainEvent) => Promise<void>;
  readonly onCaughtUp: () => void;
  readonly watchedScripts: () => readonly Uint8Array[] | undefined;
}

/** Follows the best chain as `Chain.follow` describes it. The newest six blocks always come whole. */
export class LightFollower {
  /** Says which block no peer gives. */
  problem: string | undefined;
  readonly #options: LightFollowerOptions;
  #current: BlockRef | undefined;
  #filters: FilterBatch | undefined;
  #isStopped = false;

  constructor(options: LightFollowerOptions, from: BlockRef | undefined) {
    this.#options = options;
    this.#current = from;
  }

  /** Resolves after `stop`. Rejects with the reason if the chain cannot be followed. */
  async run(): Promise<void> {
    const { store, isKnown, changed, onCaughtUp } = this.#options;
    while (!this.#isStopped) {
      if (isKnown()) {
        const current = (this.#current ??= store.tip);
        if (current.hash === store.tip.hash) {
          this.#filters = undefined;
          onCaughtUp();
        } else if (await this.#step(current)) continue;
      }
      await changed();
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Tells the handler of one change. Returns false if it must wait for peers. */
  async #step(current: BlockRef): Promise<boolean> {
    const { store } = this.#options;
    if (store.heightOf(current.hash) === undefined) {
      // The peers may all be behind the node.
      if (current.height > store.tip.height && store.parentOfStale(current.hash) === undefined) return false;
      const below = this.#belowStale(current);
      await this.#tell({ type: 'blockDisconnected', block: current, below }, below);
      return true;
    }
    const height = current.height + 1;
    const [hash = ''] = store.hashes(height, height);
    try {
      const block = await this.#read({ height, hash }, current.hash);
      this.problem = undefined;
      if (this.#isStopped || store.heightOf(hash) === undefined) return true;
      await this.#tell({ type: 'blockConnected', block, isBuried: height < store.tip.height }, { height, hash });
      return true;
    } catch (error) {
      if (this.#isStopped) return true;
      if (!(error instanceof ChainUnavailableError)) throw error;
      this.problem = error.message;
      return false;
    }
  }

  /** Returns the parent of a block that has left the best chain, if the way back to that chain is known and short. */
  #belowStale({ height, hash }: BlockRef): BlockRef {
    const { store } = this.#options;
    const parent = store.parentOfStale(hash);
    let at = parent;
    for (let depth = 1; at !== undefined && store.heightOf(at) === undefined; depth++) {
      if (depth === MAX_REORG_DEPTH) throw new ReorgTooDeepError(hash, height, MAX_REORG_DEPTH);
      at = store.parentOfStale(at);
    }
    if (at === undefined || parent === undefined) throw new UnknownBlockError(hash, height);
    return { height: height - 1, hash: parent };
  }

  async #read(ref: BlockRef, previousHash: string): Promise<Block> {
    const { store, race, peers, fetch, watchedScripts } = this.#options;
    const lastFiltered = store.tip.height - NEEDED_BLOCKS;
    if (ref.height > lastFiltered) return fetch(ref);
    let scripts = watchedScripts();
    if (scripts === undefined) return fetch(ref);
    if (this.#filters?.covers(ref.height, ref.hash) !== true) {
      this.#filters = await FilterBatch.fetch(peers(), store, race, ref.height, lastFiltered);
      // The node may have begun to watch more while the filters came.
      scripts = watchedScripts();
    }
    const filters = this.#filters;
    if (scripts !== undefined && filters.maySkip(ref.height, scripts))
      return { ...ref, previousHash, transactions: [] };
    const block = await fetch(ref);
    // Peers that stall in this must not hold up the block.
    void filters.judge(block);
    return block;
  }

  async #tell(event: ChainEvent, current: BlockRef): Promise<void> {
    if (this.#isStopped) return;
    await this.#options.onEvent(event);
    this.#current = current;
  }
}
