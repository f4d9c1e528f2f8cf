import { beforeEach, describe, expect, it } from 'vitest';
import { decodeMessage, encodeMessage } from '../../../../protocols/wire/messages.ts';
import {
  LightningGossip,
  MAX_PROMPT_PEERS,
  MAX_SPENT_IN_BATCH,
} from '../../../../src/adapters/bolt8/lightning-gossip.ts';
import type { BytePipe } from '../../../../src/adapters/tcp/byte-pipe.ts';
import { FrameCodec } from '../../../../src/adapters/tcp/framing.ts';
import { PeerLink } from '../../../../src/adapters/tcp/peer-link.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { defaultNetworkLimits } from '../../../../src/lightning/network/limits.ts';
import { MisbehavingPeers } from '../../../../src/lightning/network/misbehaving-peers.ts';
import {
  announcement,
  CHAIN_HASH,
  GossipNode,
  keysOf,
  nodeAnnouncement,
  scid,
  START,
  update,
  type Keys,
} from '../../../harness/graph/gossip.ts';

const [alice, bob, self, peer] = [keysOf(1), keysOf(2), keysOf(3), keysOf(4)];
const [channel, ourChannel] = [scid(100), scid(101)];

let clock: VirtualClock;
let gossip: LightningGossip;
let node: GossipNode;
let codec: FrameCodec;
let answer: Uint8Array[];
let start: (nodeId: string) => void;

beforeEach(() => {
  clock = new VirtualClock(START * 1_000);
  codec = new FrameCodec();
  node = new GossipNode(3);
  for (const other of [alice, self]) node.chain.fund(other === self ? ourChannel : channel, other, bob);
  answer = [];
  const pipe: BytePipe = {
    queuedBytes: 0,
    isFull: false,
    listen() {},
    send: (data) => codec.push(data),
    pause() {},
    resume() {},
    close: () => Promise.resolve(),
    abort() {},
  };
  gossip = new LightningGossip({
    self: self.nodeId,
    chainHash: CHAIN_HASH,
    clock,
    limits: defaultNetworkLimits,
    misbehavingPeers: new MisbehavingPeers({ clock, onDistrusted: () => {} }),
    handlers: {
      isKept: () => false,
      async *onSyncRequest() {
        yield* answer;
      },
    },
  });
  start = (nodeId) =>
    gossip.start(
      nodeId,
      new PeerLink(pipe, new FrameCodec(), { maxQueuedBytes: 1e9, onMessage() {}, onEnd() {} }),
      undefined,
    );
  start(peer.nodeId);
});

/** Has a node judge it, which gives what it believes to its network. */
async function tell(message: Uint8Array, from: Keys): Promise<void> {
  const before = node.told.length;
  await node.hear(message, from.nodeId);
  for (const news of node.told.slice(before)) gossip.tell(news);
}

const ask = (): boolean =>
  gossip.take(
    peer.nodeId,
    encodeMessage({
      type: 'gossip_timestamp_filter',
      chainHash: CHAIN_HASH,
      firstTimestamp: START,
      timestampRange: 100,
    }),
  );

/** What the peer is told with the next flush. */
const told = (): Promise<string[]> => toldAfter(defaultNetworkLimits.gossipFlushMs);
/** What does not wait for it. */
const toldAtOnce = (): Promise<string[]> => toldAfter(1);

async function toldAfter(ms: number): Promise<string[]> {
  for (let i = 0; i < 4; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    clock.advance(i === 1 ? ms : 1);
  }
  const types: string[] = [];
  for (let bytes = codec.next(); bytes !== undefined; bytes = codec.next()) types.push(decodeMessage(bytes).type);
  return types;
}

