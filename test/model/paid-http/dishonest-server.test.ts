/**
 * A dishonest server before the real payer, which has a node, a purse or both. Whatever the server does, the buyer pays
 * no more than its budget, and loses no more than "Who trusts whom" in docs/building/paid-http.md says.
 */
// @module-tag long
import { afterAll, expect, it } from 'vitest';
import { playSeed, seedsOf, Tally } from '../../harness/dishonest/seeds.ts';
import { dishonestServer } from '../../harness/dishonest/server/life.ts';
import { World } from '../../harness/dishonest/world.ts';

const USUAL_SEEDS = 40;
const seeds = seedsOf({ usual: USUAL_SEEDS, thorough: 300 });
const tally = new Tally();
const world = await World.start();
const model = dishonestServer(world, tally);
afterAll(() => world.mesh.stop());

it.each(seeds)('the buyer loses no more than it has risked, seed %i', (seed) => playSeed(model, seed));

it.skipIf(seeds.length < USUAL_SEEDS)(
  'the seeds together reach signed totals, payments, streamed answers, refunds, overcharges and an exceeded budget',
  () => {
    expect(tally.missing(['signed', 'paid', 'flowed', 'refunded', 'overcharged', 'budget_exceeded'])).toEqual([]);
  },
);
