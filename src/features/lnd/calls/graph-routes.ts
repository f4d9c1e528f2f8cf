/** The calls that find routes. They only read, and `SendToRouteV2` checks a route again before it pays. */
import { Lightning, type EdgeLocator, type FeeLimit } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { ownIdOf } from '../../../../machines/channel/announcement/short-ids.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { minOf, MAX_MSAT, toMsat, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { routeView } from '../../../api/answers/payments/payment-views.ts';
import { readRecord } from '../../../api/answers/payments/record-views.ts';
import { steeringVia } from '../../../api/answers/payments/steering.ts';
import { PaymentError } from '../../../lightning/payments/errors.ts';
import { directionOf, type ChannelDirection as Direction } from '../../../lightning/routing/graph/channel.ts';
import { finalPayloadExtraBytes } from '../../../lightning/routing/hop-payloads.ts';
import { type RouteRequest } from '../../../lightning/routing/route-request.ts';
import { DEFAULT_WEIGHTS, type Weights } from '../../../lightning/routing/weights.ts';
import type { Node } from '../../../node/node.ts';
import { failedHopsOf } from '../failed-hops.ts';
import { featuresOf } from '../feature-bits.ts';
import { edgeOf, edgesAt, policyFrom, vertexOf, type Edge } from '../graph-view.ts';
import { unary, type Served } from '../method.ts';
import { recordsOf, routeOf, type FinalRecords } from '../routes.ts';
import { failure, unsupported } from '../status.ts';
import { amountOf, checkCltvLimit, defaultFinalDelta } from '../values.ts';

export function feeLimitOf(feeLimit: FeeLimit | undefined, amountMsat: Msat): Msat {
  const { case: kind, value = 0n } = feeLimit?.limit ?? {};
  // lnd reads the limit as unsigned.
  if (value < 0n) return MAX_MSAT;
  if (kind === undefined) return amountMsat <= 1_000_000n ? amountMsat : amountMsat / 20n;
  return minOf(MAX_MSAT, { fixed: toMsat(value), fixedMsat: value, percent: (amountMsat * value) / 100n }[kind]);
}

/**
 * Scales the cost of a failed attempt by lnd's rule for `time_pref`. What the router has learned enters a route's score
 * only through that cost, so a factor of 0 finds the cheapest route, whatever has failed before.
 */
export function weightsOf(node: Node, timePref: number, hasHistory: boolean): Weights {
  if (!(Math.abs(timePref) <= 1)) throw failure(`time preference ${timePref} out of range [-1, 1]`);
  const { attemptCostMsat, attemptCostPpm, timeValuePpb } = node.options.weights ?? DEFAULT_WEIGHTS;
  const scaled = (cost: number): number =>
    hasHistory ? Math.min(1e9, Math.round(cost * (1 / (0.5 - 0.45 * timePref) - 1))) : 0;
  return { attemptCostMsat: scaled(attemptCostMsat), attemptCostPpm: scaled(attemptCostPpm), timeValuePpb };
}

/** The router knows one of our channels by a single id. */
const routerIdOf = (edge: Edge | undefined): bigint | undefined => (edge?.own ? ownIdOf(edge.own.data) : edge?.id);

type Pair = Record<'from' | 'to', Uint8Array | NodeId>;

/** As in lnd, an ignored edge stands for all channels between its nodes, and an unknown one is skipped. */
function pairAt(node: Node, { channelId, directionReverse }: EdgeLocator): Pair | undefined {
  const edge = edgeOf(node, channelId);
  return (
    edge && (directionReverse ? { from: edge.nodeId2, to: edge.nodeId1 } : { from: edge.nodeId1, to: edge.nodeId2 })
  );
}

