import { expect, it } from 'vitest';
import { rangeQuery } from '../../../../src/lightning/gossip/sync-offer.ts';
import { CHAIN_HASH, GossipNode, keysOf, scid, START, update } from '../../../harness/graph/gossip.ts';

it('encodes the reply to a range query once for all peers, until the graph changes', async () => {
  const [node, alice, bob] = [new GossipNode(3), keysOf(1), keysOf(2)];
  await node.learn(scid(100), alice, bob);
  const ask = async (peer: string, chainHash: Uint8Array = CHAIN_HASH) => {
    const replies = [];
    for await (const reply of node.service.onSyncRequest(peer, rangeQuery(chainHash))) replies.push(reply);
    return replies[0]!;
  };
  const first = await ask('first');
  expect(await ask('second')).toBe(first);
  await node.hear(update(scid(100), alice, bob, { timestamp: START + 1, feeBaseMsat: 7 }));
  expect(await ask('third')).not.toEqual(first);
  expect((await ask('fourth', new Uint8Array(32))).length).toBeLessThan(first.length);
});
