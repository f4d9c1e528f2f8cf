// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';

const SHOP = { name: 'shop', empty: true, peers: ['alice'], liquidity: { maxPriceSat: '10 000' } } as const;

describe('a mesh with a provider and an empty node', () => {
  it('lets the empty node be paid, with balanced books', async () => {
    const mesh = await startMesh({
      seed: 'liquidity',
      nodes: ['alice', { name: 'hub', provider: { capitalSat: '0.2 btc' } }, SHOP],
      channels: [['alice', 'hub']],
    });
    onTestFinished(() => mesh.stop());
    const [alice, hub] = [mesh.node('alice'), mesh.node('hub')];
    expect((await hub.balance()).onchain.confirmedSat).toBeGreaterThan(20_000_000n);
    await expect(mesh.addNode({ name: 'kiosk', peers: 'nobody' })).rejects.toThrow('no node named nobody');

    for (const shop of [mesh.node('shop'), await mesh.addNode({ ...SHOP, name: 'kiosk', peers: 'alice' })]) {
      expect((await shop.utxos()).utxos).toEqual([]);
      const { invoice, jit } = await shop.invoice({ amountMsat: 50_000_000n, description: 'coffee' });
      expect(jit?.provider).toBe(hub.nodeId);
      expect((await alice.pay({ invoice })).status).toBe('succeeded');
    }
    await mesh.settle();
    for (const node of mesh.nodes) expect((await node.books()).isBalanced).toBe(true);
    expect(await mesh.faults()).toEqual([]);

    await mesh.removeChannel('hub', 'kiosk');
    await mesh.removeNode('alice');
    const { nodes, channels } = topologyOf(await mesh.topology());
    expect(nodes[1]).toMatchObject({ name: 'shop', empty: true, peers: [] });
    expect(channels).toMatchObject([{ from: 'hub', to: 'shop', private: true }]);
  });

  it('refuses peers that are not other nodes of the topology', () => {
    expect(() => topologyOf({ nodes: [SHOP] })).toThrow('alice is not among the nodes');
    expect(() => topologyOf({ nodes: [{ name: 'shop', peers: 'shop' }] })).toThrow('other nodes than shop itself');
  });
});
