import { describe, expect, it } from 'vitest';
import type { Route } from '../../../../../machines/payment/route.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import type { FailureMessage } from '../../../../../protocols/onion/failures.ts';
import { encodePayload } from '../../../../../protocols/onion/payload.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { requestBeside } from '../../../../../src/lightning/payments/sending/search-routes.ts';
import {
  blindedHopPayloads,
  onionBytesOf,
  pathKeyOfHtlc,
} from '../../../../../src/lightning/routing/blinded/blinded-payloads.ts';
import type { BlindedTail } from '../../../../../src/lightning/routing/blinded/blinded-tail.ts';
import { ChannelGraph } from '../../../../../src/lightning/routing/graph/channel-graph.ts';
import type { EdgePolicy } from '../../../../../src/lightning/routing/graph/channel.ts';
import { framed } from '../../../../../src/lightning/routing/hop-payloads.ts';
import { withAdvice, type AttemptOutcome } from '../../../../../src/lightning/routing/liquidity/interpret-outcome.ts';
import { MissionControl } from '../../../../../src/lightning/routing/liquidity/mission-control.ts';
import type { RouteRequest } from '../../../../../src/lightning/routing/route-request.ts';
import { Router } from '../../../../../src/lightning/routing/router.ts';
import { connect, localChannel, nodeNamed, policy } from '../../../../harness/graph/graph.ts';
import vector from '../../../../vectors/data/bolt04/blinded-payment-onion-test.json' with { type: 'json' };

const AMOUNT = 1_000_000n;
const BLINDING: FailureMessage = { type: 'invalid_onion_blinding', sha256OfOnion: new Uint8Array(32) };

/** Alice has a channel with Bob, who has one with each of Carol and Dave, and a chain of nodes behind Dave. */
function world() {
  const graph = new ChannelGraph();
  connect(graph, 2n, 'bob', 'carol', policy({ feeBaseMsat: 10, feeProportionalMillionths: 1_000 }));
  connect(graph, 3n, 'bob', 'dave', policy({ feeBaseMsat: 10, feeProportionalMillionths: 1_000 }));
  connect(graph, 4n, 'dave', 'erin', policy());
  connect(graph, 5n, 'erin', 'frank', policy());
  const liquidity = new MissionControl(new VirtualClock(1e12));
  const localChannels = () => [localChannel(1n, 'bob')];
  const router = new Router({
    self: nodeNamed('alice'),
    chainHash: new Uint8Array(32),
    graph,
    liquidity,
    localChannels,
  });
  return { router, liquidity, graph };
}

function tail(index: number, name: string, terms: Partial<EdgePolicy> = {}, dataBytes = [50, 50]): BlindedTail {
  const key = bytesOf(nodeNamed('key'));
  const hops = dataBytes.map((length) => ({ blindedNodeId: key, encryptedData: new Uint8Array(length) }));
  const path = { introduction: nodeNamed(name), pathKey: key, hops };
  const whole = policy({ cltvExpiryDelta: 100, ...terms });
  return { ...path, index, isEntered: false, policy: whole, onionBytes: onionBytesOf(path, AMOUNT) };
}

const requestFor = (blindedPaths: readonly BlindedTail[], changes: Partial<RouteRequest> = {}): RouteRequest => ({
  payee: nodeNamed('signer'),
  amountMsat: AMOUNT,
  maxFeeMsat: 50_000n,
  blockHeight: 800_000,
  finalCltvDelta: 0,
  invoiced: true,
  blindedPaths,
  ...changes,
});

function routesFor(request: RouteRequest, maxParts = 16, { router } = world()): Route[] {
  const result = router.findParts(request, maxParts);
  if (!result.found) expect.fail(result.message);
  return result.parts.map(({ route }) => route);
}

const pathsOf = (routes: readonly Route[]) => routes.map(({ blindedPath }) => blindedPath?.index).sort();

