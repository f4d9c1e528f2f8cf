import { concat } from 'uint8arrays';
import { toString } from 'uint8arrays/to-string';
import { describe, expect, it } from 'vitest';
import type { Route } from '../../../../../machines/payment/route.ts';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import { signChannelUpdate } from '../../../../../protocols/gossip/channel-update.ts';
import { decodeFailure, encodeFailure, type FailureMessage } from '../../../../../protocols/onion/failures.ts';
import type { NodeId } from '../../../../../protocols/units.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { ChannelGraph } from '../../../../../src/lightning/routing/graph/channel-graph.ts';
import {
  directionOf,
  opposite,
  type ChannelDirection,
  type EdgePolicy,
} from '../../../../../src/lightning/routing/graph/channel.ts';
import {
  withAdvice,
  type AttemptOutcome,
  type RetryAdvice,
} from '../../../../../src/lightning/routing/liquidity/interpret-outcome.ts';
import { MissionControl, probabilityOf } from '../../../../../src/lightning/routing/liquidity/mission-control.ts';
import type { PolicyOverride, RouteRequest } from '../../../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../../../src/lightning/routing/router.ts';
import { policy } from '../../../../harness/graph/graph.ts';

const CHAIN_HASH = new Uint8Array(32).fill(6);
const secretKey = (n: number) => new Uint8Array(32).fill(n);
const nodeIdOf = (n: number): NodeId => toString(secp256k1.publicKey(secretKey(n)), 'hex');
const [alice, bob, carol, dave] = [1, 2, 3, 4].map(nodeIdOf) as [NodeId, NodeId, NodeId, NodeId];
const BOB_CAROL: ChannelDirection = { shortChannelId: 2n, direction: directionOf(bob, carol) };
const CAROL_DAVE: ChannelDirection = { shortChannelId: 3n, direction: directionOf(carol, dave) };
const ALICE_BOB: ChannelDirection = { shortChannelId: 1n, direction: directionOf(alice, bob) };
const SPARE = 4n;
const inbound = (baseMsat: number) => ({ baseMsat, proportionalMillionths: 0 });

/** Alice pays Dave over Bob and Carol, who share a second, dearer channel. */
function setUp() {
  const graph = new ChannelGraph();
  const add = (shortChannelId: bigint, from: NodeId, to: NodeId, update: EdgePolicy) => {
    const [nodeId1, nodeId2] = [from, to].sort() as [NodeId, NodeId];
    graph.addChannel({ shortChannelId, nodeId1, nodeId2, capacityMsat: 1_000_000_000n, usable: true });
    graph.applyUpdate(shortChannelId, directionOf(from, to), update);
  };
  add(2n, bob, carol, policy({ timestamp: 100, feeBaseMsat: 10 }));
  add(3n, carol, dave, policy({ timestamp: 100, feeBaseMsat: 20 }));
  add(SPARE, bob, carol, policy({ timestamp: 100, feeBaseMsat: 500 }));
  const clock = new VirtualClock(1e12);
  const liquidity = new MissionControl(clock);
  const localChannels = () => [
    {
      shortChannelId: 1n,
      peer: bob,
      spendableMsat: 1_000_000n,
      htlcMinimumMsat: 0n,
      htlcMaximumMsat: 1_000_000n,
      online: true,
    },
  ];
  const router = new Router({ self: alice, chainHash: CHAIN_HASH, graph, liquidity, localChannels });
  const request: RouteRequest = {
    payee: dave,
    amountMsat: 100_000n,
    maxFeeMsat: 10_000n,
    blockHeight: 700,
    finalCltvDelta: 18,
  };
  const found = router.findRoute(request);
  if (!found.found) expect.fail(found.message);
  const chance = (edge: ChannelDirection, amount = 100_000) =>
    probabilityOf(liquidity.estimate(liquidity.boundsOf(edge), 1e9), amount);
  return { clock, graph, liquidity, router, request, route: found.route, chance };
}

type Verdict = Omit<RetryAdvice, 'findings'>;

