import { POLICY_KNOWN } from '../graph/graph-arrays.ts';
import { NODE_DISCOUNTS, NODE_INBOUND_FEES } from '../graph/inbound-fees.ts';
import { EDGE_LOADED, type SearchGraph } from '../graph/search-graph.ts';
import { forwardingFeeMsat } from '../msat.ts';
import { isHopeless, type Prices } from '../weights.ts';
import { STEPS } from './search-budget.ts';
import type { Need, SearchLimits, SearchStart } from './search-limits.ts';

/** A step sends an amount on over one edge. It is also the `Need` of the node where the edge begins. */
export interface Step extends Need {
  /** The edge carries this: the amount, or the edge's minimum. */
  readonly sent: number;
  readonly blocks: number;
  /** Locked time and a likely failure have this price, in msat. */
  readonly risk: number;
  /** True if the edge is nearly certain to fail, given what other parts of the payment send over it. */
  readonly isHopeless: boolean;
}

/** Returns what an edge must carry for the node at its end, with that node's inbound fee. */
export function neededOver(graph: SearchGraph, edge: number, need: Need): number {
  const isCharging = ((graph.nodeMask[graph.toOf(edge)] as number) & NODE_INBOUND_FEES) !== 0;
  return isCharging ? graph.inboundFees.carried(edge, need) : need.amount;
}

/** Meets a need over an edge. Returns undefined if the edge, or the node where it begins, does not do that. */
export function stepOver(graph: SearchGraph, prices: Prices, edge: number, need: Need): Step | undefined {
  graph.budget.spend(STEPS.pricing);
  const { delivered } = need;
  const needed = neededOver(graph, edge, need);
  const from = graph.fromOf(edge);
  const isExtra = edge >= graph.graphEdges;
  if (isExtra) {
    const { isLocal, disabled, htlcMinimum, htlcMaximum, capacity } = graph.extra(edge);
    if (disabled || graph.isExcluded(edge)) return undefined;
    const sent = raisedToMinimum(
      graph,
      edge,
      needed,
      htlcMinimum,
      Math.min(htlcMaximum, capacity - graph.loadOf(edge)),
    );
    // Our own channel has no fee and no delta, and its balance is known.
    if (isLocal)
      return sent === undefined
        ? undefined
        : { sent, amount: sent, charged: 0, delivered, blocks: 0, risk: 0, isHopeless: false };
    return sent === undefined || !graph.mayForward(from)
      ? undefined
      : pricedStep(graph, prices, edge, from, sent, delivered);
  }
  const { policyFlags, channelUsable, htlcMinimum, htlcMaximum, capacity } = graph.arrays;
  const c = edge >> 1;
  if (
    ((graph.edgeMask[edge] as number) & ~EDGE_LOADED) !== 0 ||
    policyFlags[edge] !== POLICY_KNOWN ||
    channelUsable[c] === 0
  )
    return undefined;
  if (!graph.mayForward(from)) return undefined;
  const most = Math.min(htlcMaximum[edge] as number, (capacity[c] as number) - graph.loadOf(edge));
  const sent = raisedToMinimum(graph, edge, needed, htlcMinimum[edge] as number, most);
  return sent === undefined ? undefined : pricedStep(graph, prices, edge, from, sent, delivered);
}

/**
 * Raises a smaller amount to the channel's minimum. The node after it keeps the difference as a larger fee (BOLT 7 asks
 * for a fee "equal to or greater"). But the payee gets no more than it asked for.
 */
function raisedToMinimum(
  graph: SearchGraph,
  edge: number,
  needed: number,
  least: number,
  most: number,
): number | undefined {
  if (least > needed && graph.toOf(edge) === graph.payee) return undefined;
  const sent = Math.max(needed, least);
  return sent > most ? undefined : sent;
}

