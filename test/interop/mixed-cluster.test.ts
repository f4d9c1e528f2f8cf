/** Runs a mesh with a node of each implementation that this machine has, in a line between two nodes of Runnel. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { implementations } from '../../src/devnet/cluster/choices.ts';
import { findProgram } from '../../src/devnet/cluster/foreign/mixed.ts';
import { startMesh, type TestMesh } from '../../src/devnet/testing/testing.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const PATIENCE = { timeout: 120_000, interval: 1_000 };
const FEE = { feeBaseMsat: 2_000n, feePpm: 0 };

/** Each node is named after its implementation. */
const found = implementations.filter((implementation) => findProgram(implementation) !== undefined);
const line = ['alice', ...found, 'bob'];
const before = (name: string): string => line[line.indexOf(name) - 1]!;

describe.skipIf(found.length === 0 || bitcoind === undefined)('a mixed mesh', () => {
  let mesh: TestMesh;
  const pay = async (from: string, to: string) => {
    const { invoice } = await mesh.node(to).invoice({ amountMsat: 1_234_567n });
    return mesh.node(from).pay({ invoice, maxFeeMsat: 50_000n, timeoutSeconds: 20 });
  };
  const across = async () => (await pay('alice', 'bob')).status;
  const linkOf = async (name: string, peer: string) =>
    (await mesh.node(name).channels({ nodeId: mesh.node(peer).nodeId })).channels[0]?.connection;

  beforeAll(async () => {
    compilePrograms();
    mesh = await startMesh({
      processes: true,
      nodes: ['alice', ...found.map((implementation) => ({ name: implementation, implementation })), 'bob'],
      channels: line.slice(1).map((to) => ({ from: before(to), to, policies: { [before(to)]: FEE } })),
    });
  });
  afterAll(() => mesh?.stop());

  it('pays through all of them, at the fees of its topology', async () => {
    const fees = async () =>
      (await mesh.node('alice').route({ nodeId: mesh.node('bob').nodeId, amountMsat: 1_234_567n })).routes[0]?.feeMsat;
    await expect.poll(fees, PATIENCE).toBe(2_000n * BigInt(found.length));
    const { attempts } = await pay('alice', 'bob');
    expect(attempts.at(-1)?.route.hops.map(({ nodeId }) => nodeId)).toEqual(
      line.slice(1).map((name) => mesh.node(name).nodeId),
    );
    for (const name of found) {
      await expect.poll(async () => (await mesh.node(name).overview()).fees.totalMsat, PATIENCE).toBe(2_000n);
    }
  });

  describe.each(found)('%s', (name) => {
    it('pays, and tells when it is paid', async () => {
      expect(await pay(name, 'alice')).toMatchObject({ status: 'succeeded', amountMsat: 1_234_567n });
      const events = await mesh.node(name).events(['invoice']);
      const { paymentHash } = await pay('bob', name);
      expect((await events.next()).value).toMatchObject({ paymentHash, status: 'paid', receivedMsat: 1_234_567n });
      events.close();
    });

    it('stays cut off when it starts again behind a partition', async () => {
      await mesh.partition([name]);
      await mesh.restart(name);
      for (let looks = 0; looks < 10; looks++) {
        await mesh.wait(1_000);
        expect((await mesh.node(name).getinfo()).numActiveChannels).toBe(0);
      }
      await mesh.heal();
      await expect.poll(across, PATIENCE).toBe('succeeded');
    });

    it('forwards again after a kill', async () => {
      await mesh.kill(name);
      await expect.poll(() => linkOf(before(name), name), PATIENCE).toBe('offline');
      await mesh.restart(name);
      await expect.poll(across, PATIENCE).toBe('succeeded');
    });
  });

  it('has no faults once all have closed a channel', async () => {
    await mesh.settle();
    for (const name of found) {
      const { channels } = await mesh.node(name).channels({ nodeId: mesh.node(before(name)).nodeId });
      await mesh.node(name).close({ channel: channels[0]!.channelId });
    }
    await mesh.settle();
    expect((await mesh.node('alice').channels({ state: 'normal' })).channels).toEqual([]);
    expect(await mesh.faults()).toEqual([]);
  });
});
