/**
 * Replays fee spikes against the estimator and the fee policy. The mempool is a model, not recorded data. In it, miners
 * take the highest feerates, nobody else replaces a transaction, nothing is evicted, and a claim displaces nothing.
 */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { FLOOR_FEERATE_PER_KW as FLOOR } from '../../../../protocols/feerate.ts';
import { estimateFeeratePerKw, SAMPLED_BLOCKS, type FeeSample } from '../../../../src/bitcoin/light/fee-estimator.ts';
import {
  blocksLeft,
  budgetSat,
  ESTIMATE_TARGETS,
  feerateOf,
  isWorthReplacing,
  wantedFeerate,
  type FeeEstimates,
} from '../../../../src/bitcoin/sweep/fee-policy.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';

const BLOCKS_PER_DAY = 144;
/** Transactions arrive in lots of one feerate. */
const LOT_WEIGHT = 20_000;
const LOTS_PER_BLOCK = 200;
/** The median bid in calm times: 5 sat per virtual byte. */
const CALM_PER_KW = 1_250;
const CLAIM_WEIGHT = 700;
const DEADLINE_BLOCKS = [6, 12, 18, 36, 72, 144];
const SEEDS = 10;

/** Returns the median bid as a multiple of the calm one, so many days after the spike began. */
type Shape = (day: number) => number;
const SHAPES = {
  rise: (day) => 30 ** Math.min(Math.max(day, 0), 1),
  jump: (day) => (day < 0 ? 1 : 100 ** Math.max(1 - day, 0)),
} satisfies Record<string, Shape>;

interface ModelBlock extends FeeSample {
  readonly day: number;
  /** The lowest feerate that gets a claim into this block. */
  readonly entryPerKw: number;
}

/**
 * Mines from three days before the spike to four days after its start. Blocks and lots are Poisson arrivals, and bids
 * are log-normal. Arrivals fill 90% of the blocks in calm times, 150% at 30 times the calm bid and 180% at 100 times.
 */
function mine(shape: Shape, random: Seeded): ModelBlock[] {
  const exponential = (): number => -Math.log(1 - random.next());
  const normal = (): number => Math.sqrt(2 * exponential()) * Math.cos(2 * Math.PI * random.next());
  const blocks: ModelBlock[] = [];
  const mempool: number[] = [];
  for (let day = -3, arrival = day; day < 4;) {
    day += exponential() / BLOCKS_PER_DAY;
    while (arrival < day) {
      const level = shape(arrival);
      insertSorted(mempool, Math.max(FLOOR, Math.round(CALM_PER_KW * level * Math.exp(0.7 * normal()))));
      arrival += exponential() / (0.9 * level ** 0.15 * LOTS_PER_BLOCK * BLOCKS_PER_DAY);
    }
    const taken = mempool.splice(-LOTS_PER_BLOCK);
    blocks.push({
      day,
      height: blocks.length,
      weight: taken.length * LOT_WEIGHT,
      feeratePerKw: Math.ceil(taken.reduce((sum, each) => sum + each, 0) / Math.max(taken.length, 1)),
      entryPerKw: taken.length < LOTS_PER_BLOCK ? FLOOR : (taken[0] as number) + 1,
    });
  }
  return blocks;
}

function insertSorted(sorted: number[], value: number): void {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] as number) < value) low = middle + 1;
    else high = middle;
  }
  sorted.splice(low, 0, value);
}

function estimatesAt(blocks: readonly ModelBlock[], height: number): FeeEstimates {
  const samples = blocks.slice(Math.max(0, height + 1 - SAMPLED_BLOCKS), height + 1);
  return Object.fromEntries(
    ESTIMATE_TARGETS.map((target) => [target, estimateFeeratePerKw(samples, target, FLOOR)]),
  ) as unknown as FeeEstimates;
}

interface Run {
  readonly blocks: readonly ModelBlock[];
  readonly estimates: readonly FeeEstimates[];
}

function runsOf(shape: keyof typeof SHAPES): Run[] {
  return Array.from({ length: SEEDS }, (_, seed) => {
    const blocks = mine(SHAPES[shape], new Seeded(`fee spike/${shape}/${seed}`));
    return { blocks, estimates: blocks.map(({ height }) => estimatesAt(blocks, height)) };
  });
}

