import { expect, it } from 'vitest';
import { localChannelsOf, pairsOf } from '../../../../../scripts/bench/routing/graph-pairs.ts';
import { HashSeeded } from '../../../../../src/devnet/testing/seeded.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { AdjacencyIndex } from '../../../../../src/lightning/routing/graph/adjacency-index.ts';
import { ChannelGraph } from '../../../../../src/lightning/routing/graph/channel-graph.ts';
import { MissionControl } from '../../../../../src/lightning/routing/liquidity/mission-control.ts';
import { findPath } from '../../../../../src/lightning/routing/search/find-path.ts';
import { connect, policy } from '../../../../harness/graph/graph.ts';
import { leastToSend } from '../../../../harness/graph/plain-dijkstra.ts';

const AMOUNT = 100_000_000n;
const MAX_FEE = 5_000_000n;
/** The bound is as low for this graph as the default is for mainnet's. */
const MAX_LABELS = 150;

/** Most channels take one round amount at most, as many nodes set it. The amount fits, but no fee on top. */
function graphOfRoundMaxima(seed: string, nodes: number, channels: number): ChannelGraph {
  const random = new HashSeeded(seed);
  const graph = new ChannelGraph();
  const update = () =>
    policy({
      cltvExpiryDelta: random.below(144),
      feeBaseMsat: random.below(2_000),
      feeProportionalMillionths: random.below(1_000),
      htlcMaximumMsat: random.below(10) < 8 ? AMOUNT : 2n * AMOUNT,
    });
  for (let scid = 1; scid <= channels; scid++) {
    const [from, to] = [random.below(nodes), random.below(nodes)];
    if (from !== to) connect(graph, BigInt(scid), `n${from}`, `n${to}`, update(), update());
  }
  return graph;
}

it(
  'a route is found at the round amount that most channels take at most, wherever there is one',
  { tags: 'long' },
  () => {
    const graph = graphOfRoundMaxima('round', 500, 2_500);
    const adjacency = new AdjacencyIndex(graph, new MissionControl(new VirtualClock(1e12)));
    let [left, found] = [150, 0];
    const missed: string[] = [];
    for (const { payer, payee } of pairsOf(graph, 'round')) {
      if (left-- === 0) break;
      const least = leastToSend(graph, payer, payee, AMOUNT, MAX_FEE);
      if (least === undefined) continue;
      const request = { payee, amountMsat: AMOUNT, maxFeeMsat: MAX_FEE, blockHeight: 700, finalCltvDelta: 18 };
      const result = findPath(
        { adjacency, self: payer, localChannels: localChannelsOf(graph, payer), maxLabels: MAX_LABELS },
        request,
      );
      if (result.found) found++;
      else missed.push(result.reason);
    }
    expect(missed).toEqual([]);
    expect(found).toBeGreaterThan(50);
  },
);
