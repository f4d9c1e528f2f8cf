import { expect, it, vi } from 'vitest';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { findChannel } from '../../src/api/answers/refs/find-channel.ts';
import { world } from '../harness/api/channels-node.ts';
import { knownNodes } from '../harness/api/known-nodes.ts';
import { fake } from '../harness/fakes.ts';
import { idOf } from '../harness/node/bench.ts';

it('finds a live channel by the first 16 digits of its id without reading every closed channel', () => {
  const { node, bench, channel } = world();
  const { value, data } = bench.channelOf('alice');
  const own = { channelId: bytesOf('ff'.repeat(32)), remoteNodeId: bytesOf(idOf('carol')), funding: undefined };
  const closed = { value: { ...value, lifecycle: 'closed' }, data: { ...data, ...own }, htlcs: [] };
  const loadIfSound = vi.fn(() => closed);
  const channelStore = fake({ indexes: () => Array.from({ length: 5_000 }, (_, at) => at + 1), loadIfSound });
  const found = findChannel({ ...node, gossip: knownNodes({}).gossip, channelStore }, channel.slice(0, 16));
  expect(hexOf(found.snapshot.data.channelId!)).toBe(channel);
  expect(loadIfSound.mock.calls.length).toBe(0);
});
