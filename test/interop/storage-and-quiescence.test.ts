/** Peer storage and quiescence with the nodes of other implementations. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { CoreLightning } from '../harness/foreign/core-lightning.ts';
import { begin, commitmentDues, finish, intoBlock, type Started } from '../harness/foreign/foreign-endings.ts';
import { runnelPays } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { coreLightning, eclair, lnd } from '../harness/foreign/programs.ts';

const WAIT_MS = 60_000;

describe.each([
  { program: lnd, args: [], stores: false },
  { program: coreLightning, args: [], stores: true },
  { program: eclair, args: ['-Declair.features.option_provide_storage=optional'], stores: true },
])('$program.name', ({ program, args, stores }) => {
  describe.skipIf(program.path === undefined || bitcoind === undefined)('with Runnel', () => {
    let world: ForeignWorld;
    let started: Started;

    beforeAll(async () => {
      world = await ForeignWorld.start(program, args);
      started = await begin(world, 'runnel');
    });
    afterAll(() => world?.stop());

    async function reconnect(): Promise<void> {
      await world.runnel.client.disconnect({ nodeId: world.foreign.nodeId, force: true });
      await world.linked();
    }

    const shown = (what: string, holds: (shown: Awaited<ReturnType<typeof ask>>) => boolean): Promise<void> =>
      waitUntil(what, WAIT_MS, async () => {
        const answer = await ask();
        return holds(answer) ? undefined : JSON.stringify(answer);
      });
    const ask = () => world.runnel.client.peerbackups();

    it('answers stfu, and goes on after the next connection', async () => {
      const quiescent = await world.runnel.client.quiesce({ channel: started.channel.channelId });
      expect(quiescent).toMatchObject({ initiator: 'local' });
      await reconnect();
    });

    it.runIf(program === coreLightning)('gets its stfu answered', async () => {
      const { foreign, runnel } = world;
      if (!(foreign instanceof CoreLightning)) throw new Error('expected Core Lightning');
      await foreign.call('dev-quiesce', { id: runnel.id });
      const { stateValue } = await runnel.client.channel({ channel: started.channel.channelId });
      expect(stateValue).toMatchObject({ quiescence: { paused: 'responder' } });
      await reconnect();
    });

    it('takes a payment afterwards', async () => {
      await runnelPays(world, 10_000_000n);
      await world.balancesAgree(started.channel);
      started = { ...started, channel: await world.runnel.client.channel({ channel: started.channel.channelId }) };
    });

    it(stores ? 'stores the backup, and returns it' : 'offers no storage', async () => {
      await shown('the copy is sent', ({ copies }) => copies[0]?.state === (stores ? 'current' : 'unsupported'));
      if (!stores) return;
      await reconnect();
      await shown('the copy is returned', ({ copies }) => copies[0]?.returnedAt !== undefined);
    });

    it.runIf(program === coreLightning)('gets its own blob back', async () => {
      await shown('Runnel holds a blob', ({ numHeld }) => numHeld === 1);
      await reconnect();
      const { foreign } = world;
      if (!(foreign instanceof CoreLightning)) throw new Error('expected Core Lightning');
      // It keeps a returned blob under this key once it has decrypted it (`plugins/chanbackup.c`).
      await expect
        .poll(() => foreign.call('listdatastore', { key: ['chanbackup', 'latestscb'] }), { timeout: WAIT_MS })
        .toMatchObject({ datastore: [{ hex: expect.any(String) }] });
    });

    it.runIf(stores)('gives Runnel, which has only its seed, its money back', async () => {
      await world.stopNode('runnel');
      await world.restore('runnel', { hasBackup: false });
      await world.connect();
      await shown('the channel is restored', ({ restores }) => restores[0]?.state === 'done');
      await intoBlock(world);
      await finish(world, started, commitmentDues(world, started, 'foreign'));
    });
  });
});
