import { expect, it } from 'vitest';
import { dualFlows } from '../harness/foreign/dual-flows.ts';
import { dualEclair } from '../harness/foreign/dual-peers.ts';
import { eventually } from '../harness/foreign/splice-world.ts';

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
});