describe('a route to blinded paths', () => {
  it.each([-500, 500])("ignores the introduction node's inbound fee of %i msat", (baseMsat) => {
    const known = world();
    connect(
      known.graph,
      2n,
      'bob',
      'carol',
      undefined,
      policy({ inboundFee: { baseMsat, proportionalMillionths: 0 } }),
    );
    const [route] = routesFor(requestFor([tail(0, 'carol', { feeBaseMsat: 1_100 })]), 1, known);
    expect(route?.hops.at(-1)?.feeMsat).toBe(1_100n);
  });

  it('enters the introduction node over a channel without a surcharge, if there is one', () => {
    const known = world();
    connect(
      known.graph,
      2n,
      'bob',
      'carol',
      undefined,
      policy({ inboundFee: { baseMsat: 1, proportionalMillionths: 0 } }),
    );
    connect(known.graph, 6n, 'dave', 'carol', policy({ feeBaseMsat: 2_000 }));
    const [route] = routesFor(requestFor([tail(0, 'carol')]), 1, known);
    expect(route?.hops.map(({ shortChannelId }) => shortChannelId)).toEqual([1n, 3n, 6n]);
  });

  it("ends at the introduction node, which gets the path's fee and blocks", () => {
    const path = tail(0, 'carol', { feeBaseMsat: 1_100, feeProportionalMillionths: 2_501 });
    expect(routesFor(requestFor([path]))).toEqual([
      {
        hops: [
          {
            nodeId: nodeNamed('bob'),
            shortChannelId: 1n,
            amountToForwardMsat: 1_003_601n,
            outgoingCltvExpiry: 800_103,
            feeMsat: 1_013n,
          },
          {
            nodeId: nodeNamed('carol'),
            shortChannelId: 2n,
            amountToForwardMsat: AMOUNT,
            outgoingCltvExpiry: 800_003,
            feeMsat: 3_601n,
          },
        ],
        blindedPath: { index: 0, hiddenHops: 1 },
        amountMsat: AMOUNT,
        totalAmountMsat: 1_004_614n,
        totalFeeMsat: 4_614n,
        cltvExpiry: 800_143,
        totalCltvDelta: 143,
      },
    ]);
  });

  it("has the payloads of BOLT 4's vector", () => {
    const { blinded_route: given, blinded_payinfo: terms, full_route: full } = vector.generate;
    const [first, introduction] = full.hops.map(({ pubkey }) => pubkey) as [string, string];
    const graph = new ChannelGraph();
    graph.addChannel({
      shortChannelId: 10n,
      nodeId1: first,
      nodeId2: introduction,
      capacityMsat: 10n ** 9n,
      usable: true,
    });
    graph.applyUpdate(10n, 0, policy());
    const router = new Router({
      self: nodeNamed('payer'),
      chainHash: new Uint8Array(32),
      graph,
      liquidity: new MissionControl(new VirtualClock(1e12)),
      localChannels: () => [localChannel(1n, '', { peer: first })],
    });
    const path: BlindedTail = {
      ...tail(0, '', {
        feeBaseMsat: terms.fee_base_msat,
        feeProportionalMillionths: terms.fee_proportional_millionths,
        cltvExpiryDelta: terms.cltv_expiry_delta,
      }),
      introduction,
      pathKey: bytesOf(given.first_path_key),
      hops: given.hops.map((hop) => ({
        blindedNodeId: bytesOf(hop.blinded_node_id),
        encryptedData: bytesOf(hop.encrypted_data),
      })),
    };
    const request = requestFor([path], { amountMsat: 100_000n, blockHeight: 749_000, expiryMargin: 0 });
    const [route] = routesFor(request, 1, { ...world(), router });
    const payloads = blindedHopPayloads(route!, path, 150_000n);
    expect(payloads.map(({ nodeId, payload }) => [nodeId, hexOf(encodePayload(payload))])).toEqual(
      full.hops.map(({ pubkey, payload }) => [pubkey, payload.slice(2)]),
    );
    const bytes = payloads.slice(1).reduce((sum, { payload }) => sum + framed(encodePayload(payload).length), 0);
    expect(onionBytesOf(path, 150_000n)).toBe(bytes);
  });

  it('takes the cheapest path, and the earliest of equal ones', () => {
    expect(pathsOf(routesFor(requestFor([tail(0, 'carol', { feeBaseMsat: 9_000 }), tail(1, 'dave')])))).toEqual([1]);
    for (const names of [
      ['carol', 'dave'],
      ['dave', 'carol'],
      ['dave', 'dave', 'dave'],
      ['bob', 'bob'],
    ])
      expect(pathsOf(routesFor(requestFor(names.map((name, index) => tail(index, name)))))).toEqual([0]);
  });

  it('does not go to the node that signed the invoice, though a channel leads there', () => {
    const [route] = routesFor(requestFor([tail(0, 'carol')], { payee: nodeNamed('bob') }));
    expect(route?.hops.map(({ nodeId }) => nodeId)).toEqual([nodeNamed('bob'), nodeNamed('carol')]);
  });

  it.each<[string, Partial<EdgePolicy>, Partial<RouteRequest>, RegExp]>([
    ['minimum', { htlcMinimumMsat: AMOUNT + 1n }, {}, /blinded path 1 has an HTLC minimum/],
    ['maximum', { htlcMaximumMsat: AMOUNT - 1n }, {}, /needs more than one part/],
    ['fee', { feeBaseMsat: 50_001 }, {}, /fee limit/],
    ['blocks', { cltvExpiryDelta: 500 }, { maxTotalCltvDelta: 502 }, /502 blocks/],
  ])("keeps to a path's %s", (_, terms, limits, cause) => {
    const bad = tail(0, 'bob', terms);
    const [{ router }, request] = [world(), requestFor([bad], limits)];
    const result = router.findParts(request, 1);
    expect(result.found || router.diagnose(request, 1, result).cause).toMatch(cause);
    expect(pathsOf(routesFor(requestFor([bad, tail(1, 'carol')], limits), 1))).toEqual([1]);
  });

  it('fits into the onion, and a long path does not keep a short one from being used', () => {
    const long = (index: number, name: string) => tail(index, name, {}, [550, 550]);
    expect(long(0, 'carol').onionBytes).toBe(1_228);
    expect(pathsOf(routesFor(requestFor([long(0, 'carol')])))).toEqual([0]);
    expect(world().router.findParts(requestFor([long(0, 'erin')]), 16)).toMatchObject({ found: false });
    expect(pathsOf(routesFor(requestFor([long(0, 'erin'), tail(1, 'frank')])))).toEqual([1]);
  });

  it('gives the path key to the HTLC only if it goes straight to the node after the payer', () => {
    const entered = (name: string) => {
      const path = { ...tail(0, name), isEntered: true };
      const [route] = routesFor(requestFor([path]));
      const inOnion = blindedHopPayloads(route!, path, AMOUNT).filter(({ payload }) => 'currentPathKey' in payload);
      return [pathKeyOfHtlc(route!, path) !== undefined, inOnion.map(({ nodeId }) => nodeId)];
    };
    expect(entered('bob')).toEqual([true, []]);
    expect(entered('carol')).toEqual([false, [nodeNamed('carol')]]);
  });
});

