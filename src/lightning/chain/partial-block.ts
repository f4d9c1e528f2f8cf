import type { BlockRef } from '../../bitcoin/chain/chain.ts';
import type { Database } from '../../common/storage/database.ts';
import { loadBlock, saveBlock } from './stored-block.ts';

interface State {
  readonly block: BlockRef;
  /** The channels that have processed the block. After a restart the set is empty, so they process it again. */
  readonly told: ReadonlySet<number>;
}

/**
 * Records the block above the node's tip that only some channels have processed so far. The record survives a crash,
 * because those channels must be told if a reorg removes the block while the node is down.
 */
export class PartialBlock {
  state: State | undefined;
  #saved: State | undefined;
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    const block = loadBlock(database, 'partial_block');
    this.state = this.#saved = block && { block, told: new Set() };
  }

  persist(): void {
    const block = this.state?.block;
    if (block?.hash === this.#saved?.block.hash) return;
    saveBlock(this.#database, 'partial_block', block);
  }

  committed(): void {
    this.#saved = this.state;
  }

  reset(): void {
    this.state = this.#saved;
  }
}
