import { NODE_DISCOUNTS } from '../graph/inbound-fees.ts';
import type { SearchGraph } from '../graph/search-graph.ts';
import { FEES_ALONE, type Prices } from '../weights.ts';
import type { DistanceRequest, DistanceSearch } from './distance-search.ts';
import { ExactSearch, MAX_TRACKED, type LowerBounds } from './exact-search.ts';
import type { ParetoLabels } from './pareto-labels.ts';
import { costOf, hasLoop, isWithin, pricePath, refusingEdge, type PricedPath, type WalkedPath } from './path.ts';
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
  return improvedPath(graph, limits, start, request, known, shortest.length);
}

/** Returns the cheapest path, given one within the limits and the length of the last search for `request`. */
function improvedPath(
  graph: SearchGraph,
  limits: SearchLimits,
  start: SearchStart,
  request: DistanceRequest,
  known: PricedPath,
  length: number,
): PathResult {
  const { cost } = graph.workspace.distances;
  // All costs are integers, so paths whose costs differ by less than 1 cost the same.
  const spent = costOf(start, limits);
  if (known.cost - spent - length < 1) return known;
  if (request.ceiling === undefined && isLoose(graph, limits, known)) {
    const closer = { ceiling: limits.amount + known.cost, ...request };
    const shortest = cost.runFromBothEnds(graph, closer);
    const other = shortest && pricePath(graph, limits, shortest.edges, start);
    const best = other !== undefined && other.cost < known.cost && isWithin(other.walked, limits) ? other : known;
    return improvedPath(graph, limits, start, closer, best, shortest?.length ?? 0);
  }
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

/**
 * Discounts count as on the largest amount that the fee limit allows, but a path that beats the known one may carry far
 * less. Then another search with closer bounds takes less time than to widen the loose ones.
 */
const isLoose = (graph: SearchGraph, { amount, maxAmount }: SearchLimits, { cost, edges }: PricedPath): boolean =>
  maxAmount > LOOSE * (amount + cost) &&
  edges.some((edge) => ((graph.nodeMask[graph.toOf(edge)] as number) & NODE_DISCOUNTS) !== 0);

const LOOSE = 1.02;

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
 * a node without discounts needs only one label. So a path is found wherever one carries the amount within the fee limit.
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
  const paths = Object.values(bounds)
    .map((distances) => distances.pathTo(start.node))
    .flatMap((edges) => (hasLoop(graph, edges) ? [] : (pricePath(graph, limits, edges, start) ?? [])));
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

/** The exact search is repeated at most this many times to rule out loops, with this many labels in all. */
const REPEATS = 8;
const REPEAT_LABELS = 20_000;

function searchExactly(graph: SearchGraph, limits: SearchLimits, start: SearchStart, bounds: LowerBounds): PathResult {
  const tracked: number[] = [];
  let [maxLabels, knownCost] = [limits.maxLabels, bounds.knownCost];
  let edges: number[] | undefined;
  for (let repeats = 0; repeats <= REPEATS && tracked.length <= MAX_TRACKED; repeats++) {
    const search = new ExactSearch(graph, { ...limits, maxLabels }, { ...bounds, knownCost }, tracked);
    const { labels, best, exhausted, broken, toTrack } = search.run(start);
    if (best !== -1) {
      edges = edgesOf(labels, best);
      knownCost = costOf({ amount: labels.amount[best] as number, risk: labels.risk[best] as number }, limits);
    }
    if (exhausted) break;
    if (toTrack.length === 0) return edges === undefined ? { broken } : { edges };
    tracked.push(...toTrack);
    maxLabels = repeats === 0 ? Math.min(maxLabels, REPEAT_LABELS) : maxLabels - labels.count;
  }
  return edges === undefined ? { exhausted: true } : { edges };
}

/** Returns the edges from a label to where the search began. */
function edgesOf(labels: ParetoLabels, from: number): number[] {
  const edges: number[] = [];
  for (let label = from; labels.parent[label] !== -1; label = labels.parent[label] as number) {
    edges.push(labels.edge[label] as number);
  }
  return edges;
}