describe('the parts of a payment to blinded paths', () => {
  const small = { htlcMaximumMsat: 600_000n };

  it('go over two paths where each is too small, though one is cheaper', () => {
    const routes = routesFor(requestFor([tail(0, 'carol', small), tail(1, 'dave', { ...small, feeBaseMsat: 900 })]));
    expect(pathsOf(routes)).toEqual([0, 1]);
    expect(routes.reduce((sum, { amountMsat }) => sum + amountMsat, 0n)).toBe(AMOUNT);
  });

  it('share the only path, each within its maximum', () => {
    const routes = routesFor(requestFor([tail(0, 'carol', small)]));
    expect(routes.map(({ amountMsat }) => amountMsat)).toEqual([500_000n, 500_000n]);
  });

  it('leave a path to the part that is in flight on it', () => {
    const request = requestFor([tail(0, 'carol', small), tail(1, 'dave', { ...small, feeBaseMsat: 900 })]);
    const inFlight = routesFor({ ...request, amountMsat: 600_000n });
    expect(pathsOf(inFlight)).toEqual([0]);
    expect(pathsOf(routesFor(requestBeside(request, inFlight)))).toEqual([1]);
  });
});

describe('a failure of a route to a blinded path', () => {
  const request = requestFor([tail(0, 'carol'), tail(1, 'dave', { feeProportionalMillionths: 20_000 })]);
  const [route] = routesFor(request) as [Route];
  const failed = (hopIndex: number, failure: FailureMessage): AttemptOutcome => ({
    type: 'failed',
    route,
    hopIndex,
    failure,
  });

  it.each<[string, AttemptOutcome]>([
    ['the introduction node reports', failed(1, BLINDING)],
    ['the introduction node reports as malformed', failed(0, BLINDING)],
    ['the introduction node gives another name', failed(1, { type: 'temporary_node_failure' })],
    ['a hidden node reports', failed(2, { type: 'permanent_node_failure' })],
    ['our peer reports as malformed', { type: 'failed_blinded', route }],
  ])('that %s blames nobody, and all goes over the next path', (_, outcome) => {
    const each = world();
    const advice = each.router.reportOutcome(outcome);
    expect(advice.retry).toBe(true);
    expect(advice.findings.filter(({ kind }) => kind !== 'carried')).toEqual([{ kind: 'excluded', blindedPath: 0 }]);
    expect([...each.liquidity.known()].map(([edge]) => edge.shortChannelId).filter((id) => id !== 2n)).toEqual([]);
    expect(each.liquidity.hasNodeFailed(nodeNamed('bob')) || each.liquidity.hasNodeFailed(nodeNamed('carol'))).toBe(
      false,
    );
    expect(pathsOf(routesFor(withAdvice(request, advice), 16, each))).toEqual([1]);
  });

  it('at a hop before the path is blamed on that channel', () => {
    const { findings } = world().router.reportOutcome(failed(0, { type: 'unknown_next_peer' }));
    expect(findings.map(({ kind, shortChannelId }) => [kind, shortChannelId])).toEqual([
      ['failed', 2n],
      ['excluded', 2n],
    ]);
  });

  it('ends the payment if the payee is the introduction node and refuses it', () => {
    const [direct] = routesFor(requestFor([tail(0, 'carol', {}, [50])])) as [Route];
    const failure: FailureMessage = { type: 'incorrect_or_unknown_payment_details', htlcMsat: AMOUNT, height: 800_000 };
    expect(world().router.reportOutcome({ type: 'failed', route: direct, hopIndex: 1, failure }).retry).toBe(false);
  });

  it('leads to smaller parts once every path has failed, and soon to an end', () => {
    const each = world();
    const tried: string[] = [];
    let next = request;
    for (let result = each.router.findParts(next, 16); result.found; result = each.router.findParts(next, 16)) {
      tried.push(pathsOf(result.parts.map((part) => part.route)).join('+'));
      for (const part of result.parts)
        next = withAdvice(next, each.router.reportOutcome({ type: 'failed_blinded', route: part.route }));
    }
    expect(tried).toEqual(['0', '1', '0+1']);
  });
});
