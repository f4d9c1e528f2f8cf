import type { ExtraEdge } from './graph/extra-edges.ts';
import { MAYBE_SPLICED, POLICY_CONTRADICTORY, POLICY_DISABLED, POLICY_KNOWN } from './graph/graph-arrays.ts';
import { EDGE_REPLACED, NODE_EXCLUDED, type SearchGraph } from './graph/search-graph.ts';
import { msatOf } from './msat.ts';
import {
  ConstraintTally,
  noRoute,
  type Constraint,
  type LeastOfAnyPath,
  type NoRoute,
  type Sendable,
} from './no-route.ts';
import { maximumFlow } from './parts/maximum-flow.ts';
import type { RouteRequest } from './route-request.ts';
import type { Measure } from './search/dijkstra.ts';
import { STEPS } from './search/search-budget.ts';
import type { BrokenLimits, SearchLimits } from './search/search-limits.ts';

/**
 * Collects the evidence of a search that found nothing: looks at the graph once more and counts what rules out each
 * edge. A trial gets only the limits that the search itself has met. Figures that the budget does not cover are left out.
 */
export function explainNoRoute(
  graph: SearchGraph,
  limits: SearchLimits,
  request: RouteRequest,
  broken: BrokenLimits | undefined,
  isTrial = false,
): NoRoute {
  const tally = new ConstraintTally();
  const isConnected = isTrial || countRuledOut(graph, limits, tally);
  for (const [constraint, edges] of Object.entries(broken ?? {})) {
    for (let count = edges.size; count > 0; count--) tally.ruleOut(constraint as Constraint);
  }
  const reason = broken !== undefined ? 'limited' : isConnected ? 'constrained' : 'disconnected';
  if (isTrial) return noRoute(reason, request, { tally });
  const least = broken === undefined ? undefined : leastOf(graph, limits);
  const sendable = sendableOf(graph, limits);
  return noRoute(reason, request, { tally, ...(sendable && { sendable }), ...(least && { least }) });
}

/**
 * Counts what rules out each edge that leads into the payee, or into a node from which the payee can be reached with
 * this amount. Returns false if no edge is ruled out and yet none begins at our node: then nothing connects us with the
 * payee.
 */
function countRuledOut(graph: SearchGraph, limits: SearchLimits, tally: ConstraintTally): boolean {
  const seen = new Uint8Array(graph.nodeSlots);
  seen[graph.payee] = 1;
  const queue = [graph.payee];
  let isRuledOut = false;
  const look = (from: number, constraint: Constraint | undefined): void => {
    tally.examined++;
    if (constraint !== undefined) {
      isRuledOut = true;
      tally.ruleOut(constraint);
    } else if (seen[from] === 0) {
      seen[from] = 1;
      queue.push(from);
    }
  };
  for (let node = queue.pop(); node !== undefined; node = queue.pop()) edgesInto(graph, limits, node, look);
  return isRuledOut || seen[graph.source] === 1 || graph.budget.isSpent;
}

/**
 * Visits each edge that leads into a node, with the first constraint that rules it out. No path passes our own node.
 * Visits none once the budget is spent.
 */
export function edgesInto(
  graph: SearchGraph,
  limits: SearchLimits,
  node: number,
  visit: (from: number, constraint: Constraint | undefined, edge: number) => void,
): void {
  if (node === graph.source || graph.budget.isSpent) return;
  for (const edge of graph.extraInto(node)) visit(edge.from, whatRulesOutExtra(graph, limits, edge), edge.id);
  if (node >= graph.graphNodes) return;
  const { firstInto, nextInto, ends } = graph.arrays;
  for (let edge = firstInto[node] as number; edge !== -1; edge = nextInto[edge] as number) {
    graph.budget.spend(STEPS.lookup);
    const from = ends[edge] as number;
    if (from === graph.source || graph.edgeMask[edge] === EDGE_REPLACED) continue;
    visit(from, whatRulesOut(graph, limits, edge, from), edge);
  }
}