/** As in lnd, the last HTLC gets no blocks beyond `finalCltvDelta`, and a route may lead back to this node. */
function search(node: Node, request: RouteRequest, pairs: Pair[] = []): Route | undefined {
  try {
    const whole = request.payee === node.nodeId ? node.payments.circleRequestFor(request) : request;
    const routeHints = [...new Set([...(whole.routeHints ?? []), ...(request.routeHints ?? [])])];
    const ignored = ignoredDirections(node, pairs, { ...request, routeHints });
    const directions = [...new Set([whole, request])].flatMap((each) => each.exclude?.directions ?? []).concat(ignored);
    const result = node.router.findRoute({ ...whole, routeHints, exclude: { directions }, expiryMargin: 0 });
    return result.found ? result.route : undefined;
  } catch (error) {
    if (error instanceof PaymentError && error.code === 'circle_invalid') return undefined;
    throw error;
  }
}

function ignoredDirections(node: Node, pairs: Pair[], { routeHints = [], payee }: RouteRequest): Direction[] {
  const keys = new Set(pairs.map(({ from, to }) => vertexOf(from) + vertexOf(to)));
  const known = [...new Set(pairs.map(({ from }) => vertexOf(from)))].flatMap((from) =>
    edgesAt(node, from).map((edge) => ({ from, to: otherEnd(edge, from), id: routerIdOf(edge) ?? edge.id })),
  );
  const hinted = routeHints.flatMap((hops) =>
    hops.map((hop, at) => ({ from: hop.nodeId, to: hops[at + 1]?.nodeId ?? payee, id: hop.shortChannelId })),
  );
  const ignored = [...known, ...hinted].filter(({ from, to }) => keys.has(from + to));
  return ignored.map(({ from, to, id }) => ({ shortChannelId: id, direction: directionOf(from, to) }));
}

const otherEnd = ({ nodeId1, nodeId2 }: Edge, from: NodeId): NodeId => (from === nodeId1 ? nodeId2 : nodeId1);

const foundRouteOf = (node: Node, route: Route, final: FinalRecords): ReturnType<typeof routeOf> => ({
  ...routeOf(node, routeView(route), final),
  firstHopAmountMsat: 0n,
});

/** Returns the index of the last hop to which no channel's policy lets the amount pass, or -1. */
const blockedHopOf = (node: Node, hops: readonly NodeId[], amountMsat: Msat): number =>
  hops.findLastIndex((to, index) => {
    const from = hops[index - 1] ?? node.nodeId;
    return !edgesAt(node, index === 0 ? to : from).some((edge) => {
      if (otherEnd(edge, from) !== to || otherEnd(edge, to) !== from) return false;
      const policy = policyFrom(node, edge, from);
      return index === 0 || (policy?.disabled === false && amountMsat <= (policy.maxHtlcMsat ?? 0n));
    });
  });

