import type { Route, RouteHop } from '../../../../machines/payment/route.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { pathOfEdge, type BlindedTail } from '../blinded/blinded-tail.ts';
import { RoutingError } from '../errors.ts';
import { explainNoRoute } from '../explain-no-route.ts';
import type { AdjacencyIndex } from '../graph/adjacency-index.ts';
import { SearchGraph } from '../graph/search-graph.ts';
import { maxHopsInOnion, maxHopsToPath } from '../hop-payloads.ts';
import { clampMsat, MAX_AMOUNT_MSAT, msatOf } from '../msat.ts';
import { noRoute, type NoRoute } from '../no-route.ts';
import {
  checkRouteRequest,
  DEFAULT_EXPIRY_MARGIN,
  DEFAULT_FINAL_EXTRA_BYTES,
  MAX_HOPS,
  MAX_HTLC_CLTV,
  type LocalChannel,
  type RouteRequest,
} from '../route-request.ts';
import { applySteering } from '../steering.ts';
import { DEFAULT_WEIGHTS, Prices, type Weights } from '../weights.ts';
import { findAnyPath } from './any-path.ts';
import { findCheapestPath, type PathResult } from './cheapest-path.ts';
import { walkBack, type Step } from './path.ts';
import { SearchBudget } from './search-budget.ts';
import type { SearchLimits, SearchStart } from './search-limits.ts';

/** A search reads these beside the request, and does not change them. */
export interface PathContext {
  readonly adjacency: AdjacencyIndex;
  readonly self: NodeId;
  readonly localChannels: readonly LocalChannel[];
  /** A request without its own weights uses these (default `DEFAULT_WEIGHTS`). */
  readonly weights?: Weights;
  /** This many labels, of about 50 bytes each, bound the memory of a search (default `DEFAULT_MAX_LABELS`). */
  readonly maxLabels?: number;
  /** All searches with this context share the budget. By default, each call has its own. */
  readonly budget?: SearchBudget;
  /** True if nobody reads the evidence of a failed search, which takes longer to collect than the search. */
  readonly isTrial?: boolean;
}

/**
 * The route satisfies every limit. `costMsat` is the score by which it was chosen: fees and prices of risk, in msat.
 */
export interface FoundRoute {
  readonly found: true;
  readonly route: Route;
  readonly costMsat: Msat;
}

export type RouteResult = FoundRoute | NoRoute;

const DEFAULT_MAX_LABELS = 20_000;
/** The search for the cheapest route may spend this share of the budget. The rest is for `orAnyPath` and the evidence. */
export const SHARE_OF_CHEAPEST = 3 / 4;

/**
 * Finds the cheapest path from us to the payee.
 *
 * - Amounts: the payee receives the amount exactly. Each node before it receives what it forwards, plus the fee of the
 *   channel that it forwards over (BOLT 7, "HTLC Fees"), plus its inbound fee on the channel before it (`InboundFees`).
 *   So fees are paid on fees. Our own channel costs nothing.
 * - Expiries: the payee's HTLC expires at blockHeight + finalCltvDelta + expiryMargin. Each HTLC before it expires
 *   later by the `cltv_expiry_delta` of the channel after it. Our own channel adds nothing.
 *
 * **How.** What a hop receives follows from what it forwards, so an exact search runs backwards. The cheaper of two
 * paths may be the one with the larger amount, the longer lock or more hops, so a node may need several labels. Two
 * searches that meet come first, with the payee's amount on every edge (`DistanceSearch`). They find the path that is
 * the best but for the fees on fees, and how far each node is from us at least. The exact search (`ExactSearch`) then
 * looks only at what may be cheaper than that path.
 *
 * **What is exact.** Within the bound on labels and the budget, the result is the cheapest path that satisfies all limits, and "no
 * route" means that there is no such path. Past either, the result is the cheapest path that the search found until
 * then, or else that of `findAnyPath`. If that finds none either, the answer is `search_exhausted`. Four things are not
 * exact: the discounts of a node with too many `Arrivals`; the limit on the onion's bytes, taken as one on hops
 * (`maxHopsInOnion`); the choice of a path past an inbound fee with a positive base and a rate below -100 %, where a
 * larger amount can be cheaper to deliver than a smaller one; and whatever the graph does not know.
 *
 * Throws `RoutingError` for an invalid request.
 */
export function findPath(context: PathContext, request: RouteRequest): RouteResult {
  return withSearchGraph(context, request, (graph, limits) => {
    const found = findFirstPath(graph, limits);
    if (found.edges !== undefined) return foundRoute(graph, limits, request, found.edges);
    return found.exhausted
      ? noRoute('search_exhausted', request)
      : explainNoRoute(graph, limits, request, found.broken);
  });
}

