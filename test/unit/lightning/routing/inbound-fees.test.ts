import { describe, expect, it } from 'vitest';
import { totalFeeMsat } from '../../../../protocols/gossip/inbound-fee.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf } from '../../../../src/lightning/routing/graph/channel.ts';
import { MissionControl } from '../../../../src/lightning/routing/liquidity/mission-control.ts';
import { inboundFeeMsat } from '../../../../src/lightning/routing/msat.ts';
import type { LocalChannel, RouteRequest } from '../../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../../src/lightning/routing/router.ts';
import { connect, localChannel, nodeNamed, policy } from '../../../harness/graph/graph.ts';

const fee = (baseMsat: number, proportionalMillionths = 0) => ({ baseMsat, proportionalMillionths });
const inbound = (baseMsat: number) => policy({ inboundFee: fee(baseMsat) });
const outbound = (feeBaseMsat: number) => policy({ feeBaseMsat });

/** Alice pays Dave, and has one channel with Bob by default. */
function world(local: readonly LocalChannel[] = [localChannel(1n, 'bob')]) {
  const graph = new ChannelGraph();
  const liquidity = new MissionControl(new VirtualClock(1e12));
  const self = nodeNamed('alice');
  const router = new Router({ self, chainHash: new Uint8Array(32), graph, liquidity, localChannels: () => local });
  const request = {
    payee: nodeNamed('dave'),
    amountMsat: 100_000n,
    maxFeeMsat: 50_000n,
    blockHeight: 700,
    finalCltvDelta: 18,
  };
  /** Returns each part as its channels with the fee of the node that they lead to. */
  const parts = (changes: Partial<RouteRequest> = {}, maxParts = 1): string[] => {
    const result = router.findParts({ ...request, ...changes }, maxParts);
    if (!result.found) return [router.diagnose({ ...request, ...changes }, maxParts, result).advice ?? ''];
    return result.parts
      .map(({ route }) => route.hops.map((hop) => `${hop.shortChannelId}:${hop.feeMsat}`).join(' '))
      .sort();
  };
  return { graph, parts };
}

describe('a route under inbound fees', () => {
  it("uses the arithmetic of a node's total fee", () => {
    const random = new Seeded('inbound');
    const signed = (bits: number): number => (random.chance(50) ? -1 : 1) * random.below(2 ** random.below(bits));
    for (let round = 0; round < 2_000; round++) {
      const charged = random.below(2 ** 24) * random.below(2 ** 20);
      const [base, ppm] = [signed(32), signed(32)];
      const total = Math.max(0, charged + inboundFeeMsat(charged, base, ppm));
      expect(BigInt(total)).toBe(totalFeeMsat(0n, BigInt(charged), fee(base, ppm)));
    }
  });

  it('pays the fee of our peer and of later nodes, but none at the payee', () => {
    const { graph, parts } = world([localChannel(1n, 'bob', { inboundFee: fee(7) })]);
    connect(graph, 2n, 'bob', 'carol', outbound(100), inbound(-30));
    connect(graph, 3n, 'carol', 'dave', outbound(100), inbound(5_000));
    expect(parts()).toEqual(['1:107 2:70 3:0']);
    expect(parts({ maxFeeMsat: 176n })).toEqual(['Raise the fee limit (--max-fee) to 1 sat']);
  });

  it('allows for every parallel channel that the node before may choose', () => {
    const { graph, parts } = world();
    connect(graph, 2n, 'bob', 'carol', outbound(0), inbound(-30));
    connect(graph, 3n, 'carol', 'dave', outbound(100));
    connect(graph, 4n, 'bob', 'carol', policy({ disabled: true }), inbound(900));
    connect(graph, 5n, 'bob', 'carol', policy({ htlcMaximumMsat: 99_999n }), inbound(900));
    expect(parts()).toEqual(['1:0 2:70 3:0']);
    connect(graph, 6n, 'bob', 'carol', outbound(1), inbound(20));
    expect(parts()).toEqual(['1:0 2:120 3:0']);
  });

  it('forgets the fee of a removed channel whose place another one takes', () => {
    const { graph, parts } = world();
    connect(graph, 3n, 'carol', 'dave', outbound(100));
    connect(graph, 2n, 'bob', 'carol', outbound(0), inbound(900));
    expect(parts()).toEqual(['1:0 2:1000 3:0']);
    graph.removeChannel(2n);
    connect(graph, 4n, 'bob', 'carol', outbound(0));
    expect(parts()).toEqual(['1:0 4:100 3:0']);
  });

  it('keeps the fee of a channel whose amount the payment has limited after a failure', () => {
    const { graph, parts } = world();
    connect(graph, 2n, 'bob', 'carol', outbound(0), inbound(900));
    connect(graph, 3n, 'carol', 'dave', outbound(100));
    const limited = {
      shortChannelId: 2n,
      direction: directionOf(nodeNamed('bob'), nodeNamed('carol')),
      fromMsat: 500_000n,
    };
    expect(parts({ exclude: { directions: [limited] } })).toEqual(['1:0 2:1000 3:0']);
  });

  it('pays the fee on the channel into a route hint', () => {
    const { graph, parts } = world();
    connect(graph, 2n, 'bob', 'carol', outbound(0), inbound(-30));
    const hint = {
      nodeId: nodeNamed('carol'),
      shortChannelId: 9n,
      feeBaseMsat: 100,
      feeProportionalMillionths: 0,
      cltvExpiryDelta: 40,
    };
    expect(parts({ routeHints: [[hint]] })).toEqual(['1:0 2:70 9:0']);
  });

  it('pays none to ourselves at the end of a circle', () => {
    const { graph, parts } = world([localChannel(1n, 'bob', { inboundFee: fee(7) })]);
    connect(graph, 2n, 'bob', 'alice', outbound(100), inbound(-30));
    expect(parts({ payee: nodeNamed('alice'), circular: true })).toEqual(['1:107 2:0']);
  });

  it('finds the cheapest path although a loop through its first node would be cheaper', () => {
    const { graph, parts } = world();
    connect(graph, 2n, 'bob', 'dave', outbound(1_000));
    connect(graph, 3n, 'bob', 'carol', inbound(-1_000), outbound(0));
    connect(graph, 4n, 'carol', 'erin', outbound(0), inbound(-1_900));
    connect(graph, 5n, 'erin', 'dave', outbound(2_000));
    expect(parts()).toEqual(['1:0 3:0 4:100 5:0']);
  });

  it('splits a payment over the channels with discounts, and not over a loop that promises one', () => {
    const small = (id: bigint, peer: string, baseMsat: number) =>
      localChannel(id, peer, { spendableMsat: 55_000n, inboundFee: fee(baseMsat) });
    const { graph, parts } = world([
      small(1n, 'bob', -990),
      small(2n, 'bob', 0),
      small(3n, 'carol', 0),
      small(4n, 'erin', 0),
    ]);
    connect(graph, 5n, 'bob', 'dave', outbound(1_000));
    connect(graph, 6n, 'carol', 'dave', outbound(500));
    connect(graph, 7n, 'erin', 'dave', outbound(4_000));
    connect(graph, 8n, 'erin', 'sybil', inbound(-4_000), outbound(0));
    connect(graph, 9n, 'sybil', 'other', outbound(0), outbound(0));
    expect(parts({}, 4)).toEqual(['1:10 5:0', '3:500 6:0']);
  });
});
