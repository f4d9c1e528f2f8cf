// @module-tag long
import { describe, expect, it } from 'vitest';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import { graphSyncOf } from '../../../../src/api/answers/info-api.ts';
import { end, range } from '../../../harness/gossip/sync-pair.ts';
import {
  announcement,
  FakeChain,
  GossipNode,
  keysOf,
  nodeAnnouncement,
  scid,
  START,
  update,
} from '../../../harness/graph/gossip.ts';

const DAY = 24 * 60 * 60;
const nodes = Array.from({ length: 40 }, (_, i) => keysOf(20 + i));
const chain = new FakeChain();
const spoilt = (message: Uint8Array): Uint8Array => message.with(10, message[10]! ^ 1);

function channelOf(index: number, timestamp = START) {
  const [id, a, b] = [scid(100, 1 + index), nodes[index % 40]!, nodes[(index + 1) % 40]!];
  chain.fund(id, a, b);
  const updates = [update(id, a, b, { timestamp }), update(id, b, a, { timestamp })];
  return { id, timestamp, announcement: announcement(id, a, b), updates, node: nodeAnnouncement(a) };
}
type Channel = ReturnType<typeof channelOf>;
const graph = Array.from({ length: 120 }, (_, i) => channelOf(i));
const messagesOf = (channel: Channel): Uint8Array[] => [channel.announcement, ...channel.updates, channel.node];
const newNode = (limits = {}): GossipNode => new GossipNode(9, { chain, limits: { syncBatch: 10, ...limits } });
const pass = (node: GossipNode, ms: number) => node.clock.run({ untilMs: node.clock.now() + ms });
const block = (height: number) => ({ height, hash: '', previousHash: '', transactions: [] });

/** Adds a peer that answers as lnd does, a query in a second. Returns the channels that it is asked for, with flags. */
function addLnd(node: GossipNode, name: string, channels: readonly Channel[]): [bigint, bigint][] {
  const asked: [bigint, bigint][] = [];
  node.lightningPeers.add(name);
  node.peers.set(name, {
    async *onSyncRequest(_, request) {
      const query = decodeMessage(request);
      if (query.type !== 'query_short_channel_ids') {
        const timestamps = channels.map(({ timestamp }) => ({
          timestampNodeId1: timestamp,
          timestampNodeId2: timestamp,
        }));
        yield range(
          channels.map(({ id }) => id),
          { timestamps },
        );
        return;
      }
      expect(query.shortChannelIds).toEqual([...BigUint64Array.from(query.shortChannelIds).sort()]);
      asked.push(...query.shortChannelIds.map((id, i): [bigint, bigint] => [id, query.queryFlags![i]!]));
      await new Promise<void>((resolve) => void node.clock.setTimer(1_000, resolve));
      yield* channels.filter(({ id }) => query.shortChannelIds.includes(id)).flatMap(messagesOf);
      yield end;
    },
  });
  node.service.peerConnected(name, true);
  return asked;
}

/** Adds a peer that lists its channels without timestamps, and answers no other query. */
function addLdk(node: GossipNode): void {
  node.lightningPeers.add('ldk');
  node.peers.set('ldk', {
    async *onSyncRequest(_, request) {
      if (decodeMessage(request).type !== 'query_channel_range') await new Promise(() => {});
      yield range(graph.map(({ id }) => id));
    },
  });
  node.service.peerConnected('ldk', true);
}

/** Adds a peer that lists so many channels as fresh, and sends none of them, each time after this delay. */
function addBoaster(node: GossipNode, name: string, count: number, delayMs: number): void {
  node.lightningPeers.add(name);
  node.peers.set(name, {
    async *onSyncRequest(_, request) {
      const ids = Array.from({ length: count }, (__, index) => scid(50, index));
      const timestamps = ids.map(() => ({ timestampNodeId1: START, timestampNodeId2: START }));
      if (decodeMessage(request).type === 'query_channel_range') return yield range(ids, { timestamps });
      await new Promise<void>((resolve) => void node.clock.setTimer(delayMs, resolve));
      yield end;
    },
  });
  node.service.peerConnected(name, true);
}

/** Sends as a link does, which waits while the node asks it to. */
async function stream(node: GossipNode, messages: readonly Uint8Array[]): Promise<void> {
  for (const message of messages) {
    node.service.onDirectGossip(message, 'ldk');
    await node.service.waitFor('ldk');
  }
}

