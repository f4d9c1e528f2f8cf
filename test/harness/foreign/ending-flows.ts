/** Channels between Runnel and a foreign node end here in each of the ways that both nodes survive. */
import { afterAll, beforeAll, describe, it } from 'vitest';
import { playForcedEnd, playMutualEnd, type PendingHtlc } from './foreign-endings.ts';
import { ForeignWorld, type Side } from './foreign-world.ts';
import type { ForeignProgram } from './programs.ts';

const SIDES: readonly Side[] = ['runnel', 'foreign'];
const FLOOR = { runnel: 253, foreign: 253 };
/** Fees rise for both sides alike, or not. */
const MOVED_FEES = [
  { runnel: 10_000, foreign: 10_000 },
  { runnel: 4_000, foreign: 2_000 },
  { runnel: 2_000, foreign: 4_000 },
];
const HTLCS: readonly PendingHtlc[] = [
  { from: 'runnel', amountMsat: 11_000_000n, isClaimed: true },
  { from: 'runnel', amountMsat: 12_000_000n, isClaimed: false },
  { from: 'foreign', amountMsat: 13_000_000n, isClaimed: true },
  { from: 'foreign', amountMsat: 14_000_000n, isClaimed: false },
  { from: 'runnel', amountMsat: 300_000n, isClaimed: false },
  { from: 'foreign', amountMsat: 200_000n, isClaimed: false },
];

export function endingFlows(program: ForeignProgram): void {
  describe('channels that end', () => {
    let world: ForeignWorld;

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      await world.openBeyond('runnel', 'foreign');
    });
    afterAll(() => world?.stop());

    describe.each(SIDES)('and that the %s node opened', (opener) => {
      it.each(SIDES.flatMap((beginner) => MOVED_FEES.map((satPerKw) => ({ beginner, satPerKw }))))(
        'close as both agree where $beginner begins, at $satPerKw.runnel and $satPerKw.foreign sat per kw',
        ({ beginner, satPerKw }) => playMutualEnd(world, { opener, beginner, satPerKw }),
      );

      it.each(SIDES)('close at the floor where the %s node begins, and only the opener has money', (beginner) =>
        playMutualEnd(world, { opener, beginner, satPerKw: FLOOR, pushMsat: 0n }),
      );

      it.each(SIDES)('close where the %s node begins, once the HTLCs that pend are resolved', (beginner) =>
        playMutualEnd(world, { opener, beginner, satPerKw: FLOOR, htlcs: HTLCS }),
      );

      it.each(SIDES)('are closed by force by the %s node with HTLCs both ways', (closer) =>
        playForcedEnd(world, { opener, closer, htlcs: HTLCS }),
      );
    });

    it.each(SIDES)('are closed by force by the %s node with HTLCs both ways, and Runnel is killed', (closer) =>
      playForcedEnd(world, { opener: closer, closer, htlcs: HTLCS, isKilled: true }),
    );

    it('close sooner where Runnel raises the fee', () =>
      playMutualEnd(world, { opener: 'runnel', beginner: 'runnel', satPerKw: FLOOR, bumpedSatPerKw: 5_000 }));
  });
}
