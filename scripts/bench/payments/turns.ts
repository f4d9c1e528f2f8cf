/** Measures several entrants by turns, so that a machine that slows down hits all alike. */
import { range } from '../../../src/devnet/cluster/topology.ts';
import type { Run } from './line.ts';
import type { Load, Outcome, Until } from './load.ts';

/** LDK has no processes whose use could be told. */
export type Round = Outcome & Partial<Run>;

export interface Entrant {
  readonly title: string;
  run(load: Load, until: Until): Promise<Round>;
}

export interface Pace {
  readonly rounds: number;
  readonly roundSeconds: number;
  /** All that are compiled while they run get this same number of payments first, however long they take. */
  readonly warmUpPayments: number;
  /** The memory of idle nodes is read after they have rested for so long. */
  readonly restSeconds: number;
  /** The bytes that nodes keep are counted over so many payments. */
  readonly keptPayments: number;
  /** A node with a history has at least so many payments, and starts at most so many times. */
  readonly historyPayments: number;
  readonly starts: number;
}

export const FULL: Pace = {
  rounds: 3,
  roundSeconds: 4,
  warmUpPayments: 4_000,
  restSeconds: 10,
  keptPayments: 14_000,
  historyPayments: 1_000_000,
  starts: 5,
};
export const QUICK: Pace = {
  rounds: 1,
  roundSeconds: 2,
  warmUpPayments: 200,
  restSeconds: 0,
  keptPayments: 700,
  historyPayments: 20_000,
  starts: 1,
};

/** Returns the rounds of each entrant by its title. Each round begins with another entrant. */
export async function takeTurns(entrants: readonly Entrant[], load: Load, pace: Pace): Promise<Map<string, Round[]>> {
  const rounds = new Map(entrants.map(({ title }) => [title, [] as Round[]]));
  for (const round of range(0, pace.rounds)) {
    const first = round % entrants.length;
    for (const entrant of [...entrants.slice(first), ...entrants.slice(0, first)])
      rounds.get(entrant.title)?.push(await entrant.run(load, { seconds: pace.roundSeconds }));
  }
  return rounds;
}
