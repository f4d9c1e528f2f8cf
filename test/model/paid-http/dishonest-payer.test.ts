/**
 * A dishonest payer before the real paywall and node. Whatever it does, the seller serves and announces no more than it
 * collects in the end, on chain and by Lightning: "Who trusts whom" in docs/building/paid-http.md, and "Who can lose what" in
 * docs/building/streams.md. Reorgs and old copies of data are not among its moves: test/endings/streams has those.
 */
// @module-tag long
import { afterAll, expect, it } from 'vitest';
import { dishonestPayer } from '../../harness/dishonest/payer/life.ts';
import { playSeed, seedsOf, Tally } from '../../harness/dishonest/seeds.ts';
import { World } from '../../harness/dishonest/world.ts';

const USUAL_SEEDS = 6;
/** These are the first seeds that find a total announced too early, and a cheap key that buys a dear answer. */
const KNOWN_SEEDS = [15, 19];
const drawn = seedsOf({ usual: USUAL_SEEDS, thorough: 300 });
const seeds = drawn.length < USUAL_SEEDS ? drawn : [...new Set([...drawn, ...KNOWN_SEEDS])];
const tally = new Tally();
const world = await World.start();
const model = await dishonestPayer(world, tally);
afterAll(() => world.mesh.stop());

it.each(seeds)('the seller collects all that it gives, seed %i', (seed) => playSeed(model, seed));

it.skipIf(seeds.length < USUAL_SEEDS)(
  'the seeds together reach sales on credit and by channel, announced payments, refunds and collected channels',
  () => {
    expect(tally.missing(['served on credit', 'served by channel', 'announced', 'refunded', 'collected'])).toEqual([]);
  },
);
