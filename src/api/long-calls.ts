import type { Hangup } from '../common/hangup.ts';

/** A token builds one long response at a time, or else its open calls could each hold a copy of the graph. */
export class Turns {
  readonly #last = new Map<number | undefined, Promise<unknown>>();

  /** Resolves when the token's earlier turns are over. This one lasts until `end` is announced. */
  async take(tokenId: number | undefined, end: Hangup): Promise<void> {
    const before = this.#last.get(tokenId);
    const over = new Promise<void>((resolve) => (end.hasHappened ? resolve() : end.listeners.add(resolve)));
    this.#last.set(
      tokenId,
      over.then(() => before),
    );
    await before;
  }
}

const LONG_METHODS: ReadonlySet<unknown> = new Set(['channels', 'graph', 'overview', 'pending', 'utxos']);

/**
 * Tells whether a method of Runnel's API must wait for its turn, since its response grows with the node and is built in
 * slices. Such a method must not wait for the chain or a peer, or it would delay the token's other long calls.
 */
export const isLongMethod = (name: unknown): boolean => LONG_METHODS.has(name);