/** Leaves out what was learned. */
function verdictOf(advice: RetryAdvice): Verdict {
  const { findings, ...verdict } = advice;
  expect(Array.isArray(findings)).toBe(true);
  return verdict;
}

function scidsAfter(router: Router, request: RouteRequest, advice: Verdict): bigint[] | string {
  const result = router.findRoute(withAdvice(request, advice));
  return result.found ? result.route.hops.map((hop) => hop.shortChannelId) : result.reason;
}

function failed(
  route: Route,
  hopIndex: number,
  failure: FailureMessage,
  policyOverrides: readonly PolicyOverride[] = [],
): AttemptOutcome {
  return { type: 'failed', route, hopIndex, failure, policyOverrides };
}

function updateFor(edge: ChannelDirection, signer: number, changes: Partial<EdgePolicy>): Uint8Array {
  const { disabled = false, ...fields } = policy(changes);
  const update = { chainHash: CHAIN_HASH, ...edge, disabled, dontForward: false, ...fields };
  return signChannelUpdate(update, (hash) => secp256k1.sign(hash, secretKey(signer))).raw;
}

describe('a payment that succeeds', () => {
  it('updates the liquidity estimates of its route, and is final', () => {
    const { router, route, chance } = setUp();
    expect(verdictOf(router.reportOutcome({ type: 'settled', route }))).toEqual({ retry: false, exclude: {} });
    expect(chance(opposite(CAROL_DAVE))).toBe(1);
    // The amount is gone from this side, out of what both sides hold together.
    expect(chance(CAROL_DAVE, 999_900_001)).toBe(0);
  });
});