function findFirstPath(graph: SearchGraph, limits: SearchLimits): PathResult {
  const start = startAtPayee(graph, limits);
  return orAnyPath(
    graph,
    limits,
    graph.budget.withShare(SHARE_OF_CHEAPEST, () => findCheapestPath(graph, limits, start)),
  );
}

/** Turns to `findAnyPath` if a search has given up without a path. */
export function orAnyPath(graph: SearchGraph, limits: SearchLimits, found: PathResult): PathResult {
  const edges = found.exhausted === true ? findAnyPath(graph, limits, startAtPayee(graph, limits)) : undefined;
  return edges === undefined ? found : { edges };
}

/** Lays the request over the graph while `work` runs. A request that no search can satisfy is answered here. */
export function withSearchGraph<Result>(
  context: PathContext,
  request: RouteRequest,
  work: (graph: SearchGraph, limits: SearchLimits) => Result,
): Result | NoRoute {
  checkRouteRequest(request);
  const { adjacency, self, localChannels, budget = new SearchBudget() } = context;
  const refuse = (reason: NoRoute['reason']): NoRoute => noRoute(reason, request);

  if (request.payee === self && request.circular !== true) return refuse('payee_is_self');
  if (localChannels.length === 0) return refuse('no_local_channels');
  const limits = limitsOf(context, request);
  if (limits.finalCltvDelta > limits.maxCltvDelta) return refuse('expiry_limit');
  if (limits.maxHops === 0) return refuse('onion_size');
  if (limits.amount === MAX_AMOUNT_MSAT) return refuse('constrained');
  if (budget.isSpent) return refuse('search_exhausted');

  const steered = request.steering ? applySteering(adjacency.graph, self, localChannels, request) : request;
  const graph = new SearchGraph(adjacency, self, localChannels, steered, budget);
  try {
    const payeeKnown = graph.payee < graph.graphNodes;
    if (!payeeKnown && graph.extraInto(graph.payee).length === 0) return refuse('payee_unknown');
    // BOLT 7: unless an invoice says otherwise, nothing is sent to a node with unknown even features.
    if (payeeKnown && request.invoiced !== true && graph.arrays.nodeUsable[graph.payee] === 0) {
      return refuse('payee_features');
    }
    return work(graph, limits);
  } finally {
    graph.leave();
  }
}

/** The search begins with this label, the payee's own. */
export function startAtPayee({ payee }: SearchGraph, { amount, finalCltvDelta }: SearchLimits): SearchStart {
  return { node: payee, amount, charged: 0, delivered: amount, risk: 0, cltv: finalCltvDelta, hops: 0 };
}

function limitsOf(context: PathContext, request: RouteRequest): SearchLimits {
  const { amountMsat, maxFeeMsat, blockHeight, finalCltvDelta, expiryMargin = DEFAULT_EXPIRY_MARGIN } = request;
  const { maxTotalCltvDelta = MAX_HTLC_CLTV, maxHops = MAX_HOPS } = request;
  const maxAmount = clampMsat(amountMsat + maxFeeMsat);
  return {
    amount: clampMsat(amountMsat),
    maxAmount,
    finalCltvDelta: finalCltvDelta + expiryMargin,
    maxCltvDelta: maxTotalCltvDelta,
    maxHops: Math.min(maxHops, maxEdgesInOnion(request, msatOf(maxAmount), blockHeight + maxTotalCltvDelta)),
    prices: new Prices(request.weights ?? context.weights ?? DEFAULT_WEIGHTS),
    maxLabels: context.maxLabels ?? DEFAULT_MAX_LABELS,
  };
}

/** A blinded path is one edge of a search, however many hops it has. */
function maxEdgesInOnion(request: RouteRequest, maxAmountMsat: Msat, maxExpiry: number): number {
  const { blindedPaths, finalPayloadExtraBytes = DEFAULT_FINAL_EXTRA_BYTES } = request;
  if (blindedPaths === undefined) return maxHopsInOnion(maxAmountMsat, maxExpiry, finalPayloadExtraBytes);
  return 1 + maxHopsToPath(maxAmountMsat, maxExpiry, Math.max(0, ...blindedPaths.map(({ onionBytes }) => onionBytes)));
}