function pricedStep(
  graph: SearchGraph,
  prices: Prices,
  edge: number,
  from: number,
  sent: number,
  delivered: number,
): Step {
  const { feeBase, feePpm, cltvExpiryDelta } =
    edge < graph.graphEdges
      ? {
          feeBase: graph.arrays.feeBase[edge] as number,
          feePpm: graph.arrays.feePpm[edge] as number,
          cltvExpiryDelta: graph.arrays.cltvExpiryDelta[edge] as number,
        }
      : graph.extra(edge);
  const { lower, upper, works } = edge < graph.graphEdges ? graph.estimateOf(edge) : graph.extra(edge).estimate;
  const withFee = sent + forwardingFeeMsat(sent, feeBase, feePpm);
  const mask = graph.isBlinded(edge) ? 0 : (graph.nodeMask[from] as number);
  const probability = works * graph.nodeProbability(from);
  // The edge carries other parts of the payment too, and this amount makes all of them less likely to pass.
  const load = graph.loadOf(edge);
  const before = load === 0 ? 0 : prices.ofRisk(lower, upper, load, probability);
  const risk = prices.ofLock(sent, cltvExpiryDelta) + prices.ofRisk(lower, upper, load + sent, probability) - before;
  return {
    sent,
    amount: (mask & NODE_DISCOUNTS) === 0 ? withFee : sent,
    charged: (mask & NODE_INBOUND_FEES) === 0 ? 0 : withFee,
    delivered,
    blocks: cltvExpiryDelta,
    risk,
    isHopeless: load > 0 && isHopeless(lower, upper, load + sent),
  };
}

/** A path was walked backwards from its end, which shows what each edge carries. */
export interface WalkedPath extends Need {
  /** The first step is our own. */
  readonly steps: readonly Step[];
  readonly risk: number;
  readonly cltv: number;
  readonly hops: number;
}

/**
 * Walks a path backwards from its end. `edges` are in the order of the path. Returns undefined if an edge does not
 * carry what it would have to.
 */
export function walkBack(
  graph: SearchGraph,
  prices: Prices,
  edges: readonly number[],
  start: SearchStart,
): WalkedPath | undefined {
  let { risk, cltv } = start;
  const steps: Step[] = [];
  for (let place = edges.length - 1; place >= 0; place--) {
    const step = stepOver(graph, prices, edges[place] as number, steps.at(-1) ?? start);
    if (step === undefined) return undefined;
    steps.push(step);
    risk += step.risk;
    cltv += step.blocks;
  }
  steps.reverse();
  const { amount, charged, delivered } = steps[0] ?? start;
  return { steps, amount, charged, delivered, risk, cltv, hops: start.hops + edges.length };
}

/** A priced path carries the amount and all fees, but it may break limits. */
export interface PricedPath {
  readonly edges: readonly number[];
  readonly walked: WalkedPath;
  /** The path costs this beside the amount itself, in msat. */
  readonly cost: number;
}

/** Returns the path with its cost, fees on fees included, or undefined if it does not carry that. */
export function pricePath(
  graph: SearchGraph,
  limits: SearchLimits,
  edges: readonly number[],
  start: SearchStart,
): PricedPath | undefined {
  const walked = walkBack(graph, limits.prices, edges, start);
  return walked && { edges, walked, cost: costOf(walked, limits) };
}

export const costOf = ({ amount, risk }: Pick<WalkedPath, 'amount' | 'risk'>, limits: SearchLimits): number =>
  amount + risk - limits.amount;

/** Finds the edge that does not carry what it would have to, in a path that cannot be walked. */
export function refusingEdge(
  graph: SearchGraph,
  prices: Prices,
  edges: readonly number[],
  start: SearchStart,
): number | undefined {
  let need: Need = start;
  for (const edge of [...edges].reverse()) {
    const step = stepOver(graph, prices, edge, need);
    if (step === undefined) return edge;
    need = step;
  }
  return undefined;
}

/** Returns whether a path visits a node twice, as the shortest walk may do to collect an inbound discount. */
export const hasLoop = (graph: SearchGraph, edges: readonly number[]): boolean =>
  new Set(edges.map((edge) => graph.toOf(edge))).size < edges.length;

export function isWithin(
  { amount, cltv, hops }: Pick<WalkedPath, 'amount' | 'cltv' | 'hops'>,
  limits: SearchLimits,
): boolean {
  return amount <= limits.maxAmount && cltv <= limits.maxCltvDelta && hops <= limits.maxHops;
}
