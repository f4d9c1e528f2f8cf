import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { decodeGossip } from '../../../../protocols/gossip/gossip-message.ts';
import type { LightGossip } from '../../../../src/lightning/gossip/unchecked.ts';
import { answers, known, setUp } from '../../../harness/gossip/sync-pair.ts';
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

const [alice, bob, mallory, sybil, self] = [1, 2, 3, 4, 9].map(keysOf) as [Keys, Keys, Keys, Keys, Keys];
const TRUSTED = keysOf(8).nodeId;
const OWN = scid(150);
const scriptOf = (a: Keys, b: Keys) => fundingOutput(a.bitcoinKey, b.bitcoinKey);
const light: LightGossip = {
  isTrusted: (peer) => peer === TRUSTED,
  ownOutput: (id) =>
    id === OWN ? { txid: 'ab'.repeat(32), amountSat: 5_000n, script: scriptOf(self, alice).scriptPubkey } : undefined,
};
const lightNode = (options: ConstructorParameters<typeof GossipNode>[1] = {}) =>
  new GossipNode(9, { light, ...options });
const endsOf = ({ graph }: GossipNode, id: bigint) => [graph.channel(id)?.nodeId1, graph.channel(id)?.nodeId2].sort();
const blockOf = (height: number, transactions: Transaction[]) => ({ height, hash: '', previousHash: '', transactions });

/** A node that has checked the channel of Alice and Bob, and that the light node trusts. */
async function trustedPeerOf(node: GossipNode): Promise<void> {
  const peer = new GossipNode(8);
  await peer.learn(scid(100), alice, bob);
  node.peers.set(TRUSTED, peer.service);
}