describe('a failure on the route', () => {
  it('of a channel that holds too little: others are tried, smaller amounts are not held against it', () => {
    const { router, request, route, chance } = setUp();
    const advice = router.reportOutcome(
      failed(route, 0, { type: 'temporary_channel_failure', channelUpdate: new Uint8Array() }),
    );
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { directions: [{ ...BOB_CAROL, fromMsat: 75_016n }] } });
    expect(chance(BOB_CAROL, 100_020)).toBe(0);
    expect(chance(BOB_CAROL, 50_010)).toBe(0.5);
    expect(scidsAfter(router, request, advice)).toEqual([1n, SPARE, 3n]);
    expect(scidsAfter(router, request, { retry: true, exclude: {} })).toEqual([1n, SPARE, 3n]);
  });

  it('shows that the channels before it carried the amount', () => {
    const { router, route, chance } = setUp();
    router.reportOutcome(failed(route, 1, { type: 'temporary_channel_failure', channelUpdate: new Uint8Array() }));
    expect(chance(BOB_CAROL, 100_020)).toBe(1);
    expect(chance(CAROL_DAVE)).toBe(0);
  });

  it.each([
    { type: 'permanent_channel_failure' },
    { type: 'required_channel_feature_missing' },
    { type: 'unknown', code: 0x4000 | 99, data: new Uint8Array() },
  ] satisfies FailureMessage[])('that is permanent counts against any amount: $type', (failure) => {
    const { router, route, chance } = setUp();
    expect(router.reportOutcome(failed(route, 0, failure)).exclude).toEqual({ directions: [BOB_CAROL] });
    expect(chance(BOB_CAROL, 1)).toBe(0);
  });

  it.each([
    { type: 'temporary_node_failure' },
    { type: 'permanent_node_failure' },
    { type: 'required_node_feature_missing' },
    { type: 'invalid_onion_payload', tlvType: 2n, offset: 0 },
    { type: 'expiry_too_far' },
    { type: 'incorrect_or_unknown_payment_details', htlcMsat: 1n, height: 1 },
    { type: 'mpp_timeout' },
  ] satisfies FailureMessage[])('of the node itself removes the node: $type', (failure) => {
    const { router, request, route, liquidity } = setUp();
    const advice = router.reportOutcome(failed(route, 0, failure));
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { nodes: [bob] } });
    expect(liquidity.nodeProbability(bob)).toBe(0);
    expect(scidsAfter(router, request, advice)).toBe('constrained');
  });

  it('of a peer that is away is remembered for minutes, and mended by no newer policy', () => {
    const { clock, router, request, route, chance } = setUp();
    const channelUpdate = updateFor(BOB_CAROL, 2, { timestamp: 101, feeBaseMsat: 300 });
    const advice = router.reportOutcome(
      failed(route, 0, { type: 'channel_disabled', disabledFlags: 0, channelUpdate }),
    );
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { directions: [BOB_CAROL] } });
    expect(scidsAfter(router, request, advice)).toEqual([1n, SPARE, 3n]);
    expect(chance(BOB_CAROL, 1)).toBe(0);
    clock.advance(60 * 60_000);
    expect(chance(BOB_CAROL, 1)).toBeGreaterThan(0.98);
  });

  it('of a next peer that a node does not know is remembered for minutes: lnd says so of one that is away', () => {
    const { clock, router, route, chance } = setUp();
    const advice = router.reportOutcome(failed(route, 0, { type: 'unknown_next_peer' }));
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { directions: [BOB_CAROL] } });
    expect(chance(BOB_CAROL, 1)).toBe(0);
    clock.advance(60 * 60_000);
    expect(chance(BOB_CAROL, 1)).toBeGreaterThan(0.98);
  });

  it('of an expiry that came too soon says nothing of the channel: our own chain may be behind', () => {
    const { router, route, liquidity } = setUp();
    const advice = router.reportOutcome(failed(route, 0, { type: 'expiry_too_soon', channelUpdate: new Uint8Array() }));
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { directions: [BOB_CAROL] } });
    expect([...liquidity.known()]).toEqual([]);
  });

  it('of a payee far beyond our height is mended by counting from there, unless nobody can be behind so far', () => {
    const { router, request, route } = setUp();
    const unknown = (height: number) =>
      router.reportOutcome(failed(route, 2, { type: 'incorrect_or_unknown_payment_details', htlcMsat: 1n, height }));
    expect(verdictOf(unknown(703))).toEqual({ retry: false, exclude: {} });
    expect(verdictOf(unknown(0xffff_ffff))).toEqual({ retry: false, exclude: {} });
    const advice = unknown(704);
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: {}, blockHeight: 704 });
    expect(withAdvice(request, advice).blockHeight).toBe(704);
  });

  it('of a node that cannot forward just now is remembered for minutes', () => {
    const { clock, router, route, liquidity } = setUp();
    router.reportOutcome(failed(route, 0, { type: 'temporary_node_failure' }));
    clock.advance(60 * 60_000);
    expect(liquidity.nodeProbability(bob)).toBeGreaterThan(0.98);
  });

  it('of the onion is the fault of one of two: the channel between them is left out', () => {
    const { router, request, route, chance } = setUp();
    const advice = router.reportOutcome(
      failed(route, 0, { type: 'invalid_onion_hmac', sha256OfOnion: new Uint8Array(32) }),
    );
    expect(scidsAfter(router, request, advice)).toEqual([1n, SPARE, 3n]);
    expect(chance(BOB_CAROL, 1)).toBeCloseTo(0.5);
  });

  it('that no one can be blamed for with certainty makes all suspect, and the next attempt different', () => {
    const { router, request, route, chance } = setUp();
    const advice = router.reportOutcome({ type: 'unreadable', route });
    expect(chance(BOB_CAROL, 100_020)).toBeLessThanOrEqual(0.5);
    expect(chance(CAROL_DAVE)).toBeLessThanOrEqual(0.5);
    expect(scidsAfter(router, request, advice)).toEqual([1n, SPARE, 3n]);
  });

  it('before the first hop concerns our own channel alone', () => {
    const { router, request, route, liquidity } = setUp();
    const advice = router.reportOutcome({ type: 'not_sent', route });
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { channels: [1n] } });
    expect([...liquidity.known()]).toEqual([]);
    expect(scidsAfter(router, request, advice)).toBe('constrained');
  });
});