/** Makes a route of edges that a search found, with the score by which it was chosen. */
export function foundRoute(
  graph: SearchGraph,
  limits: SearchLimits,
  { blockHeight, blindedPaths }: RouteRequest,
  edges: readonly number[],
): FoundRoute {
  const walked = walkBack(graph, limits.prices, edges, startAtPayee(graph, limits));
  if (walked === undefined) throw new RoutingError('invalid_route', 'expected edges that carry what the search says');
  const { steps, amount, risk, cltv } = walked;
  let delta = cltv;
  const hops = edges.map((edge, index): RouteHop => {
    const next = steps[index + 1];
    // A node is told the expiry of the HTLC that it sends on, and the payee that of its own.
    delta -= next?.blocks ?? 0;
    const amountToForward = next?.sent ?? limits.amount;
    return {
      nodeId: graph.nodeId(graph.toOf(edge)),
      shortChannelId: graph.shortChannelId(edge),
      amountToForwardMsat: msatOf(amountToForward),
      outgoingCltvExpiry: blockHeight + delta,
      feeMsat: msatOf((steps[index] as Step).sent) - msatOf(amountToForward),
    };
  });
  const route: Route = {
    hops,
    amountMsat: msatOf(limits.amount),
    totalAmountMsat: msatOf(amount),
    totalFeeMsat: msatOf(amount) - msatOf(limits.amount),
    cltvExpiry: blockHeight + cltv,
    totalCltvDelta: cltv,
  };
  return {
    found: true,
    costMsat: route.totalFeeMsat + msatOf(risk),
    route: blindedPaths === undefined ? route : endedAtIntroduction(route, blindedPaths),
  };
}

/** Replaces the last hop, which is the edge of a blinded path, by the name of that path. */
function endedAtIntroduction(route: Route, paths: readonly BlindedTail[]): Route {
  const taken = pathOfEdge(route.hops.at(-1)?.shortChannelId ?? 0n);
  const path = paths.find(({ index }) => index === taken);
  if (path === undefined) throw new RoutingError('invalid_route', 'expected a route that ends in a blinded path');
  const blindedPath = { index: path.index, hiddenHops: path.hops.length - 1 };
  return { blindedPath, ...route, hops: route.hops.slice(0, -1) };
}

/** One hard search among many must not use up the budget. */
const SHARE_OF_DEVIATION = 1 / 16;

/** The edges lead from us to the payee. */
interface Candidate {
  readonly edges: readonly number[];
  readonly cost: number;
}

/**
 * Finds the `count` cheapest paths without a loop, the cheapest first, or fewer if there are no more or the budget is spent. This is Yen's
 * algorithm, from the payee backwards. Each further path shares its end with a known one and leaves it at some node. So
 * the next path is the cheapest of those that do.
 *
 * Throws `RoutingError` for an invalid request.
 */
export function findPaths(context: PathContext, request: RouteRequest, count: number): readonly FoundRoute[] | NoRoute {
  return withSearchGraph(context, request, (graph, limits) => {
    const first = findFirstPath(graph, limits);
    if (first.edges === undefined) {
      return first.exhausted === true
        ? noRoute('search_exhausted', request)
        : explainNoRoute(graph, limits, request, first.broken);
    }
    const paths = [withCost(graph, limits, first.edges)];
    const candidates = new Map<string, Candidate>();
    while (paths.length < count) {
      for (const path of deviations(graph, limits, paths)) candidates.set(path.edges.join(), path);
      for (const { edges } of paths) candidates.delete(edges.join());
      const [next] = [...candidates.values()].sort((a, b) => a.cost - b.cost);
      if (next === undefined) break;
      paths.push(next);
    }
    return paths.map(({ edges }) => foundRoute(graph, limits, request, edges));
  });
}

/** Finds the cheapest paths that leave the last known path, one for each of its nodes. */
function deviations(graph: SearchGraph, limits: SearchLimits, paths: readonly Candidate[]): Candidate[] {
  const { edges } = paths.at(-1) as Candidate;
  return edges.flatMap((_, index): Candidate[] => {
    // The paths share all that lies behind the node at which they part.
    const tail = edges.slice(index + 1);
    const start = walkBack(graph, limits.prices, tail, startAtPayee(graph, limits));
    if (start === undefined) return [];
    const node = graph.toOf(edges[index] as number);
    const taken = paths
      .map((path) => path.edges.slice(-tail.length - 1))
      .filter((end) => end.slice(1).join() === tail.join());
    const { edges: head } = graph.without(
      taken.map(([edge]) => edge as number),
      tail.map((edge) => graph.toOf(edge)),
      () => graph.budget.withShare(SHARE_OF_DEVIATION, () => findCheapestPath(graph, limits, { node, ...start })),
    );
    return head === undefined ? [] : [withCost(graph, limits, [...head, ...tail])];
  });
}

function withCost(graph: SearchGraph, limits: SearchLimits, edges: readonly number[]): Candidate {
  const walked = walkBack(graph, limits.prices, edges, startAtPayee(graph, limits));
  return { edges, cost: walked === undefined ? Infinity : walked.amount + walked.risk };
}