describe('the flaws that a Lightning peer passes on', () => {
  const limits = { flawed: { burst: 5, perSecond: 0 } };

  it('are skipped, also when later syncs bring nothing else', async () => {
    const node = newNode(limits);
    const flawed = graph.map((channel, i) => ({
      ...channel,
      ...(i % 4 === 0 && { node: spoilt(channel.node) }),
      ...(i % 30 === 1 && { announcement: spoilt(channel.announcement) }),
    }));
    addLnd(node, 'lnd', flawed);
    await pass(node, 600_000);
    expect([node.graph.channelCount, node.distrusted, node.problems]).toEqual([116, [], []]);
  });

  it('end the sync and count as a lie if they are a large share', async () => {
    const node = newNode(limits);
    const asked = addLnd(
      node,
      'lnd',
      graph.map((channel) => ({ ...channel, updates: [], announcement: spoilt(channel.announcement) })),
    );
    await pass(node, 4_000);
    expect([asked.length, node.distrusted]).toEqual([10, ['lnd']]);
  });

  it('are counted each time if they come unasked, even after the link has ended', async () => {
    const node = newNode(limits);
    node.lightningPeers.add('p');
    for (let i = 0; i < 7; i++) node.service.onDirectGossip(spoilt(graph[0]!.announcement), 'p');
    node.lightningPeers.clear();
    await pass(node, 1);
    expect(node.distrusted).toEqual(['p', 'p']);
  });
});

describe('three peers that answer queries', () => {
  it('load the graph in a third of the time, are asked for nothing twice, and show their progress', async () => {
    const node = newNode();
    const asked = ['p', 'q', 'r'].map((name) => addLnd(node, name, graph));
    await pass(node, 2_500);
    expect(graphSyncOf({ gossip: node.service })).toEqual({
      graphSync: { text: 'loads the graph: 60 of 120 channels (50%)', percent: 50 },
    });
    await pass(node, 2_000);
    expect([node.graph.channelCount, ...asked.map(({ length }) => length)]).toEqual([120, 40, 40, 40]);
    expect([graphSyncOf({ gossip: node.service }), node.service.progress.isLoading]).toEqual([{}, false]);
    expect(node.filters).toEqual(['p', 'q', 'r'].map((name) => [name, START - 600]));
  });
});

describe('peers that have no graph to give', () => {
  it('do not keep a later peer waiting for a turn, and are known as such', async () => {
    const node = newNode();
    for (const name of ['p', 'q', 'r']) addLnd(node, name, []);
    await pass(node, 3 * 3_600_000);
    addLnd(node, 'lnd', graph);
    await pass(node, 15_000);
    expect(node.graph.channelCount).toBe(120);
    expect(['p', 'lnd'].map((name) => node.service.isOfNoUse(name))).toEqual([true, false]);
  });

  it('cannot use up the first syncs of the peers that the node chooses', async () => {
    const node = new GossipNode(9, { chain, isChosen: (peer) => peer === 'lnd' });
    for (let index = 0; index < 50; index++) addLnd(node, `stranger ${index}`, []);
    await pass(node, 1);
    expect(node.filters.filter(([, since]) => since === START - 600)).toHaveLength(3 + 5);
    addLnd(node, 'lnd', graph);
    await pass(node, 3_000);
    expect(node.graph.channelCount).toBe(120);
  });

  it('do not end the wait of payments while another peer lists its channels', async () => {
    const node = newNode();
    node.peers.set('slow', {
      onSyncRequest: async function* () {
        yield await new Promise<Uint8Array>(() => {});
      },
    });
    node.service.peerConnected('slow', true);
    addLnd(node, 'leaf', []);
    await pass(node, 3_000);
    expect(node.service.progress.isLoading).toBe(true);
  });

  it('cannot have the graph count as loading, nor hold a turn, by listing channels and stalling', async () => {
    const node = newNode();
    addBoaster(node, 'boaster', 2_000, 250_000);
    await pass(node, 3 * 60_000);
    expect([graphSyncOf({ gossip: node.service }), node.service.progress.isLoading]).toEqual([{}, false]);
    await pass(node, 10 * 60_000);
    expect(node.problems.map(({ message }) => message)).toEqual([expect.stringContaining('too few of the channels')]);
    expect(node.service.isOfNoUse('boaster')).toBe(true);
  });

  it('do not have the graph pruned if they were away as long as this node', async () => {
    const node = newNode();
    for (const message of graph.flatMap(messagesOf)) await node.hear(message);
    node.clock.advance(15 * DAY * 1000);
    addLnd(node, 'sibling', graph);
    await pass(node, 4_900);
    expect(node.service.progress.isIdle).toBe(true);
    await node.service.blockConnected(block(201));
    expect(node.graph.channelCount).toBe(120);
  });
});

