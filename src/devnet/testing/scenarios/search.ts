/** Plays seed after seed until one fails, and makes that one small. */
import { fork } from 'node:child_process';
import type { ChainBackend } from '../../cluster/choices.ts';
import { programPath } from '../../cluster/programs.ts';
import type { Playable } from './guided.ts';
import { planOf } from './plan.ts';
import { play, type Outcome, type PlayOptions } from './play.ts';
import type { Scenario } from './scenario.ts';
import { stepText } from './step.ts';

/** A player plays one seed at a time, or one sequence of a world that can be searched. */
export interface Player {
  play(seed: number | Playable): Promise<Outcome>;
  close?(): void;
}

export interface Totals {
  numPassed: number;
  numSteps: number;
  numPayments: number;
  numPaid: number;
  simulatedMs: number;
  /** So many steps of each kind were left out, since processes cannot do them. */
  readonly skipped: Record<string, number>;
  /** In so many seeds a node lost money within each documented bound. */
  readonly tolerated: Record<string, number>;
  /** Each kind of move took effect so often. */
  readonly effects: Record<string, number>;
}

export interface Failure {
  readonly seed: number;
  readonly faults: readonly string[];
  readonly numPlanned: number;
  /** These steps of the seed suffice for the fault. */
  readonly steps: readonly { readonly number: number; readonly atMs: number; readonly text: string }[];
  readonly story: string;
}

export const localPlayer = (scenario: Scenario, options: PlayOptions): Player => ({
  play(what) {
    if (typeof what === 'number') return play(scenario, planOf(scenario, what), options);
    if (scenario.world?.space === undefined) throw new TypeError('expected a scenario with an attacker');
    return scenario.world.space.play(what, options);
  },
});

/** Returns a player in a process of its own, which loads the scenario by its name. */
export function forkedPlayer(name: string, chainBackend: ChainBackend = 'bitcoind'): Player {
  const child = fork(programPath('simulator'), [name, chainBackend], { stdio: ['ignore', 2, 2, 'ipc'] });
  return {
    play: (seed) =>
      new Promise((resolve, reject) => {
        const ended = (): void => reject(new Error(`the process that played seed ${JSON.stringify(seed)} has ended`));
        child.once('exit', ended).once('message', (outcome) => {
          child.off('exit', ended);
          resolve(outcome as Outcome);
        });
        child.send(seed);
      }),
    close: () => void child.kill(),
  };
}

/**
 * Returns the sums, and the lowest seed that failed. That is the same for any number of players. With `onFailure`, the
 * search goes on after a seed has failed.
 */
export async function search(
  players: readonly Player[],
  [first, last]: readonly [number, number],
  onProgress: (totals: Totals) => void,
  onFailure?: (outcome: Outcome) => void,
): Promise<{ readonly totals: Totals; readonly failed: Outcome | undefined }> {
  const sums = { numPassed: 0, numSteps: 0, numPayments: 0, numPaid: 0, simulatedMs: 0 };
  const totals: Totals = { ...sums, skipped: {}, tolerated: {}, effects: {} };
  const failures: Outcome[] = [];
  let next = first;
  const isOver = (): boolean => failures.length > 0 && onFailure === undefined;
  const work = async (player: Player): Promise<void> => {
    while (next <= last && !isOver()) {
      const outcome = await player.play(next++);
      if (outcome.faults.length > 0) failures.push(outcome);
      else totals.numPassed += 1;
      if (outcome.faults.length > 0) onFailure?.(outcome);
      for (const key of ['numSteps', 'numPayments', 'numPaid', 'simulatedMs'] as const) totals[key] += outcome[key];
      for (const kind of outcome.skipped) totals.skipped[kind] = (totals.skipped[kind] ?? 0) + 1;
      for (const bound of outcome.tolerated ?? []) totals.tolerated[bound] = (totals.tolerated[bound] ?? 0) + 1;
      for (const [kind, count] of Object.entries(outcome.effects ?? {}))
        totals.effects[kind] = (totals.effects[kind] ?? 0) + count;
      onProgress(totals);
    }
  };
  try {
    await Promise.all(players.map(work));
  } finally {
    for (const player of players) player.close?.();
  }
  return { totals, failed: failures.toSorted((a, b) => a.seed - b.seed)[0] };
}

/** Describes a failed run, of which only these steps were done (default: all). */
export function failureOf(scenario: Scenario, { seed, faults, story }: Outcome, only?: readonly number[]): Failure {
  const { steps } = planOf(scenario, seed);
  let nextMs = 0;
  const timed = steps.map((step, index) => {
    const atMs = nextMs;
    nextMs += step.pauseMs;
    return { number: index + 1, atMs, text: stepText(step) };
  });
  const kept = timed.filter(({ number }) => only?.includes(number) ?? true);
  return { seed, faults, numPlanned: steps.length, steps: kept, story };
}

/** Returns the fewest steps that were found to give the same kind of fault. */
export async function shrunk(
  scenario: Scenario,
  failed: Outcome,
  onProgress: (numSteps: number) => void = () => {},
  chainBackend?: ChainBackend,
): Promise<Failure> {
  const plan = planOf(scenario, failed.seed);
  const nodes = plan.topology.nodes.map(({ name }) => name);
  const kind = faultKind(failed.faults[0] ?? '', nodes);
  let smallest = failed;
  const numbers = plan.steps.map((_, index) => index + 1);
  const only = await shrink(numbers, async (rest) => {
    const outcome = await play(scenario, plan, { only: rest, chainBackend });
    if (!outcome.faults.some((fault) => faultKind(fault, nodes) === kind)) return false;
    smallest = outcome;
    onProgress(rest.length);
    return true;
  });
  return failureOf(scenario, smallest, only);
}

// Leaves steps out of a failing seed for as long as it still fails in the same way.

/** A seed is played again this often at most. */
const MAX_RUNS = 200;

/** Returns a fault without its names, numbers and details, which change when steps are left out. */
export function faultKind(fault: string, nodes: readonly string[]): string {
  const words = fault.replaceAll(/\b[0-9a-f]*[0-9][0-9a-fs]*\b/g, '').match(/[a-z_]+/gi) ?? [];
  return words
    .filter((word) => !nodes.includes(word))
    .slice(0, 6)
    .join(' ');
}

/** Removes runs of items, first long ones and at last single ones, while `fails` holds for the rest. */
export async function shrink<Item>(
  items: readonly Item[],
  fails: (rest: readonly Item[]) => Promise<boolean>,
): Promise<readonly Item[]> {
  let kept = items;
  let runs = 0;
  for (let size = Math.ceil(kept.length / 2); size > 0 && runs < MAX_RUNS;) {
    const before = kept.length;
    // Late steps go first: they depend on early ones, and not the other way round.
    for (let end = kept.length; end > 0 && runs < MAX_RUNS; end -= size) {
      const rest = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
      runs += 1;
      if (await fails(rest)) kept = rest;
    }
    if (size === 1 && kept.length === before) break;
    size = Math.ceil(Math.min(size, kept.length) / 2);
  }
  return kept;
}
