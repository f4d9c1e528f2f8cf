import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { AdjacencyIndex } from '../../../../src/lightning/routing/graph/adjacency-index.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { MissionControl } from '../../../../src/lightning/routing/liquidity/mission-control.ts';
import { explainRoute } from '../../../../src/lightning/routing/router.ts';
import { findPath } from '../../../../src/lightning/routing/search/find-path.ts';
import { DEFAULT_WEIGHTS } from '../../../../src/lightning/routing/weights.ts';
import { connect, localChannel, nodeNamed, policy } from '../../../harness/graph/graph.ts';

describe('why a route was chosen', () => {
  it('adds up to its score, channel by channel, and says what is believed of each', () => {
    const graph = new ChannelGraph();
    connect(graph, 2n, 'bob', 'carol', policy({ feeBaseMsat: 1_000, feeProportionalMillionths: 100 }));
    connect(graph, 3n, 'carol', 'dave', policy({ feeBaseMsat: 2_000, cltvExpiryDelta: 144 }));
    const liquidity = new MissionControl(new VirtualClock(1e12));
    liquidity.carried({ shortChannelId: 2n, direction: 0 }, 300_000_000n);
    liquidity.lacked({ shortChannelId: 3n, direction: 0 }, 400_000_000n);
    liquidity.nodeFailed(nodeNamed('carol'), { certainty: 0.5 });
    const adjacency = new AdjacencyIndex(graph, liquidity);
    const self = nodeNamed('alice');
    const result = findPath(
      { adjacency, self, localChannels: [localChannel(1n, 'bob')] },
      {
        payee: nodeNamed('dave'),
        amountMsat: 200_000_000n,
        maxFeeMsat: 10_000_000n,
        blockHeight: 1,
        finalCltvDelta: 18,
      },
    );
    if (!result.found) expect.fail(result.message);
    const { hops, costMsat, chancePpm } = explainRoute(adjacency, DEFAULT_WEIGHTS, self, result.route);
    expect(costMsat).toBe(result.costMsat);
    expect(hops.map((hop) => hop.feeMsat)).toEqual([21_000n, 2_000n]);
    expect(hops.map((hop) => [hop.atLeastMsat, hop.lessThanMsat, hop.isLearned])).toEqual([
      [300_000_000n, 1_000_000_001n, true],
      [0n, 400_000_000n, true],
    ]);
    // The first channel is known to carry the amount. The second carries it in one of two cases, and its node works in
    // one of two.
    expect(hops.map((hop) => hop.chancePpm)).toEqual([1_000_000, 250_000]);
    expect(chancePpm).toBe(250_000);
  });
});