it('a long list that brings nothing is not asked for again within seconds', async () => {
  const node = newNode({ syncBatch: 4_000 });
  addBoaster(node, 'p', 4_000, 0);
  await pass(node, 1_000);
  const { syncBytes } = node.service.tally;
  await pass(node, 20_000);
  expect(node.service.tally.syncBytes).toBe(syncBytes);
});

describe('a peer that runs LDK', () => {
  it('is asked for two weeks also if three others have the turns', async () => {
    const node = newNode();
    for (const name of ['p', 'q', 'r']) addLnd(node, name, []);
    await pass(node, 1);
    addLdk(node);
    await pass(node, 1_500);
    expect(node.filters.at(-1)).toEqual(['ldk', START - 14 * DAY]);
  });

  it("is asked for two weeks if a light node trusts it, and has its channels' ids only from a stranger", async () => {
    const node = new GossipNode(9, { light: { isTrusted: (peer) => peer === 'ldk', ownOutput: () => undefined } });
    for (const [index, { id }] of graph.entries()) await node.hear(announcement(id, keysOf(1), keysOf(100 + index)));
    addLdk(node);
    await pass(node, 1);
    expect(node.filters).toEqual([['ldk', START - 14 * DAY]]);
    await stream(node, messagesOf(graph[0]!));
    await pass(node, 1_000);
    expect(node.graph.channelsOf(nodes[0]!.nodeId)).toEqual([graph[0]!.id]);
  });

  it('is asked for two weeks in its first filter, and its graph is taken beyond its rate and its queue', async () => {
    const node = newNode({ maxDirectPerPeer: 20, perForwarder: { burst: 1, perSecond: 0 } });
    addLdk(node);
    await pass(node, 1);
    expect([node.filters, node.service.progress.isLoading]).toEqual([[['ldk', START - 14 * DAY]], true]);
    await stream(node, graph.flatMap(messagesOf));
    await pass(node, 7_000);
    expect([node.graph.channelCount, node.service.progress.isLoading]).toEqual([120, false]);
    // From now on its rate counts again.
    const judged = node.outcomes.length;
    await stream(node, messagesOf(graph[0]!));
    await pass(node, 1_000);
    expect(node.outcomes).toHaveLength(judged + 1);
  });

  it('is asked for news alone if other peers bring the graph', async () => {
    const node = newNode();
    addLnd(node, 'lnd', graph);
    addLdk(node);
    await pass(node, 14_000);
    const [, since] = node.filters.find(([name]) => name === 'ldk')!;
    expect([node.graph.channelCount, since > START - 6 * 3_600]).toEqual([120, true]);
  });
});

it('after two weeks off the graph stays until a sync, which asks for new channels first and then for updates alone', async () => {
  const node = newNode();
  for (const message of graph.slice(0, 30).flatMap(messagesOf)) await node.hear(message);
  node.clock.advance(15 * DAY * 1000);
  node.peers.set('leaf', {
    async *onSyncRequest() {
      yield range([]);
    },
  });
  await node.service.syncWith('leaf');
  await node.service.blockConnected(block(201));
  expect(node.graph.channelCount).toBe(30);
  const alive = Array.from({ length: 30 }, (_, i) => channelOf(1 + i, START + 14 * DAY));
  const asked = addLnd(node, 'lnd', alive);
  await pass(node, 4_500);
  expect(asked.slice(0, 10)).toContainEqual([alive[29]!.id, 7n]);
  expect(asked.filter(([, flags]) => flags === 6n)).toHaveLength(29);
  await pass(node, 3_000);
  await node.service.blockConnected(block(202));
  expect([...node.graph.shortChannelIds()].sort()).toEqual(alive.map(({ id }) => id).sort());
});