export const routeCalls: readonly Served[] = [
  unary(Lightning.method.queryRoutes, 'GET,POST /v1/graph/routes/{pub_key}/{amt}', 'info:read', {
    // oxfmt-ignore
    fields: [
      'pubKey', 'sourcePubKey', 'amt', 'amtMsat', 'feeLimit', 'finalCltvDelta', 'cltvLimit', 'outgoingChanIds',
      'lastHopPubkey', 'ignoredNodes', 'ignoredPairs', 'ignoredEdges', 'routeHints', 'destCustomRecords',
      'destFeatures', 'useMissionControl', 'timePref',
    ],
    removed: { number: 14, name: 'outgoing_chan_id', replacedBy: 'outgoingChanIds' },
    async run(query, call) {
      const { node } = call;
      if (query.sourcePubKey !== '' && vertexOf(query.sourcePubKey) !== node.nodeId)
        throw unsupported('source_pub_key', 'a route begins at this node');
      const amountMsat = amountOf(query.amt, query.amtMsat);
      const payee = vertexOf(query.pubKey);
      const finalCltvDelta = query.finalCltvDelta || defaultFinalDelta(node);
      const cltvLimit = checkCltvLimit(query.cltvLimit, finalCltvDelta);
      if (Object.values(featuresOf(query.destFeatures)).some(({ isRequired, isKnown }) => isRequired && !isKnown))
        throw failure('unknown required feature');
      const avoided = query.ignoredNodes.map(vertexOf);
      const firstChannels = query.outgoingChanIds.flatMap((id) => routerIdOf(edgeOf(node, id)) ?? []);
      const customRecords = recordsOf(query.destCustomRecords).map(readRecord);
      const request: RouteRequest = {
        ...node.payments.routeRequestFor({ nodeId: payee, amountMsat, finalCltvDelta, maxCltvExpiryDelta: cltvLimit }),
        maxFeeMsat: feeLimitOf(query.feeLimit, amountMsat),
        weights: weightsOf(node, query.timePref, query.useMissionControl),
        finalPayloadExtraBytes: finalPayloadExtraBytes(
          { paymentSecret: new Uint8Array(32), customRecords },
          amountMsat,
        ),
        invoiced: query.destFeatures.length > 0,
        routeHints: query.routeHints.map(({ hopHints }) =>
          hopHints.map((hop) => ({ ...hop, nodeId: vertexOf(hop.nodeId), shortChannelId: hop.chanId })),
        ),
        exclude: { directions: query.useMissionControl ? failedHopsOf(call) : [] },
        steering: {
          firstChannels: query.outgoingChanIds.length > 0 ? firstChannels : undefined,
          lastHop: query.lastHopPubkey.length > 0 ? vertexOf(query.lastHopPubkey) : undefined,
          // An ignored node only must not forward, so the payee may be among them.
          avoidNodes: avoided.filter((nodeId) => nodeId !== payee),
        },
      };
      const pairs = [...query.ignoredPairs, ...query.ignoredEdges.flatMap((locator) => pairAt(node, locator) ?? [])];
      const route = avoided.includes(node.nodeId) ? undefined : search(node, request, pairs);
      if (route === undefined) throw failure('unable to find a path to destination');
      return {
        routes: [foundRouteOf(node, route, { customRecords: query.destCustomRecords })],
        successProb: query.useMissionControl ? node.router.explain(route).chancePpm / 1e6 : 1,
      };
    },
  }),
  unary(Router.method.buildRoute, 'POST /v2/router/route', 'offchain:read', {
    fields: ['amtMsat', 'finalCltvDelta', 'outgoingChanId', 'hopPubkeys', 'paymentAddr'],
    async run({ amtMsat, finalCltvDelta, outgoingChanId, hopPubkeys, paymentAddr }, { node }) {
      const hops = hopPubkeys.map(vertexOf);
      const [first, payee] = [hops[0], hops.at(-1)];
      if (first === undefined || payee === undefined) throw failure('no hops specified');
      if (hops.length > 20) throw unsupported('hop_pubkeys', 'a route has at most 20 hops');
      if (amtMsat === 0n) throw unsupported('amt_msat', 'give an amount, since Runnel does not look for the smallest');
      if (paymentAddr.length > 0 && paymentAddr.length !== 32) throw unsupported('payment_addr', 'give 32 bytes');
      const noChannel = (at: number): Error => failure(`no matching outgoing channel available for node index ${at}`);
      const index = blockedHopOf(node, hops, amtMsat);
      if (index !== -1) throw noChannel(index);
      const leaving = outgoingChanId === 0n ? undefined : edgeOf(node, outgoingChanId);
      if (outgoingChanId !== 0n && leaving?.own?.nodeId !== first) throw noChannel(0);
      const steering = steeringVia(node, [leaving ? formatScid(outgoingChanId) : first, ...hops.slice(1)]);
      const route = search(node, {
        ...node.payments.routeRequestFor({ nodeId: payee, amountMsat: amtMsat, maxFeeMsat: MAX_MSAT }),
        finalCltvDelta: finalCltvDelta || defaultFinalDelta(node),
        weights: weightsOf(node, 0, false),
        steering,
      });
      if (route === undefined) throw noChannel(0);
      const final = paymentAddr.length > 0 ? { mppRecord: { paymentAddr, totalAmtMsat: amtMsat } } : {};
      return { route: foundRouteOf(node, route, final) };
    },
  }),
];
