/** Plays moves that are drawn from seeds, and shrinks those of a seed that fails. */
import { inspect } from 'node:util';
import { faultKind, shrink } from '../../../src/devnet/testing/scenarios/search.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { askedSeed, effort } from '../effort.ts';

export interface Plan<Setting, Move> {
  readonly setting: Setting;
  readonly moves: readonly Move[];
}

export interface Model<Setting, Move> {
  draw(random: Seeded): Plan<Setting, Move>;
  /** Resolves with the promises that were broken. It must take any part of the moves. */
  play(plan: Plan<Setting, Move>): Promise<readonly string[]>;
}

/** Returns the first `RUNNEL_CASES` seeds, or only `RUNNEL_SEED`. */
export function seedsOf(counts: { readonly usual: number; readonly thorough: number }): number[] {
  if (askedSeed !== undefined) return [Number(askedSeed)];
  return Array.from({ length: effort(counts) }, (_, index) => index + 1);
}

/** Rejects with the seed and the fewest of its moves that break the same promise. */
export async function playSeed<Setting, Move>(model: Model<Setting, Move>, seed: number): Promise<void> {
  const { setting, moves } = model.draw(new Seeded(String(seed)));
  let [fault] = await model.play({ setting, moves });
  if (fault === undefined) return;
  const kind = faultKind(fault, []);
  const fewest = await shrink(moves, async (rest) => {
    const same = (await model.play({ setting, moves: rest })).find((each) => faultKind(each, []) === kind);
    fault = same ?? fault;
    return same !== undefined;
  });
  const lines = [setting, ...fewest].map((each) => inspect(each, { depth: 5, breakLength: Infinity, compact: true }));
  throw new Error(`seed ${seed}: ${fault}\n${lines.join('\n')}\nplay it with RUNNEL_SEED=${seed}`);
}

/**
 * Draws choices of which each seed has favourites. Where all choices are always equally likely, they cancel each other
 * out, and a fault that needs one lie many times in a row is never met.
 */
export class Habits {
  readonly random: Seeded;
  readonly #weighted = new Map<string, readonly unknown[]>();

  constructor(random: Seeded) {
    this.random = random;
  }

  /** `what` names the question, which must always come with the same choices. A choice may be listed more than once. */
  pick<const Choice>(what: string, choices: readonly Choice[]): Choice {
    if (!this.#weighted.has(what)) {
      const copies = (choice: Choice): Choice[] => Array<Choice>(this.random.pick([0, 1, 1, 4])).fill(choice);
      const weighted = choices.flatMap(copies);
      this.#weighted.set(what, weighted.length > 0 ? weighted : choices);
    }
    return this.random.pick(this.#weighted.get(what) as readonly Choice[]);
  }
}

/** Returns an earlier thing by its distance from the latest, so that a move makes sense whatever was left out. */
export const recent = <Item>(items: readonly Item[], back: number): Item | undefined =>
  items[items.length - 1 - (back % Math.max(1, items.length))];

/** Counts what has happened in all seeds. Moves that achieve nothing would keep every promise. */
export class Tally {
  readonly #counts = new Map<string, number>();

  note(what: string): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1);
  }

  /** Returns those of these things that never happened. */
  missing(expected: readonly string[]): string[] {
    return expected.filter((what) => !this.#counts.has(what));
  }
}
