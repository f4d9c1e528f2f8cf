import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { bringGossip, fetchGossip } from '../../src/devnet/cluster/foreign/lost-gossip.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { signerOf } from '../../src/devnet/testing/simulated/signers.ts';
import { NetworkError } from '../../src/lightning/network/errors.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';

const hostOf = ({ id, options }: NodeProcess) => ({ id, port: options.lightningPort! });

it('visits bring a channel to a node without peers, and leave no peer behind', async () => {
  const cluster = await startTestCluster(3, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }]);
  onTestFinished(() => cluster.stop());
  const [alice, bob, carol] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  const { channels } = await alice.client.graph();
  expect((await carol.client.graph()).channels).toEqual([]);

  // Nobody has the first channel, and the ids do not ascend.
  const gossip = await fetchGossip(hostOf(alice), ['9999x1x0', channels[0]!.shortChannelId]);
  await bringGossip(hostOf(carol), gossip);
  await expect.poll(async () => (await carol.client.graph()).channels, { timeout: 30_000 }).toEqual(channels);
  const aliases = async () => (await carol.client.graph()).nodes.map(({ alias }) => alias ?? '').sort();
  await expect.poll(aliases, { timeout: 30_000 }).toEqual(['alice', 'bob']);
  await expect.poll(async () => (await carol.client.peers()).peers, { timeout: 30_000 }).toEqual([]);

  await expect(fetchGossip({ ...hostOf(alice), id: bob.id }, [])).rejects.toBeInstanceOf(NetworkError);
});

it('a visit gives up on a host that says nothing, and hangs up', async () => {
  const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = { id: hexOf(signerOf('alice').node.nodeId), port: (server.address() as AddressInfo).port };
  await expect(fetchGossip(host, [])).rejects.toBeInstanceOf(NetworkError);
  // A server closes only when its connections have ended.
  await once(server.close(), 'close');
});
