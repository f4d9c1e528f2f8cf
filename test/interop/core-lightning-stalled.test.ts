/** Core Lightning answers pings in one process and keeps its channels in others, which can stand still alone. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { runnelPays } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { coreLightning } from '../harness/foreign/programs.ts';

describe.skipIf(coreLightning.path === undefined || bitcoind === undefined)(
  'a peer that answers pings and never revokes',
  () => {
    let world: ForeignWorld;

    beforeAll(async () => {
      world = await ForeignWorld.start(coreLightning);
      await world.open('runnel');
    });
    afterAll(() => world?.stop());

    it('is connected with anew, and then takes the payment that waited', async () => {
      const { runnel, foreign } = world;
      const stalled = execFileSync('pgrep', ['-g', `${foreign.process.pid}`, '-f', 'lightning_channeld'], {
        encoding: 'utf8',
      })
        .trim()
        .split('\n')
        .map(Number);
      for (const pid of stalled) process.kill(pid, 'SIGSTOP');
      const paid = await runnel.client.pay({ invoice: await foreign.invoice(5_000_000n), timeoutSeconds: 180 });
      expect(paid).toMatchObject({ status: 'succeeded' });
      await runnelPays(world, 1_000_000n);
    });
  },
);