describe('what a peer is told of others (BOLT 7)', () => {
  it('is nothing until it sends a filter, and nothing of what it told itself, or does not want', async () => {
    await tell(announcement(channel, alice, bob), alice);
    await tell(update(channel, alice, bob, { timestamp: START - 2 }), alice);
    expect(await told()).toEqual([]);
    ask();
    await tell(update(channel, alice, bob), peer);
    await tell(update(channel, bob, alice, { timestamp: START - 1 }), alice);
    await tell(update(channel, bob, alice, { timestamp: START + 100 }), alice);
    expect(await told()).toEqual([]);
    await tell(update(channel, alice, bob, { timestamp: START + 99 }), alice);
    expect(await told()).toEqual(['channel_announcement', 'channel_update']);
    await tell(update(channel, alice, bob, { timestamp: START + 100 }), alice);
    expect(await told()).toEqual([]);
  });

  it('is an announcement with its first update only, and before its nodes', async () => {
    ask();
    await tell(announcement(channel, alice, bob), alice);
    await tell(nodeAnnouncement(alice), alice);
    expect(await told()).toEqual([]);
    await tell(update(channel, alice, bob), alice);
    expect(await told()).toEqual(['channel_announcement', 'channel_update', 'node_announcement']);
    await tell(nodeAnnouncement(alice, { timestamp: START + 1 }), alice);
    await tell(update(channel, bob, alice), alice);
    await tell(update(channel, alice, bob, { timestamp: START + 1 }), alice);
    expect(await told()).toEqual(['node_announcement', 'channel_update', 'channel_update']);
  });

  it('is an update with the announcement again while the other node has said nothing: it may have been told before a restart', async () => {
    ask();
    await tell(announcement(channel, alice, bob), alice);
    for (const timestamp of [START, START + 1]) {
      await tell(update(channel, alice, bob, { timestamp }), alice);
      expect(await told()).toEqual(['channel_announcement', 'channel_update']);
    }
  });

  it('is the newest announcement of a node, after the first update of any of its channels, whatever became of the others', async () => {
    ask();
    const silent = scid(102);
    node.chain.fund(silent, alice, bob);
    await tell(announcement(channel, alice, bob), alice);
    for (const timestamp of [START, START + 1]) await tell(nodeAnnouncement(alice, { timestamp }), alice);
    await tell(update(channel, alice, bob), alice);
    expect(await told()).toEqual(['channel_announcement', 'channel_update', 'node_announcement']);
    await tell(announcement(silent, alice, bob), alice);
    await tell(nodeAnnouncement(alice, { timestamp: START + 2 }), alice);
    expect(await told()).toEqual(['node_announcement']);
  });

  it("includes the node's own gossip at once, with or without a filter", async () => {
    await tell(announcement(ourChannel, self, bob), self);
    await tell(nodeAnnouncement(self), self);
    await tell(update(ourChannel, self, bob), self);
    expect(await toldAtOnce()).toEqual(['channel_announcement', 'channel_update', 'node_announcement']);
    await tell(nodeAnnouncement(self, { timestamp: START + 1 }), self);
    expect(await toldAtOnce()).toEqual(['node_announcement']);
  });

  it('is told to the node at the other end of a new channel only after a moment, since that announces it itself', async () => {
    gossip.end(peer.nodeId);
    start(bob.nodeId);
    await tell(announcement(ourChannel, self, bob), self);
    await tell(update(ourChannel, self, bob), self);
    // The first channel also brings the node's announcement, which must not take the others along.
    await tell(nodeAnnouncement(self), self);
    expect(await toldAtOnce()).toEqual([]);
    expect(await told()).toEqual(['channel_announcement', 'channel_update', 'node_announcement']);
    await tell(update(ourChannel, bob, self), bob);
    await tell(update(ourChannel, self, bob, { timestamp: START + 1 }), self);
    expect(await toldAtOnce()).toEqual(['channel_update']);
  });

  it('is what the node says of its channel only after the announcement, though the other node told of it first', async () => {
    ask();
    await tell(announcement(ourChannel, self, bob), bob);
    await tell(update(ourChannel, bob, self), bob);
    await tell(update(ourChannel, self, bob), self);
    expect(await toldAtOnce()).toEqual(['channel_announcement', 'channel_update', 'channel_update']);
    await tell(update(ourChannel, self, bob, { timestamp: START + 1 }), self);
    expect(await toldAtOnce()).toEqual(['channel_update']);
  });

  it('is the announcement of our channel, which another told us first, with our update where there is no filter', async () => {
    await tell(announcement(ourChannel, self, bob), bob);
    await tell(update(ourChannel, bob, self), bob);
    expect(await told()).toEqual([]);
    await tell(update(ourChannel, self, bob), self);
    expect(await toldAtOnce()).toEqual(['channel_announcement', 'channel_update']);
  });
});

it('answers many peers in turns, between which there is time for all else', async () => {
  answer = Array<Uint8Array>(1_000).fill(nodeAnnouncement(alice));
  const query = encodeMessage({ type: 'query_short_channel_ids', chainHash: CHAIN_HASH, shortChannelIds: [channel] });
  const peers = Array.from({ length: 20 }, (_, i) => keysOf(20 + i).nodeId);
  for (const nodeId of peers) {
    start(nodeId);
    gossip.take(nodeId, query);
  }
  const perTurn: number[] = [];
  let left = peers.length * 1_000 * nodeAnnouncement(alice).length;
  while (left > 0 && perTurn.length < 10_000) {
    await new Promise((resolve) => setImmediate(resolve));
    let told = 0;
    for (let bytes = codec.next(); bytes !== undefined; bytes = codec.next()) told += bytes.length;
    perTurn.push(told);
    left -= told;
    clock.advance(1);
  }
  expect(left).toBe(0);
  expect(Math.max(...perTurn)).toBeLessThan(33 * 1024);
});

it("sends a hub's own update at once to some peers and to the channel's peer, and to the rest with the flush", async () => {
  const numUpdatesWithin = async (ms: number) => {
    const types = await toldAfter(ms);
    for (let round = 0; round < MAX_PROMPT_PEERS; round++) types.push(...(await toldAtOnce()));
    return types.filter((type) => type === 'channel_update').length;
  };
  for (let index = 1; index < MAX_PROMPT_PEERS + 10; index++) start(`peer ${index}`);
  start(bob.nodeId);
  await tell(announcement(ourChannel, self, bob), self);
  await tell(update(ourChannel, self, bob), self);
  expect(await numUpdatesWithin(5_000)).toBe(MAX_PROMPT_PEERS + 1);
  expect(await numUpdatesWithin(defaultNetworkLimits.gossipFlushMs)).toBe(11);
  expect(await numUpdatesWithin(defaultNetworkLimits.gossipFlushMs)).toBe(0);
});

it("sends a hub's further peers only some updates of channels that close at once", async () => {
  for (let index = 1; index <= MAX_PROMPT_PEERS; index++) start(`peer ${index}`);
  const count = MAX_SPENT_IN_BATCH + 2;
  for (let index = 0; index < count; index++) {
    const closed = scid(50 + index);
    node.chain.fund(closed, self, bob);
    await tell(announcement(closed, self, bob), self);
    await tell(update(closed, self, bob), self);
    node.service.store.setSpent(closed, 200);
  }
  const types = await toldAfter(defaultNetworkLimits.gossipFlushMs);
  for (let round = 0; round < 4 * MAX_PROMPT_PEERS; round++) types.push(...(await toldAtOnce()));
  expect(types.filter((type) => type === 'channel_update')).toHaveLength(count * MAX_PROMPT_PEERS + MAX_SPENT_IN_BATCH);
});