describe('a policy that was not kept', () => {
  const feeInsufficient = (channelUpdate: Uint8Array): FailureMessage => ({
    type: 'fee_insufficient',
    htlcMsat: 1n,
    channelUpdate,
  });

  it('is mended with the update that comes along, in this payment alone', () => {
    const { graph, router, request, route, chance } = setUp();
    const update = updateFor(BOB_CAROL, 2, { timestamp: 101, feeBaseMsat: 300 });
    const advice = router.reportOutcome(failed(route, 0, feeInsufficient(update)));
    expect(verdictOf(advice)).toEqual({
      retry: true,
      exclude: {},
      policyOverride: { ...BOB_CAROL, policy: policy({ timestamp: 101, feeBaseMsat: 300 }) },
    });
    const retry = router.findRoute(withAdvice(request, advice));
    expect(retry).toMatchObject({ found: true, route: { totalFeeMsat: 320n } });
    expect(graph.policy(2n, BOB_CAROL.direction)?.feeBaseMsat).toBe(10);
    expect(chance(BOB_CAROL)).toBeGreaterThan(0.99);
  });

  it('is mended too where the update stands without its type, and after the failure went over the wire', () => {
    const { router, route } = setUp();
    const bare = updateFor(BOB_CAROL, 2, { timestamp: 101, cltvExpiryDelta: 144 }).subarray(2);
    const failure = decodeFailure(encodeFailure({ type: 'incorrect_cltv_expiry', cltvExpiry: 5, channelUpdate: bare }));
    expect(router.reportOutcome(failed(route, 0, failure)).policyOverride?.policy.cltvExpiryDelta).toBe(144);
  });

  it('is not tried again with a policy that was tried already', () => {
    const { router, request, route } = setUp();
    const channelUpdate = updateFor(BOB_CAROL, 2, { timestamp: 101, feeBaseMsat: 300 });
    const first = router.reportOutcome(failed(route, 0, feeInsufficient(channelUpdate)));
    const retry = router.findRoute(withAdvice(request, first));
    if (!retry.found) expect.fail(retry.message);
    const second = failed(retry.route, 0, feeInsufficient(channelUpdate), [first.policyOverride!]);
    expect(verdictOf(router.reportOutcome(second))).toEqual({ retry: true, exclude: { directions: [ALICE_BOB] } });
  });

  it('blames the incoming channel if the HTLC paid all that the update of the outgoing channel asks for', () => {
    const { router, route, chance } = setUp();
    const update = updateFor(CAROL_DAVE, 3, { timestamp: 101, feeBaseMsat: 20, inboundFee: inbound(7) });
    const advice = router.reportOutcome(failed(route, 1, feeInsufficient(update)));
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { directions: [BOB_CAROL] } });
    expect([chance(BOB_CAROL, 1), chance(CAROL_DAVE, 1) > 0.99]).toEqual([0, true]);
  });

  it.each([
    ['our own channel', 0, ALICE_BOB, 2],
    ['a later channel', 1, BOB_CAROL, 3],
  ])('pays the surcharge in an update about the incoming channel, if that is %s', (_, hop, incoming, signer) => {
    const { router, request, route } = setUp();
    const failure = feeInsufficient(updateFor(opposite(incoming), signer, { timestamp: 101, inboundFee: inbound(70) }));
    const advice = router.reportOutcome(failed(route, hop, failure));
    expect(router.findRoute(withAdvice(request, advice))).toMatchObject({ route: { totalFeeMsat: 100n } });
    const again = router.reportOutcome(failed(route, hop, failure, [advice.policyOverride!]));
    expect(verdictOf(again)).toEqual({ retry: true, exclude: { directions: [incoming] } });
  });

  it('pays the full fee, once, after a node has refused a discount', () => {
    const { graph, router, request, chance } = setUp();
    for (const scid of [2n, SPARE])
      graph.applyUpdate(scid, directionOf(carol, bob), policy({ inboundFee: inbound(-15) }));
    const found = router.findRoute(request);
    if (!found.found) expect.fail(found.message);
    expect(found.route.totalFeeMsat).toBe(15n);
    const failure = feeInsufficient(updateFor(CAROL_DAVE, 3, { timestamp: 100, feeBaseMsat: 20 }));
    const advice = router.reportOutcome(failed(found.route, 1, failure));
    expect(router.findRoute(withAdvice(request, advice))).toMatchObject({ route: { totalFeeMsat: 30n } });
    expect(chance(CAROL_DAVE, 1)).toBeGreaterThan(0.99);
    const again = router.reportOutcome(failed(found.route, 1, failure, [advice.policyOverride!]));
    expect(again.policyOverride).toBeUndefined();
  });

  const useless: [string, Uint8Array][] = [
    ['nothing', new Uint8Array()],
    ['no update', Uint8Array.of(1, 2, 3)],
    ['an older one', updateFor(BOB_CAROL, 2, { timestamp: 99, feeBaseMsat: 300 })],
    ['one of another channel', updateFor(CAROL_DAVE, 2, { timestamp: 101 })],
    [
      'one of the other direction',
      updateFor({ ...BOB_CAROL, direction: BOB_CAROL.direction === 0 ? 1 : 0 }, 2, { timestamp: 101 }),
    ],
    ['one that another node signed', updateFor(BOB_CAROL, 3, { timestamp: 101, feeBaseMsat: 300 })],
    ['one that was cut off', updateFor(BOB_CAROL, 2, { timestamp: 101, feeBaseMsat: 300 }).subarray(0, 130)],
    [
      'one with an unknown even record behind',
      concat([updateFor(BOB_CAROL, 2, { timestamp: 101, feeBaseMsat: 300 }), Uint8Array.of(2, 0)]),
    ],
  ];
  it.each(useless)('excludes the channel when what comes along is %s', (_, channelUpdate) => {
    const { router, route, chance } = setUp();
    expect(verdictOf(router.reportOutcome(failed(route, 0, feeInsufficient(channelUpdate))))).toEqual({
      retry: true,
      exclude: { directions: [BOB_CAROL] },
    });
    expect(chance(BOB_CAROL, 1)).toBe(0);
  });
});

