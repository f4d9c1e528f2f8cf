/** Runnel or a foreign node goes back to an old state here, or loses all but its seed and its backup. */
import { afterAll, beforeAll, describe, it } from 'vitest';
import { begin, commitmentDues, finish, forceClose, intoBlock } from './foreign-endings.ts';
import { claim, runnelPays } from './foreign-payments.ts';
import { ForeignWorld, otherSide, type Side } from './foreign-world.ts';
import type { ForeignProgram } from './programs.ts';

export function lossFlows(program: ForeignProgram): void {
  describe.each<Side>(['foreign', 'runnel'])('where the %s node', (loser) => {
    const honest = otherSide(loser);
    let world: ForeignWorld;

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      await world.openBeyond(honest);
    });
    afterAll(() => world?.stop());

    it('publishes a revoked state with an HTLC, the other takes all of it', async () => {
      const started = await begin(world, 'runnel', [{ from: loser, amountMsat: 50_000_000n, isClaimed: true }]);
      await world.stopNode(loser);
      world.keepData(loser);
      await world.startNode(loser);
      await world.linked();
      for (const each of started.underway) claim(world, each);
      await world.balancesAgree(started.channel);
      await world.stopNode(loser);
      world.goBackToKeptData(loser);
      await world.stopNode(honest);
      await world.startNode(loser);
      await forceClose(world, loser, started.channel);
      await world.startNode(honest);
      await finish(world, { ...started, underway: [] }, commitmentDues(world, started, loser, true), loser);
    });

    it('loses all but its seed and its backup, both have their money', async () => {
      const started = await begin(world, 'runnel');
      await world.stopNode(loser);
      await world.restore(loser);
      if (loser === 'foreign' && world.foreign.hasWholeBackup) {
        await world.linked();
        await runnelPays(world, 10_000_000n);
        return world.balancesAgree(started.channel);
      }
      // The other one closes.
      await intoBlock(world);
      await finish(
        world,
        started,
        commitmentDues(world, started, honest),
        world.foreign.isPaidOnceRestored ? undefined : loser,
      );
    });
  });
}