interface Outcome {
  readonly deadlineBlocks: number;
  /** Undefined if the claim missed its deadline. */
  readonly paidPerKw: number | undefined;
  readonly firstPerKw: number;
  /** The lowest feerate that would have met the deadline, in hindsight. */
  readonly cheapestPerKw: number;
}

/** Begins a claim for each deadline at every height from a day before the spike to two days after its start. */
function replay({ blocks, estimates }: Run, max: number): Outcome[] {
  const claim = (sinceHeight: number, deadline: number): Outcome => {
    const wantedAt = (height: number): number =>
      wantedFeerate(estimates[height] as FeeEstimates, { height, deadline, sinceHeight }, { max, maxForUrgency: max });
    if (deadline > blocks.length) throw new RangeError('the model ends before the deadline');
    const inTime = blocks.slice(sinceHeight + 1, deadline);
    const firstPerKw = wantedAt(sinceHeight);
    const cheapestPerKw = Math.min(...inTime.map(({ entryPerKw }) => entryPerKw));
    const known = { deadlineBlocks: deadline - sinceHeight, firstPerKw, cheapestPerKw };
    let offered = firstPerKw;
    for (const { height, entryPerKw } of inTime) {
      if (offered >= entryPerKw) return { ...known, paidPerKw: offered };
      const wanted = wantedAt(height);
      if (isWorthReplacing(offered, wanted, blocksLeft({ height, deadline }))) offered = wanted;
    }
    return { ...known, paidPerKw: undefined };
  };
  return blocks
    .filter(({ day }) => day >= -1 && day < 2)
    .flatMap(({ height }) => DEADLINE_BLOCKS.map((count) => claim(height, height + count)));
}

function measure(runs: readonly Run[], valueSat: bigint) {
  const max = feerateOf(budgetSat(valueSat, false), CLAIM_WEIGHT);
  const outcomes = runs.flatMap((run) => replay(run, max));
  const missed = outcomes.filter(({ paidPerKw }) => paidPerKw === undefined);
  const multiples = outcomes
    .flatMap(({ paidPerKw, cheapestPerKw }) => (paidPerKw === undefined ? [] : [paidPerKw / cheapestPerKw]))
    .sort((a, b) => a - b);
  const multiple = (quantile: number): number => Number(multiples[Math.floor(quantile * multiples.length)]?.toFixed(1));
  const percent = (count: number): number => Number(((100 * count) / outcomes.length).toFixed(2));
  return {
    claims: outcomes.length,
    missed: missed.length,
    missedDeadlines: DEADLINE_BLOCKS.filter((count) => missed.some(({ deadlineBlocks }) => deadlineBlocks === count)),
    missedWithinBudget: missed.filter(({ cheapestPerKw }) => cheapestPerKw <= max).length,
    percentInTime: percent(multiples.length),
    percentByFirstEstimate: percent(outcomes.filter((each) => each.firstPerKw >= each.cheapestPerKw).length),
    paidOverCheapest: { median: multiple(0.5), percentile95: multiple(0.95) },
  };
}

// These are measurements and not targets. If they change, so must those in docs/operating/light-node.md.
describe('claims in a modelled fee spike', () => {
  it('all confirm in time while feerates rise to 30 times over a day', () => {
    const runs = runsOf('rise');
    const both = { claims: 25_368, missed: 0, percentInTime: 100, percentByFirstEstimate: 89.55 };
    expect(measure(runs, 1_000_000n)).toMatchObject({ ...both, paidOverCheapest: { median: 2.3, percentile95: 6.8 } });
    expect(measure(runs, 100_000n)).toMatchObject({ ...both, paidOverCheapest: { median: 2.3, percentile95: 6.6 } });
  });

  it('miss some deadlines after a jump to 100 times, mostly for lack of budget', () => {
    const runs = runsOf('jump');
    expect.soft(measure(runs, 1_000_000n)).toEqual({
      claims: 25_632,
      missed: 2,
      missedDeadlines: [6],
      missedWithinBudget: 2,
      percentInTime: 99.99,
      percentByFirstEstimate: 94.55,
      paidOverCheapest: { median: 2.5, percentile95: 10.7 },
    });
    expect.soft(measure(runs, 100_000n)).toEqual({
      claims: 25_632,
      missed: 346,
      missedDeadlines: [6, 12, 18],
      missedWithinBudget: 26,
      percentInTime: 98.65,
      percentByFirstEstimate: 93.7,
      paidOverCheapest: { median: 2.5, percentile95: 10.3 },
    });
  });
});
