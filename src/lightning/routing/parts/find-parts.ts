import type { Msat } from '../../../../protocols/units.ts';
import { explainNoRoute } from '../explain-no-route.ts';
import type { SearchGraph } from '../graph/search-graph.ts';
import { msatOf } from '../msat.ts';
import { noRoute, type NoRoute } from '../no-route.ts';
import type { RouteRequest } from '../route-request.ts';
import { findCheapestPath, type PathResult } from '../search/cheapest-path.ts';
import {
  foundRoute,
  orAnyPath,
  SHARE_OF_CHEAPEST,
  startAtPayee,
  withSearchGraph,
  type FoundRoute,
  type PathContext,
} from '../search/find-path.ts';
import { isWithin, walkBack } from '../search/path.ts';
import type { SearchLimits } from '../search/search-limits.ts';
import { FEES_ALONE } from '../weights.ts';
import type { Part } from './flow-allocation.ts';
import { PartPlanner } from './part-planner.ts';

/** A payment goes in one part or in several, and all of them must arrive. */
export interface FoundParts {
  readonly found: true;
  readonly parts: readonly FoundRoute[];
  readonly totalFeeMsat: Msat;
  /** The parts were chosen by this score: fees plus the prices of locked time and of risk, in msat. */
  readonly costMsat: Msat;
}

/**
 * Finds the cheapest plan to pay in at most `maxParts` parts. They are chosen together, by the same cost as a single
 * route: see `PartPlanner`. The payment stays in one part where that costs no more.
 *
 * Throws `RoutingError` for an invalid request.
 */
export function findParts(context: PathContext, request: RouteRequest, maxParts: number): FoundParts | NoRoute {
  return withSearchGraph(context, request, (graph, limits): FoundParts | NoRoute => {
    const cheapest = graph.budget.withShare(SHARE_OF_CHEAPEST, () => findCheapest(graph, limits, request, maxParts));
    if ('found' in cheapest) return cheapest;
    const { edges, exhausted, broken } = orAnyPath(graph, limits, cheapest);
    return (
      inOnePart(graph, limits, request, edges) ??
      (exhausted === true
        ? noRoute('search_exhausted', request)
        : explainNoRoute(graph, limits, request, broken, context.isTrial))
    );
  });
}

/** Returns the cheapest plan, or else the result of the last search for a single path. */
function findCheapest(
  graph: SearchGraph,
  limits: SearchLimits,
  request: RouteRequest,
  maxParts: number,
): FoundParts | PathResult {
  const { budget } = graph;
  const start = startAtPayee(graph, limits);
  if (maxParts <= 1) return findCheapestPath(graph, limits, start);
  const few = { ...limits, maxLabels: Math.min(limits.maxLabels, FEW_LABELS) };
  const first = budget.withShare(1 / 3, () => findCheapestPath(graph, few, start));
  const whole = inOnePart(graph, limits, request, first.edges);
  const split = mayPartsBeCheaper(graph, limits, first.edges)
    ? planParts(graph, limits, request, maxParts, first.edges)
    : undefined;
  if (split !== undefined && whole !== undefined) {
    const partsMsat = msatOf(Math.floor(limits.prices.ofPart(limits.amount) * (split.parts.length - 1)));
    return split.costMsat + partsMsat < whole.costMsat ? split : whole;
  }
  // If parts do not help, a single path is worth a longer search. With the budget spent, that search says so.
  return (
    split ?? whole ?? (first.exhausted === true || budget.isSpent ? findCheapestPath(graph, limits, start) : first)
  );
}

const inOnePart = (
  graph: SearchGraph,
  limits: SearchLimits,
  request: RouteRequest,
  edges: readonly number[] | undefined,
): FoundParts | undefined => edges && routesOf(graph, limits, request, [{ edges, amount: limits.amount }]);

/** The search for a single path has this bound on labels if parts can do as well. */
const FEW_LABELS = 1_000;

/**
 * Parts save at most the risk of the single path. They are not looked for if that is less than the price of one more
 * part, or if they would be small.
 */
function mayPartsBeCheaper(graph: SearchGraph, limits: SearchLimits, edges: readonly number[] | undefined): boolean {
  const walked = edges && walkBack(graph, limits.prices, edges, startAtPayee(graph, limits));
  return walked === undefined || (limits.amount >= 2 * LEAST_PART && walked.risk > limits.prices.ofPart(limits.amount));
}

/**
 * A payment that passes in one part is not split into smaller parts than this, in msat, only to lower its risk: 10,000
 * sat, as in lnd.
 */
const LEAST_PART = 10_000_000;

/** Plans by the cost that the request asks for. If that breaks the fee limit, plans by fees alone. */
function planParts(
  graph: SearchGraph,
  limits: SearchLimits,
  request: RouteRequest,
  maxParts: number,
  single: readonly number[] | undefined,
): FoundParts | undefined {
  for (const prices of [limits.prices, FEES_ALONE]) {
    const parts = new PartPlanner(graph, { ...limits, prices }, maxParts).plan(single === undefined ? [] : [single]);
    const split = parts && routesOf(graph, limits, request, parts);
    if (split !== undefined) return split;
  }
  return undefined;
}

/**
 * Makes routes of the parts, which share their channels' capacity. Returns undefined if together they break a limit.
 */
function routesOf(
  graph: SearchGraph,
  limits: SearchLimits,
  request: RouteRequest,
  parts: readonly Part[],
): FoundParts | undefined {
  try {
    const routes: FoundRoute[] = [];
    for (const { edges, amount } of parts) {
      const own = { ...limits, amount };
      const walked = walkBack(graph, limits.prices, edges, startAtPayee(graph, own));
      if (walked === undefined || !isWithin({ ...walked, amount: 0 }, limits)) return undefined;
      routes.push(foundRoute(graph, own, request, edges));
      for (const [index, edge] of edges.entries()) {
        graph.addLoad(edge, walked.steps[index]?.sent ?? 0);
      }
    }
    const totalFeeMsat = routes.reduce((sum, { route }) => sum + route.totalFeeMsat, 0n);
    if (totalFeeMsat > request.maxFeeMsat) return undefined;
    return {
      found: true,
      parts: routes,
      totalFeeMsat,
      costMsat: routes.reduce((sum, { costMsat }) => sum + costMsat, 0n),
    };
  } finally {
    graph.clearLoads();
  }
}
