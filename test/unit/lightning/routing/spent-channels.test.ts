/** A spliced channel forwards under its old id, so a spent channel stays in routes until it is forgotten. */
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf } from '../../../../src/lightning/routing/graph/channel.ts';
import { MissionControl } from '../../../../src/lightning/routing/liquidity/mission-control.ts';
import type { RouteRequest } from '../../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../../src/lightning/routing/router.ts';
import { connect, localChannel, nodeNamed, policy } from '../../../harness/graph/graph.ts';

const [SPENT, DEAR] = [2n, 3n];
const request: RouteRequest = {
  payee: nodeNamed('carol'),
  amountMsat: 100_000n,
  maxFeeMsat: 50_000n,
  blockHeight: 800_000,
  finalCltvDelta: 18,
};

/** Alice pays Carol through Bob, whose cheap channel to Carol is spent. */
function setUp() {
  const graph = new ChannelGraph();
  const router = new Router({
    self: nodeNamed('alice'),
    chainHash: new Uint8Array(32),
    graph,
    liquidity: new MissionControl(new VirtualClock(1e12)),
    localChannels: () => [localChannel(1n, 'bob')],
  });
  connect(graph, SPENT, 'bob', 'carol', policy({ feeBaseMsat: 0 }));
  router.applyGossip({ type: 'channel_usable', shortChannelId: SPENT, usable: false, maybeSpliced: true });
  const taken = (changes: Partial<RouteRequest> = {}): bigint | string | undefined => {
    const changed = { ...request, ...changes };
    const result = router.findRoute(changed);
    const retry = changes.exclude && { feeMsat: 0n, hasPartsInFlight: false, failedChannels: [], offlineHops: [] };
    return result.found ? result.route.hops[1]?.shortChannelId : router.diagnose(changed, 1, result, retry).cause;
  };
  return { graph, router, taken };
}

const spentEdge = { shortChannelId: SPENT, direction: directionOf(nodeNamed('bob'), nodeNamed('carol')) };

it('a spent channel is taken where there is no other, and the reasons show its penalty', () => {
  const { router, taken } = setUp();
  expect(taken()).toBe(SPENT);
  const result = router.findRoute(request);
  expect(result.found && router.explain(result.route).chancePpm).toBe(99_990);
});

it('a spent channel gives way to a dearer one, until a reorg takes the spend back', () => {
  const { graph, router, taken } = setUp();
  connect(graph, DEAR, 'bob', 'carol', policy({ feeBaseMsat: 20_000 }));
  expect(taken()).toBe(DEAR);
  expect(taken({ policyOverrides: [{ ...spentEdge, policy: policy({ feeBaseMsat: 1 }) }] })).toBe(DEAR);
  router.applyGossip({ type: 'channel_usable', shortChannelId: SPENT, usable: true });
  expect(taken()).toBe(SPENT);
});

it('a spent channel is not asked again for an amount that it has refused', () => {
  const { taken } = setUp();
  const below = (fromMsat: bigint) => taken({ exclude: { directions: [{ ...spentEdge, fromMsat }] } });
  expect([below(100_001n), below(100_000n)]).toEqual([SPENT, 'no other route is left']);
});

it('a spent channel that its node has disabled is left out, and nobody is said to be offline', () => {
  const { graph, taken } = setUp();
  graph.applyUpdate(SPENT, spentEdge.direction, policy({ disabled: true }));
  expect(taken()).toMatch(/channel 0x0x2 is closing/);
});
