import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { runCommandLine } from '../../src/cli/main.ts';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import { FeeMarket } from '../../src/devnet/testing/hostile/market.ts';
import { lifeOf } from '../../src/devnet/testing/hostile/moves.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { FeeReserve } from '../../src/lightning/fees/fee-reserve.ts';
import { effort, longAfter } from '../harness/effort.ts';

const LIVES = effort('RUNNEL_HOSTILE_LIVES', { quick: 12, thorough: 500 });
/** In these lives a close without a deadline competes for a poor wallet's coins, or the reserve is unconfirmed change in pieces. */
const SHORT_OF_COINS = [5_565, 8_545, 9_848];
const TIMEOUT_MS = 120_000;

const calmMarket = (): FeeMarket => new FeeMarket({ usualPerKw: 1_000, floorPercent: 50 }, new Seeded('market'));

describe('the hostile world', { timeout: TIMEOUT_MS }, () => {
  const seeds = [...Array.from({ length: LIVES }, (_, index) => index + 1), ...SHORT_OF_COINS];
  for (const [index, seed] of seeds.entries())
    it(`takes nothing from the node in life ${seed}`, longAfter(5, index), async () => {
      const { faults, story } = await playLife(lifeOf(seed), {});
      expect(faults, story).toEqual([]);
    });

  it('names each seed in which a node loses a forward that it took without coins', { tags: 'long' }, async () => {
    const careless = vi.spyOn(FeeReserve.prototype, 'fault').mockReturnValue(undefined);
    onTestFinished(() => careless.mockRestore());
    const printed = { out: '', err: '' };
    const status = await runCommandLine(
      ['simulate', 'hostile-channels', '--seed', '40', '--seeds', '2', '--keep-going'],
      {
        environment: {},
        out: (text) => void (printed.out += String(text)),
        err: (text) => void (printed.err += text),
      },
    );
    expect(status).toBe(1);
    expect(printed.err).toMatch(/^seed 40 fails: bob lost [0-9]+ sat of a forward/m);
    expect(printed.out).toContain('1 seed passed');
    expect(printed.out).toContain('These seeds failed: 40\n');
    expect(printed.out).toMatch(/runnel simulate hostile-channels --seed 40 --steps [0-9]/);
  });

  it('tells the same story for the same seed', async () => {
    const [first, again] = [
      await playLife(lifeOf(3), { tellsStory: true }),
      await playLife(lifeOf(3), { tellsStory: true }),
    ];
    expect(first.story).toMatch(/step 1: [^]*bob is due/);
    expect(again).toEqual(first);
  });
});

describe('the fee market', () => {
  it('has estimates that do not know of a spike before its blocks', () => {
    const market = calmMarket();
    const before = market.estimatePerKw(2);
    market.spike({ times: 20, riseBlocks: 1, blocks: 100 });
    expect(market.estimatePerKw(2)).toBe(before);
    for (let block = 0; block < 6; block++) market.next();
    expect(market.estimatePerKw(2)).toBeGreaterThan(15_000);
    expect(market.estimatePerKw(144)).toBeLessThan(1_500);
  });

  it('raises the floor in a spike, and lowers it afterwards', () => {
    const market = calmMarket();
    market.spike({ times: 20, riseBlocks: 1, blocks: 30 });
    for (let block = 0; block < 30; block++) market.next();
    expect(market.floorPerKw).toBeGreaterThan(7_000);
    for (let block = 0; block < 30; block++) market.next();
    expect(market.floorPerKw).toBeLessThan(1_000);
  });

  it('gives estimates again after it has lost them', () => {
    const market = calmMarket();
    market.loseEstimates(1);
    expect(market.estimatePerKw(6)).toBeUndefined();
    market.next();
    expect(market.estimatePerKw(6)).toBeGreaterThan(0);
  });
});
