/** Tests the search for gossip peers in whole nodes, beside sleep, restarts and failover. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { faultsOf } from '../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import type { PeerSources } from '../../src/lightning/discovery/peer-sources.ts';
import { Machines } from '../harness/failover/machines.ts';
import { HOUR_MS, Laptop, MINUTE_MS } from './laptop.ts';

/** Returns sources whose seed names these nodes. The nodes that start from now on reach them at the seed's addresses. */
function seedOf({ hub }: Mesh, nodes: readonly MeshNode[], onQuery = (): void => {}): PeerSources {
  const create = hub.network.bind(hub);
  hub.network = (self) => {
    const network = create(self);
    const connect = network.connect.bind(network);
    network.connect = (nodeId, address) => connect(nodeId, address?.startsWith('44.') ? undefined : address);
    return network;
  };
  return {
    seeds: ['seed.test'],
    builtIn: [],
    async askSeed() {
      onQuery();
      return nodes.map(({ nodeId }, index) => ({
        nodeId,
        address: { type: 'ipv4', host: `44.${index}.0.1`, port: 1 },
      }));
    },
    resolve: async () => [],
    mayDial: () => true,
  };
}

it('a new light node finds the graph by itself, and a laptop its peers again after a night', async () => {
  const world = await Laptop.create('found peers', 'p2p');
  const { mesh, laptop, hub, shop } = world;
  const peerSources = seedOf(mesh, [hub, shop]);
  const novice = mesh.add('novice');
  await mesh.outcome(laptop.stop());
  for (const each of [novice, laptop]) {
    each.options = { peerSources };
    each.start();
  }
  await mesh.runFor(MINUTE_MS);
  expect([novice.node.graph.channelCount, laptop.node.peers.isUp(shop.nodeId)]).toEqual([2, true]);
  await mesh.outcome(novice.stop());
  world.fallAsleep();
  await world.pass(HOUR_MS);
  world.wake(5_000);
  await mesh.runFor(2 * MINUTE_MS);
  expect(laptop.node.peers.isUp(shop.nodeId)).toBe(true);
  const paymentHash = await mesh.outcome(mesh.pay(laptop, shop, 1_000_000n));
  await mesh.settle();
  expect([world.statusOf(paymentHash), mesh.problems, faultsOf(mesh)]).toEqual(['succeeded', [], []]);
});

it('a standby asks no seed until it leads', async () => {
  const askers = new Set<string>();
  const site = await Machines.create('found peers', 2, (each) => {
    each.optionsOf = ({ name }) => ({ peerSources: seedOf(each.mesh, [], () => void askers.add(name)) });
  });
  onTestFinished(() => site.end());
  await site.mesh.runFor(20_000);
  const first = site.leader!;
  expect([...askers]).toEqual([first.name]);
  first.kill();
  const second = await site.untilLeader(first);
  await site.mesh.runFor(10_000);
  expect([...askers]).toEqual([first.name, second.name]);
});
