// @module-tag long
import type { Connection, ConnectionGater } from '@libp2p/interface';
import { secp256k1 as noble } from '@noble/curves/secp256k1.js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createNode, nodeKey } from '../../../../src/adapters/libp2p/create-node.ts';
import { DhtRefresh } from '../../../../src/adapters/libp2p/dht-refresh.ts';
import { GossipTopic } from '../../../../src/adapters/libp2p/gossip-topic.ts';
import { closeIdleConnections, GOSSIP_CONNECTIONS } from '../../../../src/adapters/libp2p/idle-connections.ts';
import { LookupRate, LOOKUPS_OF_ALL, LOOKUPS_PER_PEER } from '../../../../src/adapters/libp2p/lookup-rate.ts';
import { nodeIdOf } from '../../../../src/adapters/libp2p/node-ids.ts';
import { limitRecipients } from '../../../../src/adapters/libp2p/patches/gossip-peers.ts';
import {
  compressSecp256k1PublicKey,
  validateSecp256k1PublicKey,
} from '../../../../src/adapters/libp2p/patches/key-checks.ts';
import { keepPinging } from '../../../../src/adapters/libp2p/patches/pings.ts';
import { Tasks } from '../../../../src/common/runtime/tasks.ts';
import { settled, VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { defaultMeshLimits } from '../../../../src/lightning/network/limits.ts';
import { fake } from '../../../harness/fakes.ts';

const topic = 'gossip';
const HOUR_MS = 3_600_000;

async function started(key: number, clock = new VirtualClock()) {
  const node = await createNode({
    privateKey: nodeKey(new Uint8Array(32).fill(key)),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    announce: [],
    topic,
    clock,
    limits: { ...defaultMeshLimits, pingTimeoutMs: 100 * HOUR_MS },
    misbehavingPeers: { isDistrusted: () => false, isRefused: () => false },
    isKept: () => false,
  });
  await node.start();
  onTestFinished(() => node.stop());
  return node;
}

it('a refresh drops a dead contact, whose record then expires while that of a connected peer stays', async () => {
  const clock = new VirtualClock();
  const [node, alive, dead] = [await started(1, clock), await started(2), await started(3)];
  const { routingTable } = node.services.dht as unknown as { routingTable: { size: number } };
  for (const peer of [alive, dead]) await node.dial(peer.getMultiaddrs());
  await expect.poll(() => routingTable.size).toBe(2);
  await dead.stop();
  const tasks = new Tasks(clock);
  new DhtRefresh(node, clock, tasks, HOUR_MS).soon();
  clock.advance(5 * 60_000);
  await expect.poll(() => tasks.timeOf('refresh')).toBe(clock.now() + HOUR_MS);
  expect(routingTable.size).toBe(1);
  tasks.stop();
  clock.advance(3 * HOUR_MS);
  await node.peerStore.merge(alive.peerId, { protocols: ['/any'] });
  await expect.poll(() => node.peerStore.has(dead.peerId)).toBe(false);
  expect((await node.peerStore.get(alive.peerId)).addresses).toHaveLength(1);
});

const gossipsWith = ({ streams }: Connection) =>
  streams.some(({ direction, protocol }) => direction === 'outbound' && protocol.startsWith('/meshsub'));

it('a new peer becomes a contact without a ping, and only its gossip stream is added to its record', async () => {
  const [node, peer] = [await started(1), await started(2)];
  const [ping, merge] = [vi.spyOn(node.services.ping, 'ping'), vi.spyOn(node.peerStore, 'merge')];
  const connection = await node.dial(peer.getMultiaddrs());
  await expect.poll(() => fake(node.services.dht).routingTable.size === 1 && gossipsWith(connection)).toBe(true);
  expect(ping).not.toHaveBeenCalled();
  expect(new Set(merge.mock.calls.flatMap(([, { protocols = [] }]) => protocols))).toEqual(new Set(['/meshsub/1.2.0']));
});

it('gossipsub forgets a peer that leaves without having answered identify', async () => {
  const [node, peer] = [await started(1), await started(2)];
  await peer.unhandle('/ipfs/id/1.0.0');
  await peer.dial(node.getMultiaddrs());
  await expect.poll(() => node.services.pubsub.getPeers()).toHaveLength(1);
  await peer.stop();
  await expect.poll(() => node.services.pubsub.getPeers()).toHaveLength(0);
});

it('a peer that never accepts the gossip stream does not hold up the stream to the next peer', async () => {
  const [node, silent, next] = [await started(1), await started(2), await started(3)];
  new GossipTopic(fake({ pubsub: node.services.pubsub, topic })).start();
  const first = await node.dial(silent.getMultiaddrs());
  const hanging = Promise.withResolvers<never>();
  const newStream = vi.spyOn(first, 'newStream').mockReturnValue(hanging.promise);
  await expect.poll(() => newStream.mock.calls.length).toBe(1);
  const second = await node.dial(next.getMultiaddrs());
  await expect.poll(() => gossipsWith(second)).toBe(true);
  expect(newStream).toHaveBeenCalledTimes(1);
  hanging.reject(new Error('no answer'));
});

it('idle connections are closed, except the needed ones and two for gossip', async () => {
  const clock = new VirtualClock();
  const node = await started(1);
  const peers = await Promise.all([2, 3, 4, 5, 6].map((key) => started(key)));
  const [needed = '', visitor, ...gossiping] = peers.map(({ peerId }) => peerId.toString());
  Object.assign(node.services.pubsub, { getMeshPeers: () => gossiping });
  const isNeeded = (nodeId: string): boolean => nodeId === nodeIdOf(needed);
  closeIdleConnections(node, { tasks: new Tasks(clock), topic, idleMs: 1, isNeeded });
  const connections = await Promise.all(peers.map((peer) => node.dial(peer.getMultiaddrs())));
  const open = (): string[] =>
    connections.filter(({ status }) => status === 'open').map(({ remotePeer }) => remotePeer.toString());
  await expect.poll(() => (clock.advance(1), open())).toHaveLength(1 + GOSSIP_CONNECTIONS);
  expect(open()).toContain(needed);
  expect(open()).not.toContain(visitor);
});

it.each([
  [20, 20, 6],
  [1_000, 6, 16],
])('with %i peers, gossipsub publishes to %i and offers messages to %i', async (numPeers, numSent, numOffered) => {
  const { services, peerId } = await started(1);
  const { pubsub } = services;
  limitRecipients(pubsub);
  const inside = pubsub as unknown as Record<
    'peers' | 'topics' | 'streamsOutbound' | 'gossip',
    Map<string, unknown>
  > & {
    doEmitGossip(topic: string, peers: Set<string>, ids: Uint8Array[]): void;
  };
  const ids = new Set(Array.from({ length: numPeers }, (_, index) => `peer ${index}`));
  inside.topics.set(topic, ids);
  for (const id of ids) {
    inside.peers.set(id, peerId);
    inside.streamsOutbound.set(id, { protocol: '/meshsub/1.2.0', push() {}, close() {} });
  }
  expect((await pubsub.publish(topic, Uint8Array.of(1, 2))).recipients).toHaveLength(numSent);
  inside.doEmitGossip(topic, ids, [Uint8Array.of(1)]);
  expect(inside.gossip.size).toBe(numOffered);
});

it('a pause of this process costs no connection, but a silent peer loses its own', async () => {
  const clock = new VirtualClock();
  let pong = (): void => {};
  const abort = vi.fn();
  const muxer = { ping: () => new Promise<void>((resolve) => (pong = resolve)) };
  keepPinging(
    { status: 'open', muxer, abort, addEventListener() {} } as unknown as Connection,
    clock,
    defaultMeshLimits,
  );
  // After a pause, the overdue timer runs before the socket is read.
  clock.runNext();
  pong();
  await settled();
  await clock.run({ untilMs: clock.now() + 39_999 });
  expect(abort).not.toHaveBeenCalled();
  await clock.run({ untilMs: clock.now() + 1 });
  expect(abort).toHaveBeenCalledOnce();
});

it('lookups of offline peers are limited for each peer and in total', () => {
  const rate = new LookupRate(new VirtualClock());
  const allowed = (idOf: (index: number) => string): number =>
    Array.from({ length: 100 }).filter((_, index) => rate.take(idOf(index), true)).length;
  expect(allowed(() => 'one')).toBe(LOOKUPS_PER_PEER.burst);
  rate.connected('one');
  expect(allowed(() => 'one')).toBe(LOOKUPS_PER_PEER.burst);
  expect(allowed(String)).toBe(LOOKUPS_OF_ALL.burst - 2 * LOOKUPS_PER_PEER.burst);
});

it("the fast key checks accept the same keys as libp2p's own", () => {
  const outcome = (check: () => Uint8Array): Uint8Array | undefined => {
    try {
      return check();
    } catch {
      return undefined;
    }
  };
  const filled = [0, 1, 2, 3, 4, 5, 255].flatMap((byte) =>
    [0, 32, 33, 65].map((size) => new Uint8Array(size).fill(byte)),
  );
  for (const key of [noble.Point.BASE.toBytes(false), ...filled, ...filled.map((bytes) => Uint8Array.of(2, ...bytes))])
    expect(outcome(() => compressSecp256k1PublicKey(validateSecp256k1PublicKey(key)))).toEqual(
      outcome(() => noble.Point.fromBytes(key).toBytes()),
    );
});

it('a connection stays if thirty streams arrive before it is ready', async () => {
  const [dialer, busy] = [await started(1), await started(2)];
  await busy.handle('/early', (stream) => void stream.close());
  const { connectionGater } = (busy as unknown as { components: { connectionGater: ConnectionGater } }).components;
  const ready = Promise.withResolvers<boolean>();
  connectionGater.denyInboundUpgradedConnection = () => ready.promise;
  const connection = await dialer.dial(busy.getMultiaddrs());
  const streams = Promise.all(Array.from({ length: 30 }, () => connection.newStream('/early')));
  // The pong proves that the peer has read the streams.
  await expect.poll(() => connection.streams.length).toBeGreaterThanOrEqual(30);
  const pong = (connection as unknown as { muxer: { ping(): Promise<number> } }).muxer.ping();
  await pong.then(() => ready.resolve(false));
  expect(await streams).toHaveLength(30);
});
