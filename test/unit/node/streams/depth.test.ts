// @module-tag long
import { describe, expect, it } from 'vitest';
import { networks } from '../../../../src/daemon/config/written-forms.ts';
import { marginsOf } from '../../../../src/lightning/streams/margins.ts';
import { PeerPair } from '../../../harness/streams/peer-pair.ts';
import { StreamPair } from '../../../harness/streams/stream-pair.ts';

describe('the confirmations that a payee wants', () => {
  it.each(networks)('are 3 by default, but 1 on regtest: %s', (network) => {
    expect(marginsOf(network).confirmations).toBe(network === 'regtest' ? 1 : 3);
  });

  it('are told to paywalls, and counted anew after a reorg', async () => {
    const pair = await StreamPair.create('depth', { confirmations: 3 });
    const { mesh, payee } = pair;
    expect(await pair.ask(payee, 'streamterms', {})).toMatchObject({ confirmations: 3 });
    const purse = await pair.open(1_000n);
    await mesh.mine(1);
    await mesh.reorg(2);
    await mesh.mine(2);
    expect(await pair.shown(payee, purse)).toMatchObject({ state: 'funding', confirmations: 2 });
    await mesh.mine(1);
    expect(await pair.shown(payee, purse)).toMatchObject({ state: 'open', confirmations: 3 });
  });

  it('do not let new channels push out one that a block has', async () => {
    const pair = await StreamPair.create('crowd', { confirmations: 20 });
    for (let count = 0; count < 101; count++) {
      await pair.offer(await pair.fund(), 1_000n);
      if (count % 10 === 0) await pair.mesh.mine(1);
    }
    expect((await pair.ask(pair.payee, 'streams', {})).streams).toHaveLength(101);
  });

  it('keep a peer from paying earlier', async () => {
    const pair = await PeerPair.create('depth', { confirmations: 3 });
    await pair.open();
    for (let depth = 1; depth < 3; depth++) {
      await expect(pair.pay(1_000n)).rejects.toThrow('wants more confirmations');
      await pair.mesh.mine(1);
      await pair.mesh.runFor(1_000);
    }
    expect(await pair.pay(1_000n)).toMatchObject({ totalMsat: 1_000n });
    expect(pair.mesh.problems).toEqual([]);
  });
});
