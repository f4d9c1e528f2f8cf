import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { findWay } from '../../../../src/lightning/onion-messages/find-way.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';

const NODES = 8;
const idOf = (node: number): string => `02${String(node).padStart(64, '0')}`;
const TARGET = idOf(0);

const anyNode = fc.integer({ min: 0, max: NODES - 1 });
const someNodes = fc.uniqueArray(anyNode, { maxLength: 3 }).map((nodes) => new Set(nodes.map(idOf)));
const channels = fc
  .array(fc.tuple(anyNode, anyNode, fc.integer({ min: 0, max: 5 })), { maxLength: 16, size: 'max' })
  .map((all) =>
    all
      .filter(([a, b]) => a !== b)
      .map(([a, b, die]) => ({ nodeId1: idOf(Math.min(a, b)), nodeId2: idOf(Math.max(a, b)), usable: die > 0 })),
  );

it('finds the shortest of all ways, or the shortest detour, in any small graph', async () => {
  await fc.assert(
    fc.property(channels, someNodes, someNodes, fc.boolean(), fc.nat(), (edges, peers, lacking, hide, chance) => {
      const graph = new ChannelGraph();
      edges.forEach((edge, index) => graph.addChannel({ shortChannelId: BigInt(index), capacityMsat: 1n, ...edge }));
      const mayPass = (nodeId: string): boolean => !lacking.has(nodeId);
      const waysBefore = (way: readonly string[]): (readonly string[])[] => {
        const first = way[0] ?? TARGET;
        const before = edges
          .filter(({ usable, nodeId1, nodeId2 }) => usable && (nodeId1 === first || nodeId2 === first))
          .map(({ nodeId1, nodeId2 }) => (nodeId1 === first ? nodeId2 : nodeId1))
          .filter((node) => node !== TARGET && !way.includes(node) && mayPass(node));
        return [...(peers.has(first) ? [way] : []), ...before.flatMap((node) => waysBefore([node, ...way]))];
      };
      const all = waysBefore([]);
      const lengths = all.map(({ length }) => length).sort((a, b) => a - b);
      const detour = lengths.find((length) => length >= 2 && length <= 5) ?? lengths.find((length) => length === 1);

      const found = findWay({ graph, target: TARGET, peers, mayPass, hide, chance });
      expect(found?.length).toBe((hide ? detour : undefined) ?? lengths[0]);
      if (found !== undefined) expect(all).toContainEqual(found);
    }),
    { numRuns: 1_000 },
  );
});
