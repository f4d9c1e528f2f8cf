/**
 * Searches as a coverage-guided fuzzer does. It keeps each sequence that reaches something new or comes closer to a
 * loss, and plays variations of those. With one player, a seed gives the same sequences in the same order.
 */
import type { z } from 'zod';
import { Seeded, weighted } from '../seeded.ts';
import { lesser } from './fields.ts';
import type { Outcome, PlayOptions } from './play.ts';
import { faultKind, shrink } from './search.ts';

/** A run tells the search this about itself. */
export interface Guidance {
  /** It has reached these, such as pairs of a state and an event. Each has the value 1. */
  readonly reached: Readonly<Record<string, number>>;
  /** Each value rises towards 1 as the run comes closer to one kind of loss. */
  readonly closeness: Readonly<Record<string, number>>;
  /** Something happened at these blocks, so a move is worth trying there. */
  readonly moments: readonly number[];
  /** This measure of its time is the same on each machine. */
  readonly cost: number;
}

export interface Playable {
  readonly moves: readonly { readonly block: number }[];
}

/** A world that can be searched describes its sequences so. They are plain data. */
export interface Space<Sequence extends Playable = Playable> {
  readonly schema: z.ZodType<Sequence>;
  /** Every seed draws the same sequence, so the search only varies it. */
  readonly hasOneStart?: boolean;
  draw(seed: number): Sequence;
  vary(sequence: Sequence, other: Sequence, guidance: Guidance, random: Seeded): Sequence;
  play(sequence: Sequence, options: PlayOptions): Promise<Outcome>;
}

export interface Finding {
  readonly sequence: Playable;
  readonly outcome: Outcome;
}

interface Entry extends Guidance {
  readonly sequence: Playable;
  /** Its variations have cost so much. */
  spent: number;
}

/** So many sequences are drawn before any is varied, and later this share of the effort goes into new ones. */
const [FIRST_DRAWS, DRAWN_SHARE] = [30, 0.4];
/** So many of the variations begin with a sequence that is closest to some loss. */
const CLOSE_PERCENT = 85;
/** A sequence is chosen a quarter as often once it has had about so many variations. */
const FRESH_RUNS = 6;
/** Any run costs this much, for the start of its nodes and its verdict. */
const BASE_COST = 80;
/** A slower sequence gets few variations, so it displaces no quick one that is less close to the same loss. */
const SLOW_COST = 2_000;
/** A sequence with more moves than this is sometimes trimmed, to about this share of them. */
const [SHORT_MOVES, KEPT_PERCENT] = [3, 70];
const MAX_SIMPLIFYING_RUNS = 150;

/** The fewer moves a sequence has, the more of its variations change one that matters. */
const sizeOf = ({ cost, sequence }: Entry): number => cost * (1 + sequence.moves.length);

export class Corpus {
  numRuns = 0;
  readonly #space: Space;
  #random: Seeded;
  readonly #best = { reached: new Map<string, Entry>(), closeness: new Map<string, Entry>() };
  readonly #spent = { drawn: 0, all: 0 };

  constructor(space: Space, seed: number) {
    this.#space = space;
    this.#random = new Seeded(`search ${seed}`);
  }

  get numReached(): number {
    return this.#best.reached.size;
  }