describe('what the payee answers', () => {
  it('ends the payment when it is permanent, and shows that the route was good', () => {
    const { router, route, chance } = setUp();
    const failure: FailureMessage = { type: 'incorrect_or_unknown_payment_details', htlcMsat: 100_000n, height: 700 };
    expect(verdictOf(router.reportOutcome(failed(route, 2, failure)))).toEqual({ retry: false, exclude: {} });
    expect([chance(BOB_CAROL), chance(CAROL_DAVE)]).toEqual([1, 1]);
  });

  it('accuses the node before it of changing the HTLC', () => {
    const { router, route } = setUp();
    const advice = router.reportOutcome(
      failed(route, 2, { type: 'final_incorrect_htlc_amount', incomingHtlcAmtMsat: 5n }),
    );
    expect(verdictOf(advice)).toEqual({ retry: true, exclude: { nodes: [carol] } });
  });

  it('excludes no channel if another part was late', () => {
    const { router, route } = setUp();
    expect(verdictOf(router.reportOutcome(failed(route, 2, { type: 'mpp_timeout' })))).toEqual({
      retry: true,
      exclude: {},
    });
  });

  it('leads to another route if the failure is temporary', () => {
    const { router, route } = setUp();
    expect(verdictOf(router.reportOutcome(failed(route, 2, { type: 'temporary_node_failure' })))).toEqual({
      retry: true,
      exclude: { directions: [CAROL_DAVE] },
    });
  });

  it('is final where it is our own peer', () => {
    const { router, request } = setUp();
    const direct = router.findRoute({ ...request, payee: bob });
    if (!direct.found) expect.fail(direct.message);
    expect(router.reportOutcome(failed(direct.route, 0, { type: 'mpp_timeout' })).retry).toBe(false);
    expect(router.reportOutcome({ type: 'unreadable', route: direct.route }).retry).toBe(false);
  });
});

