import type { Connection } from '@libp2p/interface';
import { afterEach, describe, expect, it } from 'vitest';
import { encodeMessage } from '../../protocols/wire/messages.ts';
import { MAX_CONNECTION_BYTES } from '../../src/adapters/libp2p/patches/connection-guard.ts';
import type { NetworkLimits } from '../../src/lightning/network/limits.ts';
import { endFlooders, flooder, meshConnection, times, type Flooder } from './flooding.ts';
import {
  bytes,
  chainHash,
  lightning,
  nodes,
  numbered,
  numberOf,
  stopAll,
  until,
  type TestNode,
} from './network-node.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

afterEach(async () => {
  await endFlooders();
  await stopAll();
});

const transports = {
  libp2p: (count: number, limits: Partial<NetworkLimits> = {}) => nodes(count, () => ({ limits })),
  'BOLT 8': (count: number, limits: Partial<NetworkLimits> = {}) => nodes(count, () => lightning({ limits })),
};
const dropped = ({ events }: TestNode): string[] => events.filter((event) => event.startsWith('-'));
const nextRound = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe.each(Object.entries(transports))('over %s', (_name, start) => {
  it('strangers that take no answers share a limit, and cost a peer with a channel nothing', async () => {
    const [node] = (await start(1, { maxHeldForStrangers: 1.5 * MIB })) as [TestNode];
    const [kept, ...strangers] = (await Promise.all(times(5, node).map(flooder))) as [Flooder, ...Flooder[]];
    await until(() => expect(node.events).toHaveLength(5));
    node.handlers.isKept = (id) => id === kept.id;
    node.handlers.onMessage = (id) => node.network.send(id, [new Uint8Array(65_000)]);
    while (node.network.queuedBytes(kept.id) < 2 * MIB) {
      node.network.send(kept.id, times(8, new Uint8Array(65_000)));
      await nextRound();
    }
    for (const stranger of strangers) stranger.send(times(1_000, bytes(0, 18)));
    await until(() => expect(dropped(node).length).toBeGreaterThanOrEqual(2));
    expect(strangers.reduce((sum, { id }) => sum + node.network.queuedBytes(id), 0)).toBeLessThanOrEqual(1.5 * MIB);
    for (const event of dropped(node)) expect(event).toMatch('outgoing_queue_full');
    expect(dropped(node).join()).not.toMatch(kept.id);
    const heard = node.messages.length;
    kept.send([bytes(0, 99)]);
    await until(() => expect(node.messages.slice(heard)).toContainEqual(bytes(0, 99)));
  });

  it('two nodes that both send at full speed to a slow receiver get everything, in order', async () => {
    const [alice, bob] = (await start(2)) as [TestNode, TestNode];
    for (const node of [alice, bob])
      node.handlers.onMessage = () => (node.messages.length % 4 === 0 ? nextRound() : undefined);
    await alice.network.connect(bob.id, bob.address);
    await until(() => expect(bob.events).toHaveLength(1));
    const messages = numbered(800, 10_000);
    alice.network.send(bob.id, messages);
    bob.network.send(alice.id, messages);
    await until(() => expect([alice.messages.length, bob.messages.length]).toEqual([800, 800]));
    for (const node of [alice, bob]) expect(node.messages.map(numberOf)).toEqual(messages.map(numberOf));
    expect([...dropped(alice), ...dropped(bob)]).toEqual([]);
  });
});

it('little gossip waits for Lightning peers that ask for it and never read', async () => {
  const [node] = (await transports['BOLT 8'](1)) as [TestNode];
  // An unknown odd type stands for the answers.
  const answer = new Uint8Array(60_000).fill(0xff);
  node.handlers.onSyncRequest = async function* () {
    for (;;) yield answer;
  };
  const peers = await Promise.all(times(4, node).map(flooder));
  await until(() => expect(node.events).toHaveLength(4));
  const query = encodeMessage({ type: 'query_channel_range', chainHash, firstBlocknum: 0, numberOfBlocks: 1 });
  for (const peer of peers) {
    node.network.startGossip(peer.id);
    peer.send(times(100, query));
  }
  const queued = (): number[] => peers.map(({ id }) => node.network.queuedBytes(id));
  await until(() => expect(Math.min(...queued())).toBeGreaterThan(64 * KIB));
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(Math.max(...queued())).toBeLessThan(128 * KIB);
  expect(dropped(node)).toEqual([]);
});

describe('a connection of libp2p', () => {
  interface Inside {
    readonly muxer: { send(data: Uint8Array): void };
  }
  const inside = (connection: Connection): Inside => connection as unknown as Inside;
  /** The header of a frame of yamux. */
  function header(type: number, flags: number, streamId: number, length: number): Uint8Array {
    const view = new DataView(new ArrayBuffer(12));
    view.setUint8(1, type);
    view.setUint16(2, flags);
    view.setUint32(4, streamId);
    view.setUint32(8, length);
    return new Uint8Array(view.buffer);
  }
  const ends = (connection: Connection): Promise<void> => until(() => expect(connection.status).not.toBe('open'));

  it('ends when a frame does not', async () => {
    const [node] = (await transports.libp2p(1)) as [TestNode];
    const [connection] = await meshConnection(node);
    const frame = new Uint8Array(MAX_CONNECTION_BYTES + MIB);
    frame.set(header(0, 0, 1, 2 ** 31));
    inside(connection).muxer.send(frame);
    await ends(connection);
  });

  it('ends when it opens streams without end', async () => {
    const [node] = (await transports.libp2p(1, { maxHeldForStrangers: MIB })) as [TestNode];
    const [connection] = await meshConnection(node);
    await (await connection.newStream('/ipfs/ping/1.0.0')).close();
    const [SYN, RST] = [1, 8];
    const frames = times(200, 0).flatMap((_, i) => [SYN, RST].map((flag) => header(1, flag, 1_001 + 2 * i, 0)));
    inside(connection).muxer.send(Buffer.concat(frames));
    await ends(connection);
  });

  it('of a stranger ends when unfinished gossip fills the sum, but not for finished gossip', async () => {
    const [node] = (await transports.libp2p(1, { maxHeldForStrangers: 2 * MIB })) as [TestNode];
    const [connection] = await meshConnection(node);
    const stream = await connection.newStream('/meshsub/1.2.0');
    // Each RPC has 2 ** 14 bytes after its length.
    const rpc = new Uint8Array(3 + 2 ** 14);
    rpc.set([0x80, 0x80, 1]);
    stream.send(Buffer.concat(times(256, rpc)));
    await until(() => expect(stream.writeBufferLength).toBe(0));
    await (await connection.newStream('/ipfs/ping/1.0.0')).close();
    expect(connection.status).toBe('open');
    const unfinished = new Uint8Array(3 * MIB);
    unfinished.set([0x80, 0x80, 0xc0, 1]);
    stream.send(unfinished);
    await ends(connection);
  });
});
