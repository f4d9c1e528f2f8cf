import { expect, it } from 'vitest';
import type { Mesh } from '../../../../src/web/dashboard/views/mesh/model.ts';
import { drawnRoute, withRoute, type Attempt } from '../../../../src/web/dashboard/views/mesh/route.ts';

const hop = (nodeId: string) => ({
  nodeId,
  shortChannelId: `1x1x${nodeId}`,
  amountMsat: '1000',
  feeMsat: '0',
  cltvExpiry: 9,
});
const failed = (code: string): Attempt => ({
  status: 'failed',
  route: { hops: [hop('1'), hop('stranger')], amountMsat: '1000', feeMsat: '0', totalMsat: '1000', cltvExpiry: 9 },
  failure: { code, message: '' },
  failedHop: 0,
  learnt: [],
});
const route = drawnRoute(['channel_disabled', 'fee_insufficient', 'channel_disabled'].map(failed), '0');

const meshOf = (size: number): Mesh => ({
  nodes: new Map(
    Array.from({ length: size }, (_, n) => [`${n}`, { id: `${n}`, name: `node ${n}`, state: 'up', isOwn: false }]),
  ),
  channels: new Map(),
});

it('gives the reason for each failure at a node', () => {
  expect(route.notes.get('1')?.map(({ text }) => text)).toEqual([
    'attempts 1, 3 failed here',
    'channel_disabled',
    'attempt 2 failed here',
    'fee_insufficient',
  ]);
});

it('adds the nodes of a route to a small mesh, and keeps only those of a large one', () => {
  const named = { ...route, aliases: new Map([['stranger', 'shop']]) };
  expect(withRoute(meshOf(120), named).nodes.size).toBe(121);
  expect([...withRoute(meshOf(121), named).nodes.values()].map(({ name }) => name)).toEqual([
    'node 0',
    'node 1',
    'shop',
  ]);
});
