// @module-tag long
import { describe, expect, it } from 'vitest';
import { noEffects } from '../../src/devnet/testing/hostile/effects.ts';
import { playLife } from '../../src/devnet/testing/hostile/life.ts';
import type { LifePlan } from '../../src/devnet/testing/hostile/moves.ts';
import { featuresOf } from '../../src/devnet/testing/hostile/owners/members.ts';
import { wholeLifeOf } from '../../src/devnet/testing/hostile/owners/moves.ts';
import { sellingLifeOf } from '../../src/devnet/testing/hostile/owners/sale-moves.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { effort } from '../harness/effort.ts';

const LIVES = effort('RUNNEL_WHOLE_LIVES', { quick: 6, thorough: 300 });
/** In these lives the rarer moves take effect. `runnel simulate hostile --seed <n>` prints the effects of a seed. */
const RARE_MOVES = [590, 738, 1_588, 1_731, 1_915, 1_934];
const SEEDS = [...new Set([...Array.from({ length: LIVES }, (_, index) => index + 1), ...RARE_MOVES])];
/**
 * These lives of `hostile-sales` have each kind of sale. In the first one a peer keeps a higher reserve after a splice. In
 * the last one a penalty must be broadcast while the commitment of another channel is withheld.
 */
const SALES = [39, 126, 129, 148];

describe('the hostile world with all features', { timeout: 240_000 }, () => {
  const totals: Record<string, number> = noEffects();

  async function expectNoFault(plan: LifePlan): Promise<void> {
    const { faults, story, effects = {} } = await playLife(plan, {});
    for (const [kind, count] of Object.entries(effects)) totals[kind]! += count;
    expect(faults, story).toEqual([]);
  }

  it.each(SEEDS)('takes nothing from an honest node in life %d', (seed) => expectNoFault(wholeLifeOf(seed)));

  it.each(SALES)('has no fault in life %d with sales', (seed) => expectNoFault(sellingLifeOf(seed)));

  it('has seen each move take effect in these lives', () => {
    expect(Object.keys(totals).filter((kind) => totals[kind] === 0)).toEqual([]);
  });

  it('turns most features on in a good share of lives', () => {
    const sizes = Array.from({ length: 1_000 }, (_, seed) => featuresOf(new Seeded(`features ${seed}`)).size);
    expect(sizes.filter((size) => size >= 8).length).toBeGreaterThan(300);
    expect(sizes.filter((size) => size <= 2).length).toBeGreaterThan(150);
  });
});
