import { expect, it, vi } from 'vitest';
import { HashSeeded } from '../../../../../src/devnet/testing/seeded.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { AdjacencyIndex } from '../../../../../src/lightning/routing/graph/adjacency-index.ts';
import { EDGE_FIELDS } from '../../../../../src/lightning/routing/graph/adjacency-lists.ts';
import { ChannelGraph } from '../../../../../src/lightning/routing/graph/channel-graph.ts';
import { MissionControl } from '../../../../../src/lightning/routing/liquidity/mission-control.ts';
import { Router } from '../../../../../src/lightning/routing/router.ts';
import { connect, localChannel, nodeNamed, policy } from '../../../../harness/graph/graph.ts';

function ring(count: number) {
  const graph = new ChannelGraph();
  for (let each = 0; each < count; each++)
    connect(graph, BigInt(each + 1), `n${each}`, `n${(each + 1) % count}`, policy(), policy());
  const liquidity = new MissionControl(new VirtualClock(1e12));
  // The index asks this once for each node that it rebuilds.
  return { graph, liquidity, rebuilds: vi.spyOn(liquidity, 'hasNodeFailed') };
}

function listsOf(index: AdjacencyIndex): number[][][] {
  index.refresh();
  return [index.outOf, index.into, index.discounted].map(({ edges, begin, count }) =>
    Array.from({ length: index.graph.nodeSlots }, (_, node) => [
      ...edges.subarray(begin[node]! * EDGE_FIELDS, (begin[node]! + count[node]!) * EDGE_FIELDS),
    ]),
  );
}

it('rebuilds no node for a new fee', () => {
  const { graph, liquidity, rebuilds } = ring(3);
  const index = new AdjacencyIndex(graph, liquidity);
  index.refresh();
  rebuilds.mockClear();
  graph.applyUpdate(1n, 0, policy({ timestamp: 2, feeBaseMsat: 77 }));
  expect(listsOf(index).flat(2)).toContain(77);
  expect(rebuilds).not.toHaveBeenCalled();
});

it('equals a new index after any updates', () => {
  const { graph, liquidity } = ring(4);
  const [index, random] = [new AdjacencyIndex(graph, liquidity), new HashSeeded('updates')];
  for (let timestamp = 2; timestamp < 400; timestamp++) {
    const update = policy({
      timestamp,
      feeBaseMsat: random.below(100),
      disabled: random.below(5) === 0,
      htlcMaximumMsat: random.below(5) === 0 ? 1_000n : 2_000n,
      ...(random.below(3) > 0 && { inboundFee: { baseMsat: -1, proportionalMillionths: 0 } }),
    });
    graph.applyUpdate(BigInt(1 + random.below(4)), random.below(2) === 0 ? 0 : 1, update);
    if (random.below(2) === 0) expect(listsOf(index)).toEqual(listsOf(new AdjacencyIndex(graph, liquidity)));
  }
});

it('indexes a restored graph in slices, before the first search', async () => {
  const { graph: stored, liquidity, rebuilds } = ring(200);
  const pauses: (() => void)[] = [];
  const router = new Router({
    self: nodeNamed('alice'),
    chainHash: new Uint8Array(32),
    graph: new ChannelGraph(),
    liquidity,
    localChannels: () => [localChannel(1_000n, 'n0')],
    schedule: (run) => pauses.push(run),
  });
  router.applyGossip({ type: 'restored', columns: stored.columns() });
  expect(rebuilds.mock.calls.length).toBeLessThan(100);
  for (const run of pauses) await run();
  expect(rebuilds).toHaveBeenCalledTimes(200);
  const terms = { amountMsat: 1_000n, maxFeeMsat: 0n, blockHeight: 700, finalCltvDelta: 18 };
  expect(router.findRoute({ ...terms, payee: nodeNamed('n3') }).found).toBe(true);
  expect(rebuilds).toHaveBeenCalledTimes(200);
});
