import { expect, it } from 'vitest';
import { emptyMesh, titleOf, withGuests } from '../../../src/web/dashboard/views/mesh/model.ts';

const id = (digit: number): string => `02${String(digit).repeat(64)}`;

it('draws no closed channel as open, and no removed node of the cluster as a guest', () => {
  // The graph after `cluster remove-node alice`, whose channel with the guest is closed.
  const graph = {
    nodes: ['alice', 'ivan'].map((alias, index) => ({ nodeId: id(index), alias, addresses: [] })),
    channels: [{ shortChannelId: '118x1x2', node1: id(0), node2: id(1), capacitySat: 1_000_000n, spent: true }],
  };
  const { nodes, channels } = withGuests(emptyMesh, graph as never);
  expect([...nodes.values()].map(titleOf)).not.toContain('alice (guest)');
  expect([...channels.values()].map(({ look }) => look)).not.toContain('open');
});
