import { fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';

/** Generates numbers that depend only on a seed, for choices that a second run must repeat. Never use this for keys. */
export class SeededRandom {
  readonly #seed: string;
  #counter = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  /** Returns a whole number from 0 up to, but not including, `limit` (at most 2^32). */
  below(limit: number): number {
    const digest = sha256(fromString(`${this.#counter++} ${this.#seed}`));
    // The remainder prefers small numbers, but of 48 bits for a limit of 32 bits so little that nobody can notice.
    return Number(new DataView(digest.buffer, digest.byteOffset).getBigUint64(0) >> 16n) % limit;
  }

  /** Returns one of `items`, or undefined if there are none. */
  pick<Item>(items: readonly Item[]): Item | undefined {
    return items[this.below(Math.max(1, items.length))];
  }

  /** Returns the same items in another order (Fisher and Yates). */
  shuffle<Item>(items: readonly Item[]): Item[] {
    const rest = [...items];
    const shuffled: Item[] = [];
    while (rest.length > 0) shuffled.push(...rest.splice(this.below(rest.length), 1));
    return shuffled;
  }
}
