/**
 * Each ending of a stream channel comes out the same, to the satoshi, wherever the process of either side ends.
 * `RUNNEL_CASES` sets the number of crashes for each side of every ending. With 100000, every effect boundary is tried.
 */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { askedCases, askedSeed, effort, sampled } from '../../harness/effort.ts';
import { expectEnding } from '../../harness/streams/endings/books.ts';
import { SIDES } from '../../harness/streams/endings/stage.ts';
import { ENDINGS } from '../../harness/streams/endings/table.ts';

const CRASHES = effort({ usual: 2, thorough: 6 });
const SEED = askedSeed ?? '1';
/** Short endings are always tried at every boundary. The long ones add mostly the commits of empty blocks. */
const FEW_BOUNDARIES = 20;

const endings = askedCases === undefined ? sampled(ENDINGS) : ENDINGS;

function placesAmong(boundaries: number, random: Seeded): number[] {
  if (boundaries <= Math.max(CRASHES, FEW_BOUNDARIES))
    return Array.from({ length: boundaries }, (_, index) => index + 1);
  return Array.from({ length: CRASHES }, () => random.between(1, boundaries));
}

describe.each(endings.map((ending) => [ending.name, ending] as const))('%s', (name, ending) => {
  it.each(SIDES)('ends the same if the %s crashes', async (side) => {
    const boundaries = (await expectEnding(ending, { reorgs: 'none' })).stage.boundariesOf(side);
    for (const at of placesAmong(boundaries, new Seeded(`${name} ${side} ${SEED}`))) {
      const { stage } = await expectEnding(ending, { reorgs: 'none', crash: { side, at } });
      expect(stage.restarts, `restarts after boundary ${at} of ${boundaries}`).toBe(1);
    }
  });
});
