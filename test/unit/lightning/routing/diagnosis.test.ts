import { describe, expect, it } from 'vitest';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import type { Retry } from '../../../../src/lightning/routing/diagnosis/diagnose.ts';
import { TimeBudget } from '../../../../src/lightning/routing/diagnosis/time-budget.ts';
import type { ChannelStanding } from '../../../../src/lightning/routing/diagnosis/trials.ts';
import { ChannelGraph } from '../../../../src/lightning/routing/graph/channel-graph.ts';
import type { EdgePolicy } from '../../../../src/lightning/routing/graph/channel.ts';
import { MissionControl } from '../../../../src/lightning/routing/liquidity/mission-control.ts';
import type { RouteRequest } from '../../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../../src/lightning/routing/router.ts';
import { connect, localChannel, nodeNamed, policy } from '../../../harness/graph/graph.ts';

type Link = readonly [from: string, to: string, policy?: Partial<EdgePolicy>];

interface Case {
  /** Our channels, all with Bob. Their ids count from 0x0x1. */
  readonly own?: readonly Partial<ChannelStanding>[];
  /** The channels of the graph. Their ids count from 0x0x10. */
  readonly links?: readonly Link[];
  readonly request?: Partial<RouteRequest>;
  readonly maxParts?: number;
  readonly retry?: Partial<Retry>;
}

/** Returns the message for a payment of 100,000 sat from Alice to Dave. */
function explain({ own = [{}], links = [['bob', 'dave']], request: changes, maxParts = 16, retry }: Case): string {
  const graph = new ChannelGraph();
  for (const [index, [from, to, terms]] of links.entries()) connect(graph, BigInt(10 + index), from, to, policy(terms));
  const standings = own.map(({ state = 'usable', ...rest }, index): ChannelStanding => {
    const channel = localChannel(BigInt(1 + index), 'bob', { online: state === 'usable', ...rest });
    return { state, freeBalanceMsat: channel.spendableMsat, ...channel };
  });
  const router = new Router({
    self: nodeNamed('alice'),
    chainHash: new Uint8Array(32),
    graph,
    liquidity: new MissionControl(new VirtualClock(1e12)),
    localChannels: () => standings.filter(({ state }) => state !== 'pending'),
    channelStandings: () => standings,
  });
  const request = {
    payee: nodeNamed('dave'),
    amountMsat: 100_000_000n,
    maxFeeMsat: 50_000n,
    blockHeight: 1,
    finalCltvDelta: 18,
    ...changes,
  };
  const result = router.findParts(request, maxParts);
  if (result.found) return 'found';
  const before = retry && { feeMsat: 0n, hasPartsInFlight: false, failedChannels: [], offlineHops: [], ...retry };
  const { cause, advice } = router.diagnose(request, maxParts, result, before);
  return ungrouped(advice === undefined ? cause : `${cause}. ${advice}`);
}

const costing = (feeBaseMsat: number): Link => ['bob', 'dave', { feeBaseMsat }];