function whatRulesOut(
  graph: SearchGraph,
  { amount, maxAmount }: SearchLimits,
  edge: number,
  from: number,
): Constraint | undefined {
  const { policyFlags, channelUsable, htlcMinimum, htlcMaximum, capacity } = graph.arrays;
  const flags = policyFlags[edge] as number;
  if (graph.isExcluded(edge) || isExcluded(graph, from)) return 'excluded';
  if (channelUsable[edge >> 1] === 0 || lacksFeatures(graph, from)) return 'features';
  if (channelUsable[edge >> 1] === MAYBE_SPLICED && flags !== POLICY_KNOWN) return 'features';
  if ((flags & POLICY_KNOWN) === 0) return 'no_update';
  if ((flags & POLICY_DISABLED) !== 0) return 'disabled';
  if ((flags & POLICY_CONTRADICTORY) !== 0) return 'contradictory_update';
  const least = htlcMinimum[edge] as number;
  // The payee gets no more than it asked for. Other nodes may get as much more as the fee limit allows.
  if (least > (graph.toOf(edge) === graph.payee ? amount : maxAmount)) return 'htlc_minimum';
  if (Math.max(amount, least) > (capacity[edge >> 1] as number)) return 'capacity';
  return Math.max(amount, least) > (htlcMaximum[edge] as number) ? 'htlc_maximum' : undefined;
}

function whatRulesOutExtra(
  graph: SearchGraph,
  { amount, maxAmount }: SearchLimits,
  edge: ExtraEdge,
): Constraint | undefined {
  const { id, from, to, disabled, isLocal, htlcMinimum, htlcMaximum, capacity, isCapped } = edge;
  if (graph.isExcluded(id) || isExcluded(graph, from)) return 'excluded';
  if (disabled) return isLocal ? 'local_offline' : 'disabled';
  if (lacksFeatures(graph, from)) return 'features';
  if (!isLocal && htlcMaximum < htlcMinimum) return 'contradictory_update';
  const sent = Math.max(amount, htlcMinimum);
  if (htlcMinimum > (to === graph.payee ? amount : maxAmount) || sent > htlcMaximum) {
    return isLocal ? 'local_htlc_limits' : htlcMinimum > amount ? 'htlc_minimum' : 'htlc_maximum';
  }
  if (sent <= capacity) return undefined;
  return isLocal ? 'local_balance' : isCapped ? 'excluded' : 'capacity';
}

const isExcluded = (graph: SearchGraph, node: number): boolean =>
  ((graph.nodeMask[node] as number) & NODE_EXCLUDED) !== 0;

/** BOLT 7: no payment is routed through a node with unknown even features. */
const lacksFeatures = (graph: SearchGraph, node: number): boolean =>
  node < graph.graphNodes && graph.arrays.nodeUsable[node] === 0;

/** The smallest part that counts is the amount divided by this. */
const LEAST_PART = 20;

function sendableOf(graph: SearchGraph, { amount, maxAmount, prices }: SearchLimits): Sendable | undefined {
  const local = graph.extraOutOf(graph.source).filter(({ id, disabled }) => !disabled && !graph.isExcluded(id));
  const { bottleneck } = graph.workspace.distances;
  const isReached = bottleneck.runForward(graph, {
    measure: 'bottleneck',
    amount: 1,
    maxAmount,
    prices,
    target: graph.payee,
  });
  const localMsat = local.reduce((sum, { capacity }) => sum + capacity, 0);
  const onePartMsat = isReached ? -bottleneck.lowerBound(graph.payee) : 0;
  // This has to show whether parts would help, not all that the network could carry.
  const wanted = Math.min(localMsat, 2 * amount);
  const inPartsMsat = isReached
    ? maximumFlow(graph, { wanted, least: Math.max(1, Math.floor(Math.min(amount, localMsat) / LEAST_PART)) }).amount
    : 0;
  if (graph.budget.isSpent) return undefined;
  return {
    localMsat: msatOf(localMsat),
    onePartMsat: msatOf(onePartMsat),
    inPartsMsat: msatOf(Math.max(inPartsMsat, Math.min(onePartMsat, localMsat))),
  };
}

function leastOf(
  graph: SearchGraph,
  { amount, prices, maxAmount, finalCltvDelta }: SearchLimits,
): LeastOfAnyPath | undefined {
  const request = { amount, maxAmount, prices, target: graph.payee, mayLoop: true };
  const distance = (measure: Measure): number =>
    graph.workspace.distances[measure].runFromBothEnds(graph, { measure, ...request })?.length ?? 0;
  const [fee, blocks, hops] = [distance('fee'), distance('blocks'), distance('hops')];
  return graph.budget.isSpent ? undefined : { feeMsat: msatOf(fee), blocks: blocks + finalCltvDelta, hops };
}