  /** Plain data, from which a later search can go on. */
  get saved(): { readonly numRuns: number; readonly entries: readonly Entry[] } {
    const entries = new Set([...this.#best.closeness.values(), ...this.#best.reached.values()]);
    return { numRuns: this.numRuns, entries: [...entries] };
  }

  /** Throws if a sequence is not of this space. */
  restore({ numRuns, entries }: Corpus['saved']): void {
    this.numRuns = numRuns;
    this.#random = this.#random.fork(`after ${numRuns} runs`);
    for (const entry of entries) this.#keep({ ...entry, sequence: this.#space.schema.parse(entry.sequence) });
  }

  /** Plays one more sequence, and keeps it if it has passed and is the best at anything. */
  async step(play: (sequence: Playable) => Promise<Outcome>): Promise<Finding> {
    const [random, space] = [this.#random, this.#space];
    const isDrawn = this.numRuns++ < FIRST_DRAWS || this.#spent.drawn < DRAWN_SHARE * this.#spent.all;
    const parent = isDrawn && !space.hasOneStart ? undefined : this.#choose();
    const sequence = parent ? this.#variationOf(parent) : space.draw(random.between(1, 1_000_000_000));
    const outcome = await play(sequence);
    const cost = BASE_COST + (outcome.guidance?.cost ?? 0);
    if (parent === undefined) this.#spent.drawn += cost;
    else parent.spent += cost;
    this.#spent.all += cost;
    if (outcome.guidance === undefined || outcome.faults.length > 0) return { sequence, outcome };
    const entry = { ...outcome.guidance, sequence, cost, spent: 0 };
    // A sequence that is only cheaper than another takes its place, and counts as partly explored.
    if (!this.#keep(entry)) entry.spent = (parent?.spent ?? 0) / 2;
    return { sequence, outcome };
  }

  /** Long sequences are often only trimmed. The result replaces its parent if it gets as far, and is quicker to vary. */
  #variationOf(parent: Entry): Playable {
    const [random, { sequence }] = [this.#random, parent];
    const moves = sequence.moves.filter(() => random.chance(KEPT_PERCENT));
    const trimsPercent = Math.min(10 * (sequence.moves.length - SHORT_MOVES), 60);
    if (moves.length < sequence.moves.length && random.chance(trimsPercent)) return { ...sequence, moves };
    return this.#space.vary(sequence, (this.#choose() ?? parent).sequence, parent, random);
  }

  /** Tells whether the sequence has got further than any other. */
  #keep(entry: Entry): boolean {
    let isNew = false;
    for (const kind of ['reached', 'closeness'] as const) {
      for (const [name, value] of Object.entries(entry[kind])) {
        const key = kind === 'closeness' && entry.cost > SLOW_COST ? `${name}, slowly` : name;
        const holder = this.#best[kind].get(key);
        const held = holder?.[kind][name] ?? -Infinity;
        isNew ||= value > held;
        if (value > held || (value === held && sizeOf(entry) < 0.9 * sizeOf(holder ?? entry)))
          this.#best[kind].set(key, entry);
      }
    }
    return isNew;
  }

  /** Prefers sequences that are quick, and that have had little effort. */
  #choose(): Entry | undefined {
    const kind = this.#random.chance(CLOSE_PERCENT) && this.#best.closeness.size > 0 ? 'closeness' : 'reached';
    const choices = [...new Set(this.#best[kind].values())].map(
      (entry) => [1 / (entry.spent + FRESH_RUNS * entry.cost) ** 2, entry] as const,
    );
    return choices.length === 0 ? undefined : weighted(this.#random, choices);
  }
}

/** Lists the sequences that lack one optional setting or field of this one, or one item of a list. */
function simplerThan(space: Space, sequence: Playable): Playable[] {
  const text = sequenceText(sequence);
  const all = lesser(sequence).flatMap((each) => space.schema.safeParse(each).data ?? []);
  return all.filter((each) => sequenceText(each) !== text);
}

/** Leaves out moves, and then settings and fields, for as long as the same kind of fault remains. */
export async function shrunkFinding(
  space: Space,
  found: Finding,
  nodes: readonly string[],
  options: PlayOptions,
  onProgress: (numMoves: number) => void = () => {},
): Promise<Finding> {
  const kind = faultKind(found.outcome.faults[0] ?? '', nodes);
  let smallest = found;
  const fails = async (sequence: Playable): Promise<boolean> => {
    const outcome = await space.play(sequence, options);
    if (!outcome.faults.some((fault) => faultKind(fault, nodes) === kind)) return false;
    smallest = { sequence, outcome };
    onProgress(sequence.moves.length);
    return true;
  };
  await shrink(found.sequence.moves, (moves) => fails({ ...found.sequence, moves }));
  // After a success the next candidate moves up to the same place.
  for (let [place, runs] = [0, 0]; runs < MAX_SIMPLIFYING_RUNS; runs++) {
    const simpler = simplerThan(space, smallest.sequence)[place];
    if (simpler === undefined) break;
    if (!(await fails(simpler))) place += 1;
  }
  return smallest;
}

/** Returns JSON with one line for each setting and each move, which `runnel simulate` plays. */
export function sequenceText({ moves, ...rest }: Playable): string {
  const lines = Object.entries(rest).flatMap(([key, value]) =>
    value === undefined ? [] : `  "${key}": ${JSON.stringify(value)},`,
  );
  const listed = moves.map(({ block, ...move }) => `    ${JSON.stringify({ block, ...move })}`).join(',\n');
  return ['{', ...lines, '  "moves": [', listed, '  ]', '}\n'].join('\n');
}
