import { expect, it } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { createNode, nodeKey } from '../../../../src/adapters/libp2p/create-node.ts';
import { GossipTopic } from '../../../../src/adapters/libp2p/gossip-topic.ts';
import { peerIdOf } from '../../../../src/adapters/libp2p/node-ids.ts';
import { MAX_REMEMBERED } from '../../../../src/adapters/libp2p/patches/seen-messages.ts';
import { defaultNetworkLimits } from '../../../../src/lightning/network/limits.ts';
import type { GossipVerdict } from '../../../../src/lightning/network/network.ts';

const topic = 'gossip';
const misbehavingPeers = { isDistrusted: () => false, isRefused: () => false, recordInvalid: () => {} };

const newNode = () =>
  createNode({
    privateKey: nodeKey(new Uint8Array(32).fill(1)),
    listen: [],
    announce: [],
    topic,
    limits: { ...defaultNetworkLimits, maxKnownPeers: 5 },
    misbehavingPeers,
    isKept: () => false,
  });

function idOf(index: number): string {
  const key = new Uint8Array(32);
  new DataView(key.buffer).setUint32(28, index + 1);
  return hexOf(secp256k1.publicKey(key));
}

it('libp2p forgets the peers that it heard of longest ago', async () => {
  const { peerStore } = await newNode();
  const peers = Array.from({ length: 6 }, (_, index) => peerIdOf(idOf(index)));
  for (const peer of peers) await peerStore.merge(peer, { protocols: ['/any'] });
  await expect.poll(() => peerStore.has(peers[0]!)).toBe(false);
  expect(await peerStore.has(peers[1]!)).toBe(true);
});

it('gossipsub remembers a limited number of messages, and strangers leave room for peers with channels', async () => {
  const node = await newNode();
  await node.start();
  const { pubsub } = node.services;
  const heard: string[] = [];
  const [stranger, kept] = [idOf(1), idOf(2)];
  new GossipTopic({
    pubsub,
    topic,
    limits: { ...defaultNetworkLimits, maxGossipQueue: 4 },
    misbehavingPeers,
    isKept: (nodeId) => nodeId === kept,
    onGossip: (_message, from) => new Promise<GossipVerdict>(() => heard.push(from)),
  }).start();
  const seen = (pubsub as unknown as { seenCache: { entries: Map<string, unknown> } }).seenCache.entries;
  for (let index = 0; index < MAX_REMEMBERED; index++) seen.set(String(index), {});
  const validate = pubsub.topicValidators.get(topic)!;
  for (const from of [stranger, stranger, stranger, kept, kept, kept])
    void validate(peerIdOf(from), { type: 'unsigned', topic, data: Uint8Array.of(1, 2) });
  expect(seen.size).toBe(0);
  expect(heard).toEqual([stranger, stranger, kept, kept]);
  await node.stop();
});
