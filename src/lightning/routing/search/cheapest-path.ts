import type { SearchGraph } from '../graph/search-graph.ts';
import { FEES_ALONE, type Prices } from '../weights.ts';
import type { DistanceRequest, DistanceSearch } from './distance-search.ts';
import { ExactSearch, type LowerBounds } from './exact-search.ts';
import type { ParetoLabels } from './pareto-labels.ts';
import { costOf, isWithin, pricePath, refusingEdge, type PricedPath, type WalkedPath } from './path.ts';
import type { BrokenLimits, SearchLimits, SearchStart } from './search-limits.ts';
import { findSurcharge } from './surcharge.ts';

/**
 * `edges` lead from us to the start of the search. If they are missing, no path carries the amount, or those that do
 * break a limit.
 */
export interface PathResult {
  readonly edges?: readonly number[];
  readonly exhausted?: boolean;
  readonly broken?: BrokenLimits;
}

/**
 * Finds the cheapest path from us to the node where the search starts. If the search meets its bound, the result is the
 * cheapest path that it found until then.
 */
export function findCheapestPath(graph: SearchGraph, limits: SearchLimits, start: SearchStart): PathResult {
  const { cost } = graph.workspace.distances;
  const request: DistanceRequest = {
    measure: 'cost',
    amount: start.amount,
    maxAmount: limits.maxAmount,
    prices: limits.prices,
    target: start.node,
  };
  const shortest = cost.runFromBothEnds(graph, request);
  if (shortest === undefined) return {};
  const known = carryingPath(graph, limits, request, start, shortest.edges);
  if (known === undefined) return searchPastTightChannels(graph, limits, request, start);
  if (!isWithin(known.walked, limits)) return searchWithinLimits(graph, limits, start, known.walked);
  // All costs are integers, so paths whose costs differ by less than 1 cost the same.
  const spent = costOf(start, limits);
  if (known.cost - spent - shortest.length < 1) return known;
  cost.widen(graph, request, known.cost - spent - 1);
  // Most often the limits do not matter. Then a node needs fewer labels.
  const bounds: LowerBounds = { kind: 'cost', cost, knownCost: known.cost };
  const cheaper = searchExactly(graph, limits, start, bounds);
  const path = cheaper.edges && pricePath(graph, limits, cheaper.edges, start);
  if (path === undefined) return known;
  return isWithin(path.walked, limits)
    ? path
    : orElse(searchExactly(graph, limits, start, { ...bounds, isLimited: true }), known);
}

const orElse = (path: PathResult, known: PathResult): PathResult => (path.edges === undefined ? known : path);

/** At most this many other paths are tried if a channel is too small for the fees that come on top. */
const DETOURS = 8;

/**
 * Returns the path if it carries the amount and all fees. If it does not, tries paths around the channels that are too
 * small, one after the other. Leaves the distances as `runFromBothEnds` gives them without detours.
 */
function carryingPath(
  graph: SearchGraph,
  limits: SearchLimits,
  request: DistanceRequest,
  start: SearchStart,
  edges: readonly number[],
): PricedPath | undefined {
  const direct = pricePath(graph, limits, edges, start);
  if (direct !== undefined) return direct;
  const distances = graph.workspace.distances.cost;
  const closed: number[] = [];
  let found: PricedPath | undefined;
  for (
    let path: readonly number[] | undefined = edges;
    path !== undefined && found === undefined && closed.length < DETOURS;
  ) {
    closed.push(refusingEdge(graph, limits.prices, path, start) as number);
    path = graph.without(closed, [], () => distances.runFromBothEnds(graph, request))?.edges;
    found = path && pricePath(graph, limits, path, start);
  }
  distances.runFromBothEnds(graph, request);
  return found;
}

/**
 * Finds a path where detours do not help, because very many channels are too small for the fees: many take a round
 * amount at most. The exact search then goes by cost alone, and by fees alone if that is too much for it. By fees alone
 * a node needs only one label. So a path is found wherever one carries the amount within the fee limit.
 */
function searchPastTightChannels(
  graph: SearchGraph,
  limits: SearchLimits,
  request: DistanceRequest,
  start: SearchStart,
): PathResult {
  const { cost } = graph.workspace.distances;
  const searchBy = (prices: Prices, maxLabels: number): PathResult => {
    cost.runForward(graph, { ...request, prices, everywhere: true });
    return searchExactly(graph, { ...limits, prices, maxLabels }, start, { kind: 'cost', cost, knownCost: Infinity });
  };
  const cheapest = searchBy(limits.prices, limits.maxLabels);
  const found = cheapest.exhausted === true ? searchBy(FEES_ALONE, Infinity) : cheapest;
  const path = found.edges && pricePath(graph, limits, found.edges, start);
  if (path === undefined || isWithin(path.walked, limits)) return path ?? found;
  return searchWithinLimits(graph, limits, start, path.walked);
}

/** Finds the cheapest path within the limits, if the cheapest path of all breaks one. */
function searchWithinLimits(
  graph: SearchGraph,
  limits: SearchLimits,
  start: SearchStart,
  broken: WalkedPath,
): PathResult {
  const { prices } = limits;
  const found = findSurcharge(graph, limits, start, broken);
  if (found !== undefined) {
    const { path, surcharge, lowerBound } = found;
    if (path.cost - lowerBound < 1) return path;
    const surcharged = graph.workspace.distances.surcharged;
    const request: DistanceRequest = {
      measure: 'surcharged',
      surcharge,
      amount: start.amount,
      maxAmount: limits.maxAmount,
      prices,
      target: start.node,
    };
    const shortest = surcharged.runFromBothEnds(graph, request);
    surcharged.widen(graph, request, path.cost - lowerBound + (shortest?.length ?? 0) + 1);
    return orElse(
      searchExactly(graph, limits, start, { kind: 'surcharged', surcharged, surcharge, knownCost: path.cost }),
      path,
    );
  }
  const bounds = {
    cost: distancesBy('cost'),
    fee: distancesBy('fee'),
    blocks: distancesBy('blocks'),
    hops: distancesBy('hops'),
  };
  const paths = Object.values(bounds).flatMap(
    (distances) => pricePath(graph, limits, distances.pathTo(graph, start.node), start) ?? [],
  );
  const [best] = paths.filter(({ walked }) => isWithin(walked, limits)).sort((a, b) => a.cost - b.cost);
  const path = searchExactly(graph, limits, start, {
    kind: 'limits',
    limits: bounds,
    knownCost: best?.cost ?? Infinity,
  });
  return best === undefined ? path : orElse(path, best);

  function distancesBy(measure: 'cost' | 'fee' | 'blocks' | 'hops'): DistanceSearch {
    const distances = graph.workspace.distances[measure];
    distances.runForward(graph, {
      measure,
      amount: start.amount,
      maxAmount: limits.maxAmount,
      prices,
      target: start.node,
      everywhere: true,
    });
    return distances;
  }
}

function searchExactly(graph: SearchGraph, limits: SearchLimits, start: SearchStart, bounds: LowerBounds): PathResult {
  const { labels, best, exhausted, broken } = new ExactSearch(graph, limits, bounds).run(start);
  return best === -1 ? (exhausted ? { exhausted } : { broken }) : { edges: edgesOf(labels, best) };
}

/** Returns the edges from a label to where the search began. */
function edgesOf(labels: ParetoLabels, from: number): number[] {
  const edges: number[] = [];
  for (let label = from; labels.parent[label] !== -1; label = labels.parent[label] as number) {
    edges.push(labels.edge[label] as number);
  }
  return edges;
}
