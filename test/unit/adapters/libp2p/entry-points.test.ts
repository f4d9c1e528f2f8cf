/** An entry point comes from an untrusted link, and may name any node id. On real sockets of 127.0.0.1. */
// @module-tag long
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { createLibp2pNetwork, type Libp2pNetworkOptions } from '../../../../src/adapters/libp2p/libp2p-network.ts';
import type { Network } from '../../../../src/lightning/network/network.ts';

async function start(
  name: string,
  options: Partial<Libp2pNetworkOptions> = {},
  linked: string[] = [],
): Promise<Network> {
  const network = createLibp2pNetwork({
    privateKey: createHash('sha256').update(name).digest(),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    chainHash: new Uint8Array(32),
    ...options,
  });
  await network.start({
    onPeerConnected: (nodeId) => void linked.push(nodeId),
    onPeerDisconnected() {},
    onPeerAddress() {},
    onMessage() {},
    onGossip: async () => 'ignore',
    onGossipDistrusted: () => true,
    isKept: () => true,
    async *onSyncRequest() {},
  });
  onTestFinished(() => network.stop());
  return network;
}

/** Accepts connections, as `join` checks, and never answers. */
async function silentAddress(): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {}))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`;
}

it('silent entry points with the id of a channel peer do not keep the node from that peer', async () => {
  const peer = await start('peer');
  const addresses = await Promise.all(Array.from({ length: 5 }, silentAddress));
  const entryPoints = addresses.map((address) => ({ nodeId: peer.nodeId, address }));
  const node = await start('node', { entryPoints: () => entryPoints });
  await sleep(200);
  await expect(node.connect(peer.nodeId, peer.listenAddresses()[0])).resolves.toBeUndefined();
});

it('a node links with an entry point, but not with another node at its address', async () => {
  const [peer, other] = [await start('peer'), await start('other')];
  const [address = ''] = peer.listenAddresses();
  const linked: string[] = [];
  const entryPoints = () => [other, peer].map(({ nodeId }) => ({ nodeId, address }));
  await start('node', { entryPoints }, linked);
  await expect.poll(() => linked).toEqual([peer.nodeId]);
});
