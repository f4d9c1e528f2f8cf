import { concat, fromString, toString } from 'uint8arrays';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  decodeGossip,
  encodeGossip,
  signedHash,
  type Gossip,
  type GossipName,
} from '../../../../protocols/gossip/gossip-message.ts';
import { encodeFeatureBits } from '../../../../protocols/wire/features.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import {
  announcement,
  GossipNode,
  keysOf,
  nodeAnnouncement,
  scid,
  update,
  type Keys,
} from '../../../harness/graph/gossip.ts';

const [alice, bob] = [1, 2].map(keysOf) as [Keys, Keys];
const CHANNEL = scid(100);
/** Of secp256k1. */
const ORDER = 0xffff_ffff_ffff_ffff_ffff_ffff_ffff_fffe_baae_dce6_af48_a03b_bfd2_5e8c_d036_4141n;

/** What a node signs that writes other fields than this project's code does. */
function signedBy<N extends Exclude<GossipName, 'channel_announcement'>>(
  keys: Keys,
  template: Uint8Array,
  changes: Partial<MessageOf<N>>,
): Uint8Array {
  const message = { ...decodeGossip(template).message, ...changes } as MessageOf<N>;
  const signature = keys.sign(signedHash(encodeGossip<N>(message) as Gossip));
  return encodeGossip<N>({ ...message, signature }).raw;
}

/** The same channel's announcement with an extension, which all four signatures cover. */
function announcedWith(extension: Uint8Array): Uint8Array {
  const raw = concat([announcement(CHANNEL, alice, bob), extension]);
  const hash = signedHash(decodeGossip(raw));
  const [first, second] = [alice, bob].sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1)) as [Keys, Keys];
  const signatures = [
    first.sign(hash),
    second.sign(hash),
    first.signWithBitcoinKey(hash),
    second.signWithBitcoinKey(hash),
  ];
  return concat([raw.subarray(0, 2), ...signatures, raw.subarray(2 + 4 * 64)]);
}

let node: GossipNode;
beforeEach(() => {
  node = new GossipNode(9);
  node.chain.fund(CHANNEL, alice, bob);
});

describe('gossip of a later version is believed, and passed on byte for byte, though it is extended by', () => {
  it.each([
    ['a record of an odd type', Uint8Array.of(0x0b, 1, 9)],
    ['a record of an even type', Uint8Array.of(4, 0)],
    ['records out of order', Uint8Array.of(5, 0, 3, 0)],
    ['a record that claims more than there is', Uint8Array.of(1, 200, 1)],
    ['bytes that are no records', Uint8Array.of(0xff, 0, 0xfd)],
  ])('%s', async (_, extension) => {
    const channel = announcedWith(extension);
    const policy = signedBy<'channel_update'>(alice, update(CHANNEL, alice, bob), { extension });
    const self = signedBy<'node_announcement'>(alice, nodeAnnouncement(alice), { extension });
    for (const message of [channel, policy, self]) expect(await node.hear(message)).toBe('accept new');
    const { store } = node.service;
    const direction = alice.nodeId < bob.nodeId ? 0 : 1;
    expect([
      store.announcement(CHANNEL),
      store.update(CHANNEL, direction),
      store.nodeAnnouncement(alice.nodeId),
    ]).toEqual([channel, policy, self]);
    // To Lightning peers goes what was told; gossipsub passes on what it gave to be judged.
    expect(node.told.map(({ gossip }) => gossip.raw)).toEqual([policy, self]);
    expect(node.told[0]?.introduction()?.announcement.raw).toEqual(channel);
  });
});

describe('of a node that is announced in an unusual way', () => {
  const port = [0x26, 0x07];
  it.each<[string, Partial<MessageOf<'node_announcement'>>]>([
    [
      'an address of an unknown type, and what follows it',
      { addresses: Uint8Array.of(1, 127, 0, 0, 1, ...port, 99, 1, 2, 3) },
    ],
    [
      'an address of a type that is no longer used',
      { addresses: Uint8Array.of(3, ...new Uint8Array(12), 1, 127, 0, 0, 1, ...port) },
    ],
    ['a port of 0', { addresses: Uint8Array.of(1, 127, 0, 0, 1, 0, 0) }],
    ['an alias that is no text', { alias: new Uint8Array(32).fill(0xff) }],
    ['any colour', { rgbColor: Uint8Array.of(255, 0, 255) }],
    ['even features that nobody knows', { features: encodeFeatureBits([98, 400]) }],
    ['features with zeros in front', { features: new Uint8Array(20) }],
  ])('%s is passed on', async (_, changes) => {
    await node.hear(announcement(CHANNEL, alice, bob));
    expect(await node.hear(signedBy<'node_announcement'>(alice, nodeAnnouncement(alice), changes))).toBe('accept new');
  });
});

describe('an update with an unusual policy is passed on, and costs nobody anything:', () => {
  it.each<[string, Partial<MessageOf<'channel_update'>>]>([
    ['nothing may be sent', { htlcMinimumMsat: 0n, htlcMaximumMsat: 0n }],
    ['more than the channel holds', { htlcMaximumMsat: 2n ** 64n - 1n }],
    ['a maximum below the minimum', { htlcMinimumMsat: 2n, htlcMaximumMsat: 1n }],
    ['flags that mean nothing yet', { messageFlags: 0xfd, channelFlags: alice.nodeId < bob.nodeId ? 0xfc : 0xfd }],
    ['without the flag that is always set', { messageFlags: 0 }],
  ])('%s', async (_, changes) => {
    await node.hear(announcement(CHANNEL, alice, bob));
    expect(await node.hear(signedBy<'channel_update'>(alice, update(CHANNEL, alice, bob), changes))).toBe('accept new');
  });

  it.each([
    ['before 1970 was over', 1],
    ['in the year 2106', 0xffff_ffff],
  ])('a time %s is ignored', async (_, timestamp) => {
    await node.hear(announcement(CHANNEL, alice, bob));
    expect(await node.hear(update(CHANNEL, alice, bob, { timestamp }))).toMatch(/^ignore (stale|future)$/);
  });
});

it('a message whose signatures somebody has turned into their other form is believed, and passed on in the one that all take', async () => {
  const turned = (message: Uint8Array, signatures: number): Uint8Array => {
    const changed = message.slice();
    for (let at = 2; at < 2 + 64 * signatures; at += 64) {
      const s = BigInt(`0x${toString(changed.subarray(at + 32, at + 64), 'hex')}`);
      changed.set(fromString((ORDER - s).toString(16).padStart(64, '0'), 'hex'), at + 32);
    }
    return changed;
  };
  const [channel, policy] = [announcement(CHANNEL, alice, bob), update(CHANNEL, alice, bob)];
  expect(await node.hear(turned(channel, 4))).toBe('accept new');
  expect(await node.hear(turned(policy, 1))).toBe('accept new');
  expect(await node.hear(policy)).toBe('ignore duplicate');
  expect(node.service.store.announcement(CHANNEL)).toEqual(channel);
  expect(node.told.map(({ gossip }) => gossip.raw)).toEqual([policy]);
});

it('gossip of another chain is ignored, and nobody’s fault', async () => {
  const chainHash = new Uint8Array(32).fill(1);
  expect(await node.hear(update(CHANNEL, alice, bob, { chainHash }))).toBe('ignore other_chain');
  expect(node.distrusted).toEqual([]);
});
