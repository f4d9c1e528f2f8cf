import { describe, expect, it } from 'vitest';
import { dualFlows } from '../harness/foreign/dual-flows.ts';
import { dualEclair } from '../harness/foreign/dual-peers.ts';
import { OPENER_SAT, txidOf } from '../harness/foreign/dual-world.ts';
import type { Eclair } from '../harness/foreign/eclair.ts';
import { eventually } from '../harness/foreign/eventually.ts';
import type { Side } from '../harness/foreign/foreign-world.ts';

dualFlows(dualEclair, (dual) => {
  // BOLT 2 has no push in open_channel2. eclair names one in a record of its own, so the commitments differ.
  it('by eclair with a push fails before anything is broadcast', async () => {
    const { runnel, foreign, chain } = dual.world;
    await dual.connect();
    const txid = await dual.ask('foreign', 400_000_000n);
    await eventually(async () => {
      expect(await dual.unconfirmed()).toBeUndefined();
      expect((await runnel.client.balance()).onchain.reservedSat).toBe(0n);
    });
    expect([await foreign.channels(), await chain.mempool()]).toEqual([[], expect.not.arrayContaining([txid])]);
  });

  it('by eclair with taproot is refused, and the connection stays', async () => {
    const { runnel, foreign } = dual.world;
    await dual.connect();
    const terms = { fundingSatoshis: `${OPENER_SAT}`, channelType: 'simple_taproot_channel', announceChannel: 'false' };
    expect(await (foreign as Eclair).call('open', { nodeId: runnel.id, ...terms })).toMatch(/channel.type/);
    expect([await dual.unconfirmed(), await foreign.isConnected(runnel.id)]).toEqual([undefined, true]);
  });

  describe.each<Side>(['runnel', 'foreign'])('by the %s node', (opener) => {
    const restartRunnel = (): Promise<void> => dual.world.runnel.kill().then(() => dual.world.runnel.restart());

    it("goes on after eclair's commitment_signed is lost, and Runnel is killed", async () => {
      await dual.connect();
      const channel = await dual.cutOff('foreign', ['signing'], () => dual.ask(opener));
      await restartRunnel();
      await dual.reconnect();
      await dual.close(opener, await dual.confirm(await dual.broadcast(txidOf(channel))));
    });

    it.each([false, true])(
      'goes on with an RBF attempt whose commitment_signed is lost (Runnel is killed: %s)',
      async (isKilled) => {
        const { world } = dual;
        const first = await dual.begin(opener);
        await dual.mineAbove(Infinity, dualEclair.blocksBetweenAttempts);
        const feeratePerKw = 1_500;
        const { stateValue } = await dual.cutOff('foreign', ['signing'], () =>
          opener === 'runnel'
            ? world.runnel.client.bumpfee({ txid: txidOf(first), feeratePerKw })
            : dualEclair.replace(world, first, feeratePerKw),
        );
        expect(stateValue).toMatchObject({ funding: { signing: 'awaitingCommitment' } });
        if (isKilled) await restartRunnel();
        await dual.reconnect();
        await dual.close(opener, await dual.confirm(await dual.replaced(first)));
      },
    );
  });
});
