import { NODE_DISCOUNTS } from '../graph/inbound-fees.ts';
import type { SearchGraph } from '../graph/search-graph.ts';
import { FEES_ALONE, type Prices } from '../weights.ts';
import type { DistanceRequest, DistanceSearch, ShortestWay } from './distance-search.ts';
import { ExactSearch, MAX_TRACKED, type LowerBounds } from './exact-search.ts';
import { splitAtLoop, withoutLoops } from './loops.ts';
import type { ParetoLabels } from './pareto-labels.ts';
import {
  costOf,
  hasLoop,
  isWithin,
  pricePath,
  refusingEdge,
  stepOver,
  type PricedPath,
  type WalkedPath,
} from './path.ts';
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
 * Finds the cheapest path from us to the node where the search starts. If the search meets its bound on labels or spends the
 * budget, the result is the cheapest path that it found until then.
 */
export function findCheapestPath(graph: SearchGraph, limits: SearchLimits, start: SearchStart): PathResult {
  const found = graph.budget.isSpent ? {} : search(graph, limits, start);
  return found.edges === undefined && graph.budget.isSpent ? { exhausted: true } : found;
}

function search(graph: SearchGraph, limits: SearchLimits, start: SearchStart): PathResult {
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
  return improvedPath({ graph, limits, start }, request, known, shortest, MAX_SPLITS);
}

/** A search is split at a loop at most this many times in a row. Further loops are left to the exact search. */
const MAX_SPLITS = 4;

interface Problem {
  readonly graph: SearchGraph;
  readonly limits: SearchLimits;
  readonly start: SearchStart;
}

/** Returns the cheapest path, given one within the limits and the result of the last search for `request`. */
function improvedPath(
  problem: Problem,
  request: DistanceRequest,
  given: PricedPath,
  { way, length }: ShortestWay,
  splits: number,
): PricedPath {
  const { graph, limits, start } = problem;
  const spent = costOf(start, limits);
  const known = way === given.edges ? given : cheaperOf(problem, given, withoutLoops(graph, way));
  // All costs are integers, so paths whose costs differ by less than 1 cost the same.
  if (known.cost - spent - length < 1 || graph.budget.isSpent) return known;
  if (splits > 0 && hasLoop(graph, way))
    return splitAtLoop(graph, request, way).reduce(
      (best, closed) => graph.without(closed, [], () => searchBelow(problem, request, best, splits - 1)),
      known,
    );
  if (request.ceiling === undefined && isLoose(graph, limits, known))
    return searchBelow(problem, request, known, splits);
  const { cost } = graph.workspace.distances;
  cost.widen(graph, request, known.cost - spent - 1);
  // Most often the limits do not matter. Then a node needs fewer labels.
  const bounds: LowerBounds = { kind: 'cost', cost, knownCost: known.cost };
  const { edges } = searchExactly(graph, limits, start, bounds);
  const best = cheaperOf(problem, known, edges);
  return edges === undefined || best !== known
    ? best
    : cheaperOf(problem, known, searchExactly(graph, limits, start, { ...bounds, isLimited: true }).edges);
}

/** Searches anew, with the closer bounds that hold for paths which cost less than the known one. */
function searchBelow(problem: Problem, request: DistanceRequest, known: PricedPath, splits: number): PricedPath {
  const { graph, limits, start } = problem;
  const ceiling = Math.min(limits.amount + known.cost, limits.maxAmount);
  const closer = { ...request, ceiling, within: known.cost - costOf(start, limits), mayLoop: true };
  const shortest = graph.workspace.distances.cost.runFromBothEnds(graph, closer);
  return shortest === undefined ? known : improvedPath(problem, closer, known, shortest, splits);
}

function cheaperOf(
  { graph, limits, start }: Problem,
  known: PricedPath,
  edges: readonly number[] | undefined,
): PricedPath {
  const other = edges && pricePath(graph, limits, edges, start);
  return other !== undefined && other.cost < known.cost && isWithin(other.walked, limits) ? other : known;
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
 * amount at most. The exact search then goes by fees alone, so that a node without discounts needs only one label. That
 * finds a path wherever one carries the amount within the fee limit, and the search by cost has only to beat it.
 */
function searchPastTightChannels(
  graph: SearchGraph,
  limits: SearchLimits,
  request: DistanceRequest,
  start: SearchStart,
): PathResult {
  const { cost } = graph.workspace.distances;
  const searchBy = (prices: Prices, maxLabels: number, knownCost: number): PathResult => {
    cost.runForward(graph, { ...request, prices, everywhere: true });
    return searchExactly(graph, { ...limits, prices, maxLabels }, start, { kind: 'cost', cost, knownCost });
  };
  const byFees = searchBy(FEES_ALONE, Infinity, Infinity);
  const known = byFees.edges && pricePath(graph, limits, byFees.edges, start);
  if (known === undefined) return byFees;
  const { edges } = searchBy(limits.prices, limits.maxLabels, known.cost);
  const path = (edges && pricePath(graph, limits, edges, start)) ?? known;
  if (isWithin(path.walked, limits)) return path;
  const limited = searchWithinLimits(graph, limits, start, path.walked);
  return isWithin(known.walked, limits) ? cheaperOf({ graph, limits, start }, known, limited.edges) : limited;
}

/** Returns the limit that every path breaks, if the path `broken` breaks such a limit. It is quicker than a search. */
function unreachableLimit(
  graph: SearchGraph,
  limits: SearchLimits,
  start: SearchStart,
  broken: WalkedPath,
): BrokenLimits | undefined {
  const { maxAmount, maxCltvDelta, maxHops, prices } = limits;
  const checks = [
    ['fee_limit', 'fee', 'amount', maxAmount],
    ['cltv_limit', 'blocks', 'cltv', maxCltvDelta],
    ['hop_limit', 'hops', 'hops', maxHops],
  ] as const;
  for (const [limit, measure, field, max] of checks) {
    if (broken[field] <= max) continue;
    const request = {
      measure,
      amount: start.amount,
      maxAmount,
      prices,
      target: start.node,
      within: max - start[field] + 1,
      mayLoop: true,
    };
    if (graph.workspace.distances[measure].runFromBothEnds(graph, request) !== undefined) continue;
    const last = graph.into(start.node).filter((edge) => stepOver(graph, prices, edge, start) !== undefined);
    return { htlc_minimum: NONE, fee_limit: NONE, cltv_limit: NONE, hop_limit: NONE, [limit]: new Set(last) };
  }
  return undefined;
}

const NONE: ReadonlySet<number> = new Set();

/** Finds the cheapest path within the limits, if the cheapest path of all breaks one. */
function searchWithinLimits(
  graph: SearchGraph,
  limits: SearchLimits,
  start: SearchStart,
  broken: WalkedPath,
): PathResult {
  const { prices } = limits;
  const unreachable = unreachableLimit(graph, limits, start, broken);
  if (unreachable !== undefined) return { broken: unreachable };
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
    .flatMap((edges) =>
      edges === undefined || hasLoop(graph, edges) ? [] : (pricePath(graph, limits, edges, start) ?? []),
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
