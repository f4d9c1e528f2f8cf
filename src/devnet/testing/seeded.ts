import { sha256 } from '../../../protocols/crypto/hash.ts';

/**
 * A seeded generator (xoshiro128**): the only source of chance in a simulation, so that a seed gives one run. Never use
 * it for real keys.
 */
export class Seeded {
  #state: readonly [number, number, number, number];
  protected readonly name: string;

  constructor(name: string) {
    const digest = sha256(new TextEncoder().encode(name));
    this.name = name;
    const words = new DataView(digest.buffer, digest.byteOffset);
    const word = (index: number): number => words.getUint32(4 * index, true);
    this.#state = [word(0), word(1), word(2), word(3)];
  }

  /** A generator of its own for `purpose`: what one part draws does not change what another one does. */
  fork(purpose: string): Seeded {
    return new Seeded(`${this.name}/${purpose}`);
  }

  /** In [0, 1). */
  next(): number {
    return this.#word() / 0x1_0000_0000;
  }

  /** A whole number from 0 up to, but not including, `limit`. */
  below(limit: number): number {
    return Math.floor(this.next() * limit);
  }

  /** A whole number from `least` to `most`, both included. */
  between(least: number, most: number): number {
    return least + this.below(most - least + 1);
  }

  /** True in `percent` of 100 cases. */
  chance(percent: number): boolean {
    return this.next() * 100 < percent;
  }

  pickIfAny<T>(items: readonly T[]): T | undefined {
    return items[this.below(Math.max(1, items.length))];
  }

  pick<T>(items: readonly T[]): T {
    const item = this.pickIfAny(items);
    if (item === undefined) throw new RangeError('expected something to pick from');
    return item;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const rest = [...items];
    return items.flatMap(() => rest.splice(this.below(rest.length), 1));
  }

  bytes(size: number): Uint8Array {
    return Uint8Array.from({ length: size }, () => this.#word() >>> 24);
  }

  #word(): number {
    const [a, b, c, d] = this.#state;
    const result = Math.imul(rotate(Math.imul(b, 5), 7), 9) >>> 0;
    this.#state = [a ^ d ^ b, b ^ c ^ a, c ^ a ^ (b << 9), rotate(d ^ b, 11)];
    return result;
  }
}

/**
 * Draws its whole numbers (below 2^32) from hashes of a counter. A cluster stores only its `--seed` and derives its
 * channels from it at each start, and the benchmarks' figures belong to their inputs, so these numbers must not change.
 */
export class HashSeeded extends Seeded {
  #counter = 0;

  override below(limit: number): number {
    const digest = sha256(new TextEncoder().encode(`${this.#counter++} ${this.name}`));
    return Number(new DataView(digest.buffer, digest.byteOffset).getBigUint64(0) >> 16n) % limit;
  }
}

const rotate = (word: number, by: number): number => (word << by) | (word >>> (32 - by));

/** Draws a whole number. Each order of magnitude is as likely as any other. */
export const scaled = (random: Seeded, least: number, most: number): number =>
  Math.round(least * (most / least) ** random.next());

export function weighted<Item>(random: Seeded, choices: readonly (readonly [weight: number, Item])[]): Item {
  let roll = random.next() * choices.reduce((total, [weight]) => total + weight, 0);
  return random.pick(choices.filter(([weight]) => roll >= 0 && (roll -= weight) < 0))[1];
}
