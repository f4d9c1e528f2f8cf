/** Helps to write short sequences of the hostile world by hand. */
import { expect } from 'vitest';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import type { Action } from '../../src/devnet/testing/hostile/moves.ts';
import type { Sequence } from '../../src/devnet/testing/hostile/sequence.ts';

/** Each action comes after the block that stands before it. */
export type Actions = readonly (readonly [block: number, Action])[];

export const sequenceWith = (actions: Actions, circumstances: Partial<Sequence> = {}): Sequence => ({
  seed: 1,
  layout: 5,
  dishonest: ['alice', 'carol', 'dave'],
  coinsSat: [900_000, 800_000],
  isChangeUnconfirmed: false,
  climate: { usualPerKw: 1_000, floorPercent: 0 },
  isPlayedOut: false,
  moves: actions.map(([block, action]) => ({ block, pauseMs: 1_000, ...action })).toSorted((a, b) => a.block - b.block),
  ...circumstances,
});

/** Plays the actions, and expects the verdict to find no fault. */
export async function played(actions: Actions, circumstances: Partial<Sequence> = {}) {
  const outcome = await playLife(sequenceWith(actions, circumstances), { tellsStory: true });
  expect(outcome.faults, outcome.story).toEqual([]);
  return outcome;
}

const PINS = {
  two: { count: 3 },
  many: { count: 25 },
  large: { count: 2, ballast: 1_000, percent: 50 },
  full: { count: 24, ballast: 2_300, percent: 30 },
};

/** The peer keeps two small descendants, as many as allowed, a large one, or a full cluster on whatever it can. */
export const pin = (peer: Action<'pin'>['peer'], size: keyof typeof PINS) =>
  ({ kind: 'pin', peer, ...PINS[size], repeats: 200 }) as const;

/** The peer keeps its commitment in the mempool from one block on, and gives it to a miner at another. */
export const lingering = (peer: Action<'pin'>['peer'], which: 'latest' | 0, from: number, to: number): Actions => [
  [from, { kind: 'broadcast', peer, which, to: 'mempool', repeats: to - from }],
  [to, { kind: 'broadcast', peer, which, to: 'miner' }],
];