describe('a delay', () => {
  it('is shared by the channels around a hop that gives no time', () => {
    const { router, route, chance } = setUp();
    const outcome = failed(route, 2, { type: 'permanent_node_failure' });
    const { findings } = router.reportOutcome({ ...outcome, heldMs: [30_100, 0, 100] });
    expect(findings.filter(({ kind }) => kind === 'held')).toMatchObject([{ fromNodeId: bob, isSuspicion: true }]);
    for (const edge of [BOB_CAROL, CAROL_DAVE]) expect(chance(edge)).toBeCloseTo(0.75);
  });

  it('inside a blinded path is not blamed on the node that reports the failure of that path', () => {
    const { router, route, chance } = setUp();
    const blinded = { ...route, blindedPath: { index: 0, hiddenHops: 1 } } as Route;
    const outcome = failed(blinded, 1, { type: 'invalid_onion_blinding', sha256OfOnion: new Uint8Array(32) });
    router.reportOutcome({ ...outcome, heldMs: [30_100, 30_000] });
    expect(chance(CAROL_DAVE)).toBeCloseTo(1);
  });
});

describe('what users see of an outcome', () => {
  it('is what was learned, in the order of the route, and what the payment now avoids', () => {
    const { router, route } = setUp();
    const failure: FailureMessage = { type: 'temporary_channel_failure', channelUpdate: new Uint8Array() };
    const edge = { shortChannelId: 3n, fromNodeId: carol, toNodeId: dave };
    expect(router.reportOutcome(failed(route, 1, failure)).findings).toEqual([
      { kind: 'carried', shortChannelId: 2n, fromNodeId: bob, toNodeId: carol, amountMsat: 100_020n },
      { kind: 'failed', ...edge, amountMsat: 100_000n },
      { kind: 'excluded', ...edge },
    ]);
  });

  it('is a node that failed, and a policy that is newer', () => {
    const { router, route } = setUp();
    expect(router.reportOutcome(failed(route, 0, { type: 'permanent_node_failure' })).findings).toEqual([
      { kind: 'nodeFailed', nodeId: bob, isPermanent: true },
      { kind: 'excluded', nodeId: bob },
    ]);
    const channelUpdate = updateFor(BOB_CAROL, 2, { timestamp: 101, feeBaseMsat: 300 });
    expect(
      router.reportOutcome(failed(route, 0, { type: 'fee_insufficient', htlcMsat: 1n, channelUpdate })).findings,
    ).toEqual([{ kind: 'policy', shortChannelId: 2n, fromNodeId: bob, toNodeId: carol }]);
  });

  it('is a suspicion of all where a failure cannot be read, and nothing but our own channel where nothing was sent', () => {
    const { router, route } = setUp();
    expect(router.reportOutcome({ type: 'unreadable', route }).findings).toMatchObject([
      { kind: 'failed', shortChannelId: 2n, isSuspicion: true },
      { kind: 'failed', shortChannelId: 3n, isSuspicion: true },
      { kind: 'excluded', shortChannelId: 2n },
    ]);
    expect(router.reportOutcome({ type: 'not_sent', route }).findings).toEqual([
      { kind: 'excluded', shortChannelId: 1n },
    ]);
  });

  it('is the whole route where the payment arrived', () => {
    const { router, route } = setUp();
    expect(
      router
        .reportOutcome({ type: 'settled', route })
        .findings.map(({ kind, shortChannelId }) => [kind, shortChannelId]),
    ).toEqual([
      ['settled', 2n],
      ['settled', 3n],
    ]);
  });
});

describe('a payment that retries', () => {
  it('comes to an end, whatever the nodes answer', () => {
    const { router, request } = setUp();
    let current = request;
    for (let attempt = 0; attempt < 20; attempt++) {
      const result = router.findRoute(current);
      if (!result.found) return expect(result.reason).toBe('constrained');
      current = withAdvice(current, router.reportOutcome({ type: 'unreadable', route: result.route }));
    }
    expect.fail('twenty attempts on a graph of three channels');
  });
});
