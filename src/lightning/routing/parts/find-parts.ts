import type { Msat } from '../../../../protocols/units.ts';
import { explainNoRoute } from '../explain-no-route.ts';
import type { SearchGraph } from '../graph/search-graph.ts';
import { msatOf } from '../msat.ts';
import { noRoute, type NoRoute } from '../no-route.ts';
import type { RouteRequest } from '../route-request.ts';
import { findCheapestPath } from '../search/cheapest-path.ts';
import { foundRoute, startAtPayee, withSearchGraph, type FoundRoute, type PathContext } from '../search/find-path.ts';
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
    const start = startAtPayee(graph, limits);
    const inOnePart = (edges: readonly number[] | undefined): FoundParts | undefined =>
      edges && routesOf(graph, limits, request, [{ edges, amount: limits.amount }]);
    const mayBeMany = maxParts > 1;
    const first = findCheapestPath(
      graph,
      mayBeMany ? { ...limits, maxLabels: Math.min(limits.maxLabels, FEW_LABELS) } : limits,
      start,
    );
    const whole = inOnePart(first.edges);
    const split =
      mayBeMany && mayPartsBeCheaper(graph, limits, first.edges)
        ? planParts(graph, limits, request, maxParts, first.edges)
        : undefined;
    if (split !== undefined && whole !== undefined) {
      const partsMsat = msatOf(Math.floor(limits.prices.ofPart(limits.amount) * (split.parts.length - 1)));
      return split.costMsat + partsMsat < whole.costMsat ? split : whole;
    }
    if (split !== undefined || whole !== undefined) return (split ?? whole) as FoundParts;
    // Parts do not help, so a single path is worth a longer search.
    const last = mayBeMany && first.exhausted === true ? findCheapestPath(graph, limits, start) : first;
    const found = inOnePart(last.edges);
    if (found !== undefined) return found;
    return last.exhausted === true
      ? noRoute('search_exhausted', request)
      : explainNoRoute(graph, limits, request, last.broken, context.isTrial);
  });
}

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
