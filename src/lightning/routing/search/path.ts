import { POLICY_KNOWN } from '../graph/graph-arrays.ts';
import { EDGE_LOADED, type SearchGraph } from '../graph/search-graph.ts';
import { forwardingFeeMsat } from '../msat.ts';
import { isHopeless, type Prices } from '../weights.ts';
import type { SearchLimits, SearchStart } from './search-limits.ts';

/** A step sends an amount on over one edge. */
export interface Step {
  /** The edge carries this: the amount, or the edge's minimum. */
  readonly sent: number;
  /** The node where the edge begins must receive this. */
  readonly received: number;
  readonly blocks: number;
  /** Locked time and a likely failure have this price, in msat. */
  readonly risk: number;
  /** True if the edge is nearly certain to fail, given what other parts of the payment send over it. */
  readonly isHopeless: boolean;
}

/** Sends `needed` on over an edge. Returns undefined if the edge, or the node where it begins, does not do that. */
export function stepOver(graph: SearchGraph, prices: Prices, edge: number, needed: number): Step | undefined {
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
      return sent === undefined ? undefined : { sent, received: sent, blocks: 0, risk: 0, isHopeless: false };
    return sent === undefined || !graph.mayForward(from) ? undefined : pricedStep(graph, prices, edge, from, sent);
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
  return sent === undefined ? undefined : pricedStep(graph, prices, edge, from, sent);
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

function pricedStep(graph: SearchGraph, prices: Prices, edge: number, from: number, sent: number): Step {
  const { feeBase, feePpm, cltvExpiryDelta } =
    edge < graph.graphEdges
      ? {
          feeBase: graph.arrays.feeBase[edge] as number,
          feePpm: graph.arrays.feePpm[edge] as number,
          cltvExpiryDelta: graph.arrays.cltvExpiryDelta[edge] as number,
        }
      : graph.extra(edge);
  const { lower, upper, works } = edge < graph.graphEdges ? graph.estimateOf(edge) : graph.extra(edge).estimate;
  const received = sent + forwardingFeeMsat(sent, feeBase, feePpm);
  const probability = works * graph.nodeProbability(from);
  // The edge carries other parts of the payment too, and this amount makes all of them less likely to pass.
  const load = graph.loadOf(edge);
  const before = load === 0 ? 0 : prices.ofRisk(lower, upper, load, probability);
  const risk =
    prices.ofLock(received, cltvExpiryDelta) + prices.ofRisk(lower, upper, load + sent, probability) - before;
  return {
    sent,
    received,
    blocks: cltvExpiryDelta,
    risk,
    isHopeless: load > 0 && isHopeless(lower, upper, load + sent),
  };
}

/** A path was walked backwards from its end, which shows what each edge carries. */
export interface WalkedPath {
  /** The first step is our own. */
  readonly steps: readonly Step[];
  readonly amount: number;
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
  let { amount, risk, cltv } = start;
  const steps: Step[] = [];
  for (let place = edges.length - 1; place >= 0; place--) {
    const step = stepOver(graph, prices, edges[place] as number, amount);
    if (step === undefined) return undefined;
    steps.unshift(step);
    amount = step.received;
    risk += step.risk;
    cltv += step.blocks;
  }
  return { steps, amount, risk, cltv, hops: start.hops + edges.length };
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
  let { amount } = start;
  for (const edge of [...edges].reverse()) {
    const step = stepOver(graph, prices, edge, amount);
    if (step === undefined) return edge;
    amount = step.received;
  }
  return undefined;
}

export function isWithin({ amount, cltv, hops }: Omit<WalkedPath, 'steps'>, limits: SearchLimits): boolean {
  return amount <= limits.maxAmount && cltv <= limits.maxCltvDelta && hops <= limits.maxHops;
}
