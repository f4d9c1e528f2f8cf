/** Adds up entries by their kind. */
import { sumOf, type Msat } from '../../../protocols/units.ts';
import { entryKinds, type BookEntry, type EntryKind } from './entry.ts';

export interface KindSum {
  readonly kind: EntryKind;
  count: number;
  inMsat: Msat;
  outMsat: Msat;
}

export class Sums {
  readonly #byKind = new Map<EntryKind, KindSum>();

  add({ kind, amountMsat, numArchived = 1 }: Pick<BookEntry, 'kind' | 'amountMsat' | 'numArchived'>): void {
    const sum = this.#of(kind);
    sum.count += numArchived;
    if (amountMsat > 0n) sum.inMsat += amountMsat;
    else sum.outMsat -= amountMsat;
  }

  addAll(other: Sums): void {
    for (const { kind, count, inMsat, outMsat } of other.#byKind.values()) {
      const sum = this.#of(kind);
      sum.count += count;
      sum.inMsat += inMsat;
      sum.outMsat += outMsat;
    }
  }

  /** Returns a sum for each kind that has entries. */
  list(): KindSum[] {
    return entryKinds.flatMap((kind) => this.#byKind.get(kind) ?? []);
  }

  get netMsat(): Msat {
    return sumOf([...this.#byKind.values()].map(({ inMsat, outMsat }) => inMsat - outMsat));
  }

  get turnoverMsat(): Msat {
    return sumOf([...this.#byKind.values()].map(({ inMsat, outMsat }) => inMsat + outMsat));
  }

  #of(kind: EntryKind): KindSum {
    const sum = this.#byKind.get(kind) ?? { kind, count: 0, inMsat: 0n, outMsat: 0n };
    this.#byKind.set(kind, sum);
    return sum;
  }
}

/** Returns the sums under a key, which begin empty. */
export function sumsOf<Key>(all: Map<Key, Sums>, key: Key): Sums {
  const sums = all.get(key) ?? new Sums();
  all.set(key, sums);
  return sums;
}