describe('the diagnosis of a missing route', () => {
  it('leaves room for the fee in the largest amount, and names the missing balance', () => {
    const message = explain({ own: [{ spendableMsat: 60_000_000n }], links: [costing(7_000)] });
    expect(message).toMatch(/channel 0x0x1 lacks 40007 sat\. Try an amount of at most 59992 sat, or add/);
  });

  it('counts the gap below the reserve as missing', () => {
    const message = explain({ own: [{ spendableMsat: 0n, freeBalanceMsat: -3_000_000n }] });
    expect(message).toMatch(/lacks 103000 sat\. Add the missing balance/);
  });

  it("tells the peer's limit on the value in flight from a lack of balance", () => {
    const capped = { htlcMaximumMsat: 30_000_000n, spendableMsat: 30_000_000n, freeBalanceMsat: 900_000_000n };
    expect(explain({ own: [capped] })).toMatch(
      /accepts at most 30000 sat in flight\. Try an amount of at most 30000 sat/,
    );
    expect(explain({ own: [{ ...capped, htlcMaximumMsat: 200_000_000n }] })).toMatch(
      /^other payments use up the limit/,
    );
  });

  it.each([
    ['pending', 'is not open yet'],
    ['offline', `\`runnel connect ${nodeNamed('bob')}\``],
    ['frozen', 'channel 0x0x1 is frozen'],
    ['paused', 'channel 0x0x1 is quiescent'],
    ['unconfirmed', 'a reorg has removed the funding transaction'],
  ] as const)('names a channel that is %s only if it would carry the payment', (state, text) => {
    expect(explain({ own: [{ state }] })).toContain(text);
    expect(explain({ own: [{ state }], links: [['carol', 'dave']] })).toMatch(/^no known path connects/);
  });

  it('does not blame an empty channel where a higher fee limit would do, and names the lowest limit', () => {
    expect(explain({ own: [{ spendableMsat: 0n }, {}], links: [costing(90_000), costing(60_001)] })).toBe(
      'every route costs more than the fee limit, 50 sat. Raise the fee limit (--max-fee) to 61 sat',
    );
  });

  it('names the lowest CLTV limit that fits the fee limit', () => {
    const links = [
      [300, 0],
      [100, 40_000],
      [50, 60_000],
    ].map(([cltvExpiryDelta = 0, feeBaseMsat = 0]): Link => ['bob', 'dave', { cltvExpiryDelta, feeBaseMsat }]);
    expect(explain({ links, request: { maxTotalCltvDelta: 60 } })).toMatch(/the limit\. Raise .* to 121 blocks$/);
  });

  it('names all causes that must go', () => {
    const message = explain({
      own: [{ state: 'offline' }],
      links: [costing(60_000)],
      request: { maxTotalCltvDelta: 30 },
    });
    expect(message).toMatch(
      /is offline; and .* 30 blocks, the limit; and .* 50 sat\. Reconnect .* to 61 blocks\. .* to 60 sat$/,
    );
  });

  it('offers parts only if they would carry the amount', () => {
    const half = { spendableMsat: 60_000_000n };
    expect(explain({ own: [half, half], maxParts: 1 })).toMatch(
      /more than one part.*at most 60000 sat, or pay an invoice/,
    );
    expect(explain({ own: [half], maxParts: 1 })).not.toContain('part');
    expect(explain({ own: [half, half], maxParts: 1, retry: { hasPartsInFlight: true } })).toMatch(
      /its limit of parts/,
    );
  });

  it('names the disabled channel, and does not call the payee offline', () => {
    expect(
      explain({
        links: [
          ['bob', 'carol', { disabled: true }],
          ['carol', 'dave'],
        ],
      }),
    ).toMatch(/^no path to the payee can carry this amount: channel 0x0x10 is disabled/);
  });

  it('ignores a disabled channel that we could not reach anyway', () => {
    expect(explain({ links: [['carol', 'dave', { disabled: true }]] })).toMatch(/^no known path connects/);
  });

  it("names the limits of another node's channel", () => {
    expect(
      explain({
        links: [['bob', 'dave', { htlcMaximumMsat: 70_000_000n }]],
        maxParts: 16,
        request: { amountMsat: 999_000_000_000n },
      }),
    ).toMatch(/the payee's channel 0x0x10 carries at most 70000 sat\. Try an amount of at most \d+ sat/);
    expect(explain({ links: [['bob', 'dave', { htlcMinimumMsat: 200_000_000n }]] })).toMatch(/at least 200000 sat$/);
  });

  it('tells an empty graph from an unknown payee', () => {
    expect(explain({ links: [] })).toContain('graph has no channels');
    expect(explain({ links: [['bob', 'carol']] })).toMatch(/^no channel to the payee is known\. Ask for an invoice/);
    expect(explain({ links: [['bob', 'carol']], request: { invoiced: true } })).toMatch(
      /no route hints\. Open a channel/,
    );
  });

  it('adds the fees of the parts in flight, and leads over no channel that has failed', () => {
    const links = [costing(60_000), costing(80_000)];
    expect(explain({ links, retry: { feeMsat: 5_000n, hasPartsInFlight: true } })).toMatch(
      /limit, 55 sat\. .* to 65 sat$/,
    );
    expect(explain({ links, retry: { failedChannels: [10n] } })).toMatch(/to 80 sat$/);
    expect(explain({ links, retry: { offlineHops: [[nodeNamed('bob'), nodeNamed('dave')]] } })).toBe(
      'no other route is left',
    );
  });

  it.each<Partial<RouteRequest>>([
    { amountMsat: 2_100_000_000_000_000_000n },
    { amountMsat: 2n ** 53n - 2n },
    { amountMsat: 2_000_000_000n, maxFeeMsat: 2n ** 63n },
    { finalCltvDelta: 65_535 },
  ])('survives the extreme request %o', (request) => {
    expect(explain({ request })).toMatch(/can carry this amount|time lock of 65535 blocks/);
  });
});

it('skips diagnoses once they have taken a second, until ten seconds have passed', () => {
  let nowMs = 0;
  const budget = new TimeBudget({ now: () => nowMs });
  const slow = () => budget.spend(() => (nowMs += 600));
  expect([slow(), slow(), slow()]).toEqual([600, 1_200, undefined]);
  nowMs = 10_000;
  expect(slow()).toBe(10_600);
});
