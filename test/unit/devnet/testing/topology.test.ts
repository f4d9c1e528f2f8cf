// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startMesh, type MeshOptions, type TestNode } from '../../../../src/devnet/testing/testing.ts';
import { readTopology } from '../../../../src/devnet/topology/file.ts';

const SHOP = join(import.meta.dirname, '../../../../examples/topologies/shop.yaml');

async function started<const Options extends MeshOptions>(options: Options) {
  const mesh = await startMesh({ seed: 'topology', ...options });
  onTestFinished(() => mesh.stop());
  return mesh;
}

async function pay(payer: TestNode, payee: TestNode, amountMsat: bigint): Promise<bigint> {
  const { invoice = '' } = await payee.invoice({ amountMsat, description: 'coffee' });
  const { status, feeMsat } = await payer.pay({ invoice });
  expect(status).toBe('succeeded');
  return feeMsat;
}

describe('the topology of a mesh in one process', () => {
  it('is that of its file, and a file out of it starts an equal mesh', async () => {
    const mesh = await started({ file: SHOP });
    const given = await readTopology(SHOP);
    const found = await mesh.topology();
    expect(found.nodes).toEqual(given.nodes);
    expect(new Set(found.channels)).toEqual(new Set(given.channels));
    expect(await pay(mesh.node('alice'), mesh.node('shop'), 10_000_000n)).toBe(1_000n + 15_000n);
    expect(await pay(mesh.node('alice'), mesh.node('phone'), 10_000_001n)).toBe(2_000n);
    expect((await mesh.node('alice').graph()).channels).toHaveLength(2);
    await mesh.node('shop').setpolicy({ followBalance: true, minPpm: 5, maxPpm: 50, cltvExpiryDelta: 99 });

    const folder = mkdtempSync(join(tmpdir(), 'runnel-topology-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'saved.yaml');
    await mesh.saveTopology(file);
    await mesh.saveTopology(file);
    writeFileSync(join(folder, 'shop.mesh'), 'keys');
    await expect(mesh.saveTopology(join(folder, 'shop.mesh'))).rejects.toThrow('it exists: choose a new name');
    const saved = await mesh.topology();
    expect(saved.channels[0]).toMatchObject({
      pushMsat: 510_000_000n,
      policies: { shop: { followMinPpm: 5, followMaxPpm: 50, cltvExpiryDelta: 99 } },
    });
    expect(await (await started({ file })).topology()).toEqual(saved);
  });

  it('has channels that both sides fund, beside others of the same nodes', async () => {
    const together = { from: 'alice', to: 'bob', contributionSat: '30%' };
    const mesh = await started({
      nodes: ['alice', { name: 'bob', empty: true }],
      channels: [['alice', 'bob', 200_000n], together],
    });
    await mesh.addChannel({ ...together, contributionSat: 900_000n });
    const { channels } = await mesh.node('bob').channels();
    expect(channels.map((each) => [each.connection, each.capacitySat, each.dualFunding?.localContributionSat])).toEqual(
      [
        ['online', 200_000n, undefined],
        ['online', 1_000_000n, 300_000n],
        ['online', 1_000_000n, 900_000n],
      ],
    );
    expect((await mesh.topology()).channels.map((each) => each.contributionSat)).toEqual([
      undefined,
      300_000n,
      900_000n,
    ]);
    expect((await mesh.node('bob').getinfo()).dualFunding).toBeUndefined();
    await pay(mesh.node('bob'), mesh.node('alice'), 800_000_000n);
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
  });

  it('gains and loses nodes and channels, also over a revert, and no millisatoshi is lost', async () => {
    const mesh = await started({ channels: [['alice', 'bob']] });
    const before = await mesh.snapshot();
    const carol = await mesh.addNode({ name: 'carol', channel: { minDepth: 8 } });
    await mesh.addChannel({ from: 'bob', to: 'carol', pushMsat: 0, policies: { bob: { feeBaseMsat: 7, feePpm: 0 } } });
    expect(await pay(mesh.alice, carol, 50_000_123n)).toBe(7n);
    await mesh.addChannel(['alice', 'carol', '0.002 btc']);
    await mesh.addChannel(['carol', 'alice', 300_000n]);
    await mesh.removeChannel('alice', carol);
    expect(await pay(mesh.alice, carol, 1_000_000n)).toBe(7n);
    const withCarol = await mesh.snapshot();

    await mesh.removeNode('carol');
    expect(mesh.nodes.map(({ name }) => name)).toEqual(['alice', 'bob']);
    expect((await mesh.topology()).channels).toHaveLength(1);
    expect((await mesh.bob.peers()).peers.filter(({ connected }) => connected)).toHaveLength(1);
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
    await expect(carol.getinfo()).rejects.toMatchObject({ code: 'unreachable' });

    await mesh.addNode('carol');
    await mesh.addChannel(['carol', 'alice']);
    expect(await pay(carol, mesh.bob, 1_000_000n)).toBe(1_100n);
    await mesh.revert(before);
    expect(mesh.nodes).toHaveLength(2);
    await mesh.revert(withCarol);
    expect(await pay(mesh.alice, carol, 1_000_000n)).toBe(7n);
  });

  it('refuses a change that cannot be made, and stays as it is', async () => {
    const mesh = await started({ nodes: ['alice', 'bob', 'carol'], channels: [['alice', 'bob']] });
    const before = await mesh.topology();
    await expect(mesh.addNode('bob')).rejects.toMatchObject({ code: 'node_exists' });
    await expect(mesh.addNode('Bob!')).rejects.toMatchObject({ code: 'invalid_topology' });
    await expect(mesh.addChannel(['alice', 'dave'])).rejects.toThrow('no node dave');
    await expect(mesh.addChannel(['alice', 'carol', '1 btc'])).rejects.toThrow('channel.maxFundingSat');
    await expect(mesh.addChannel({ from: 'alice', to: 'carol', pushMsat: '99.99%' })).rejects.toThrow(
      'alice could not open a channel of 1\u202f000\u202f000 sat with carol',
    );
    await expect(mesh.removeChannel('alice', 'carol')).rejects.toMatchObject({ code: 'unknown_channel' });
    await mesh.kill('bob');
    await expect(mesh.removeNode('alice')).rejects.toMatchObject({ code: 'node_down', hint: 'restart bob first' });
    await mesh.restart('bob');
    expect(await mesh.topology()).toEqual(before);
    await expect(startMesh({ file: SHOP, nodes: ['alice'] })).rejects.toMatchObject({ code: 'invalid_options' });
  });
});
