import { persistentChain } from '../../bitcoin/chain/backend.ts';
import type { BlockRef, Chain, ChainEvent } from '../../bitcoin/chain/chain.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Database } from '../../common/storage/database.ts';

export interface TowerFollowerOptions {
  readonly database: Database;
  readonly chain: Chain;
  readonly clock: Clock;
  /** Called when the tower can follow the chain no longer. */
  readonly onFatal: (error: unknown) => void;
}

export interface TowerBlockHandlers {
  /** Called within the transaction that moves the tower's place in the chain. */
  readonly onEvent: (event: ChainEvent) => void;
  /** Called when all blocks that exist are processed. */
  readonly onCurrent: (height: number) => void;
}

/** Follows the chain from the last block on the tower's disk, so that a tower that was down misses none. */
export class TowerFollower {
  readonly #options: TowerFollowerOptions;
  readonly #stopping = new AbortController();
  #tip: BlockRef | undefined;
  #isCurrent = false;

  constructor(options: TowerFollowerOptions) {
    this.#options = options;
    options.database.migrate('tower chain', [
      {
        name: 'tip',
        sql: 'CREATE TABLE tower_tip (id INTEGER PRIMARY KEY CHECK (id = 0), height INTEGER NOT NULL, hash TEXT NOT NULL) STRICT;',
      },
    ]);
    this.#tip = options.database.get<BlockRef>('SELECT height, hash FROM tower_tip');
  }

  /** The last block that the tower has processed. Undefined before its first start. */
  get tip(): BlockRef | undefined {
    return this.#tip;
  }

  /** Whether that block is the best one, as far as the backend has reported. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Resolves once the tower's place in the chain is on disk. It catches up with missed blocks after that. */
  async start({ onEvent, onCurrent }: TowerBlockHandlers): Promise<void> {
    const { database, chain, clock, onFatal } = this.#options;
    const { signal } = this.#stopping;
    if (this.#tip === undefined) this.#save(await persistentChain(chain, { clock, signal }).tip());
    signal.throwIfAborted();
    const take = async (event: ChainEvent): Promise<void> => {
      this.#isCurrent = false;
      database.transaction(() => {
        onEvent(event);
        this.#save(event.type === 'blockConnected' ? event.block : event.below);
      });
    };
    const stop = chain.follow(this.#tip, take, onFatal, () => {
      if (this.#isCurrent || this.#tip === undefined) return;
      this.#isCurrent = true;
      onCurrent(this.#tip.height);
    });
    signal.addEventListener('abort', stop);
  }

  stop(): void {
    this.#stopping.abort();
  }

  #save({ height, hash }: BlockRef): void {
    this.#options.database.run('INSERT OR REPLACE INTO tower_tip (id, height, hash) VALUES (0, ?, ?)', height, hash);
    this.#tip = { height, hash };
  }
}