describe('the gossip of a light node', () => {
  it('takes a channel on its signatures, with the larger maximum of its updates as capacity', async () => {
    const node = lightNode();
    await node.hear(announcement(scid(100), alice, bob));
    await node.hear(update(scid(100), alice, bob, { htlcMaximumMsat: 9_000_000n }));
    await node.hear(update(scid(100), bob, alice, { htlcMaximumMsat: 4_000_000n }));
    expect(node.graph.channel(scid(100))?.capacityMsat).toBe(9_000_000n);
    expect(await node.hear(announcement(scid(101), alice, { ...bob, sign: sybil.sign }))).toBe('reject bad_signature');
    expect(await node.hear(announcement(scid(199), alice, sybil))).toBe('ignore unconfirmed');
    expect(node.chain.lookups).toBe(0);
  });

  it('passes on its own channel and nothing else, by any way', async () => {
    const node = lightNode();
    const { veteran } = await setUp(3);
    node.peers.set(TRUSTED, veteran.service);
    await node.service.syncWith(TRUSTED);
    expect(known(node)).toEqual(known(veteran));
    const others = [announcement(scid(120), alice, bob), update(scid(120), bob, alice), nodeAnnouncement(bob)];
    for (const message of others) expect(await node.hear(message)).toBe('ignore new');
    node.service.onDirectGossip(update(scid(120), alice, bob), alice.nodeId);
    await expect
      .poll(() => [node.graph.timestamp(scid(120), 0), node.graph.timestamp(scid(120), 1)])
      .toEqual([START, START]);
    const own = [announcement(OWN, self, alice), update(OWN, self, alice), nodeAnnouncement(self)];
    for (const message of own) node.service.publish(message);
    await node.service.published();
    expect(node.published).toEqual(own);
    expect(node.told.map(({ gossip }) => gossip.raw)).toEqual(own.slice(1));
    expect(await node.hear(update(OWN, alice, self))).toBe('accept new');

    const chainHash = CHAIN_HASH;
    const range = await answers(node.service, {
      type: 'query_channel_range',
      chainHash,
      firstBlocknum: 0,
      numberOfBlocks: 999,
    });
    expect(range).toMatchObject([{ shortChannelIds: [OWN] }]);
    const named = await answers(node.service, {
      type: 'query_short_channel_ids',
      chainHash,
      shortChannelIds: [scid(120)],
    });
    expect(named.map(({ type }) => type)).toEqual(['reply_short_channel_ids_end']);
    const recent = await answers(node.service, {
      type: 'gossip_timestamp_filter',
      chainHash,
      firstTimestamp: 0,
      timestampRange: 2 ** 31,
    });
    expect(recent).toHaveLength(4);
    expect(recent).toContainEqual(decodeGossip(nodeAnnouncement(self)).message);
  });

  it("lets no stranger take the place of a known channel, nor anybody that of the node's own", async () => {
    const node = lightNode();
    await node.hear(announcement(scid(100), alice, bob));
    expect(await node.hear(announcement(scid(100), mallory, sybil))).toBe('ignore contested');
    expect(await node.hear(announcement(OWN, mallory, sybil), TRUSTED)).toBe('ignore wrong_output');
    expect(endsOf(node, scid(100))).toEqual([alice.nodeId, bob.nodeId].sort());
  });

  it('gets the real graph from a trusted peer after strangers have taken its ids and filled their room', async () => {
    const node = lightNode({ limits: { maxUnchecked: { stranger: 2, trusted_peer: 2 } } });
    await node.hear(announcement(scid(100), mallory, sybil));
    await node.hear(update(scid(100), mallory, sybil, { timestamp: START + 1_000 }));
    await node.hear(update(scid(100), sybil, mallory, { timestamp: START + 1_000 }));
    await node.hear(announcement(scid(101), mallory, keysOf(5)));
    expect(await node.hear(announcement(scid(102), mallory, keysOf(6)))).toBe('ignore graph_full');
    await trustedPeerOf(node);
    await node.service.syncWith(TRUSTED);
    expect(endsOf(node, scid(100))).toEqual([alice.nodeId, bob.nodeId].sort());
    expect([node.graph.timestamp(scid(100), 0), node.graph.timestamp(scid(100), 1)]).toEqual([START, START]);
    expect(node.distrusted).toEqual([]);
  });

  it('lets neither one found peer nor all that dial in take the room of the other strangers', async () => {
    const node = lightNode({
      limits: { maxUnchecked: { stranger: 6, trusted_peer: 6 }, perStranger: { burst: 2, perSecond: 0 } },
      isChosen: (peer) => peer.startsWith('found'),
    });
    for (let index = 0; index < 12; index++)
      await node.hear(announcement(scid(90, index), mallory, keysOf(20 + index)), index < 6 ? 'found' : `id ${index}`);
    expect(node.graph.channelCount).toBe(4);
    expect(await node.hear(announcement(scid(100), alice, bob), 'found too')).toBe('ignore new');
  });

  it("asks a trusted peer only once for a stranger's true channel", async () => {
    const node = lightNode();
    await node.hear(announcement(scid(100), alice, bob));
    await trustedPeerOf(node);
    await node.service.syncWith(TRUSTED);
    const heard = node.outcomes.length;
    await node.service.syncWith(TRUSTED);
    expect(node.outcomes).toHaveLength(heard);
    expect([node.service.store.countOf('trusted_peer'), node.service.store.countOf('stranger')]).toEqual([1, 0]);
  });

  it('does not blame an honest peer for the updates of a channel whose id a stranger took', async () => {
    const node = lightNode();
    const honest = new GossipNode(7);
    await honest.learn(scid(100), alice, bob);
    node.peers.set(honest.keys.nodeId, honest.service);
    await node.hear(announcement(scid(100), mallory, sybil));
    for (let round = 0; round < 5; round++) await node.service.syncWith(honest.keys.nodeId);
    expect(node.distrusted).toEqual([]);
  });

  it('finds a close by the script in its witness, and undoes it in a reorg', async () => {
    const node = lightNode();
    await node.hear(announcement(scid(100), alice, bob));
    const close = new Transaction();
    close.addInput(new Uint8Array(32).fill(7), 0);
    close.setWitness(0, [new Uint8Array(), new Uint8Array(71), new Uint8Array(71), scriptOf(alice, bob).witnessScript]);
    await node.service.blockConnected(blockOf(201, [close]));
    expect(node.service.store.channel(scid(100))?.spentHeight).toBe(201);
    node.service.blockDisconnected({ height: 201, hash: '' });
    expect(node.service.store.channel(scid(100))?.spentHeight).toBeUndefined();
  });

  it.each(['image', 'rows'])(
    'knows from its %s which channels are unchecked, and drops them on a bitcoind',
    async (source) => {
      const first = lightNode();
      await first.hear(announcement(scid(100), alice, bob));
      await first.hear(update(scid(100), alice, bob));
      await first.hear(announcement(OWN, self, alice));
      first.service.stop();
      const { database } = first;
      if (source === 'rows') database.run('DELETE FROM gossip_image');
      const again = lightNode({ database });
      expect(again.service.store.channel(scid(100))?.evidence).toBe('stranger');
      expect(again.graph.channel(scid(100))?.capacityMsat).toBe(1_000_000n);
      expect([...new GossipNode(9, { database }).graph.shortChannelIds()]).toEqual([OWN]);
    },
  );
});
