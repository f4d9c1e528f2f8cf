import { expect } from 'vitest';
import type { Stage } from './stage.ts';

/** Each ending is played on these chains. The texts go into the page. */
export const REORGS = {
  none: 'No block is removed.',
  each: 'Each transaction is reorged out once, and confirms again.',
  deep: 'The funding and closing transactions are reorged out together, twice. In between, both confirm in one block.',
} as const;
export type Reorgs = keyof typeof REORGS;

/** Mines the blocks of an ending, and takes some of them back. */
export class Miner {
  /** Counts the reorgs, so that a test can tell that there were some. */
  reorgs = 0;
  readonly #stage: Stage;
  readonly #kind: Reorgs;
  /** So many transactions of the chain have had their reorg. */
  #shaken = 0;

  constructor(stage: Stage, kind: Reorgs) {
    this.#stage = stage;
    this.#kind = kind;
  }

  /** Mines the blocks at once while no transaction waits. A reorg adds blocks of its own. */
  async mine(blocks: number): Promise<void> {
    const { chain } = this.#stage.pair.mesh;
    for (let left = blocks; left > 0;) {
      const count = chain.hasUnconfirmed ? 1 : left;
      left -= count;
      chain.mine(count);
      await this.#stage.rest();
      await this.#shake();
    }
  }

  async mineTo(height: number): Promise<void> {
    await this.mine(height - this.#stage.pair.mesh.chain.height);
  }

  async #shake(): Promise<void> {
    const count = this.#stage.pair.mesh.chain.transactions.length;
    if (count === this.#shaken) return;
    this.#shaken = count;
    if (this.#kind === 'each') await this.#mineAgain(count - 1);
    if (this.#kind === 'deep' && count === 2) for (let times = 0; times < 2; times++) await this.#mineAgain(0);
  }

  /** Replaces the blocks from that of the transaction with this index on by empty ones, and mines one more. */
  async #mineAgain(index: number): Promise<void> {
    const { chain } = this.#stage.pair.mesh;
    this.reorgs += 1;
    chain.reorg(chain.height - chain.transactions[index]!.height + 1);
    await this.#stage.rest();
    this.#expectTakenBack(index);
    chain.mine(1);
    await this.#stage.rest();
  }

  /** The nodes must have taken back what the funding (index 0) or the spend (index 1) did to their channel. */
  #expectTakenBack(index: number): void {
    const running = this.#stage.pair.mesh.nodes.filter(({ isUp }) => isUp);
    for (const { role, state, spend } of running.flatMap(({ node }) => node.streams.all())) {
      if (index <= 1) expect(spend).toBeUndefined();
      if (index === 0) expect(state).toBe('funding');
      if (index === 1) expect(role === 'payer' ? ['open', 'refunding'] : ['closing']).toContain(state);
    }
  }
}
