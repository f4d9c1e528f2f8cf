import type { PeerScore } from '@libp2p/gossipsub/score';
import { expect, it } from 'vitest';
import { createNode, nodeKey } from '../../../../src/adapters/libp2p/create-node.ts';
import { defaultNetworkLimits } from '../../../../src/lightning/network/limits.ts';

/** How gossipsub, as a node has it, rates the last of so many peers that come from one address. */
async function lastScore(count: number, address: string): Promise<number> {
  const node = await createNode({
    privateKey: nodeKey(new Uint8Array(32).fill(1)),
    listen: [],
    announce: [],
    topic: 'gossip',
    limits: defaultNetworkLimits,
    misbehavingPeers: { isDistrusted: () => false, isRefused: () => false },
    isKept: () => false,
  });
  const { score } = node.services.pubsub as unknown as { readonly score: PeerScore };
  for (let peer = 0; peer < count; peer++) {
    score.addPeer(`peer ${peer}`);
    score.addIP(`peer ${peer}`, address);
  }
  return score.score(`peer ${count - 1}`);
}

it.each([
  ['containers behind a bridge', 250, '172.17.0.1'],
  ['nodes behind a proxy on this machine', 250, '127.0.0.1'],
  ['nodes behind a proxy, over IPv6', 250, 'fd00::1'],
  ['nodes behind the router of another network', 64, '203.0.113.5'],
])('%s hear the gossip of each other, though they share an address', async (_name, count, address) => {
  expect(await lastScore(count, address)).toBe(0);
});

it('one host elsewhere cannot pass for the whole mesh', async () => {
  expect(await lastScore(70, '203.0.113.5')).toBeLessThan(0);
});
