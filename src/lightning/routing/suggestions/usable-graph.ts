/** Copies what suggestions need from the graph, since gossip changes the graph between the slices of their work. */
import type { NodeId } from '../../../../protocols/units.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import type { ChannelGraph } from '../graph/channel-graph.ts';
import { POLICY_KNOWN } from '../graph/graph-arrays.ts';
import { forwardingFeeMsat } from '../msat.ts';
import { MinHeap } from '../search/min-heap.ts';
import { DEFAULT_WEIGHTS, Prices } from '../weights.ts';

const PRICES = new Prices(DEFAULT_WEIGHTS);
const ITEMS_PER_STEP = 200;
/** Half of the weight moves in each round. That is enough to spread it over mainnet, where paths have a few hops. */
const SPREAD_ROUNDS = 16;

/** A channel in one direction. Amounts are in the router's form (`msat.ts`). */
export interface Edge {
  readonly to: number;
  /** The smaller HTLC maximum. Each end signs its own, so a node cannot inflate a channel with an honest node. */
  readonly size: number;
  readonly capacity: number;
  readonly feePpm: number;
  /** The router's price for the payment, in failed attempts. Infinite if the edge cannot carry the payment. */
  readonly cost: number;
}

export interface UsableGraph {
  readonly nodeIds: readonly NodeId[];
  readonly edgesFrom: readonly (readonly Edge[])[];
}

/**
 * Keeps the channels of other nodes that both ends have enabled. A node that goes offline leaves its own side enabled,
 * so only its peers' updates show it.
 */
export function* usableGraph(graph: ChannelGraph, self: NodeId, payment: number): Steps<UsableGraph> {
  const nodeIds = Array.from({ length: graph.nodeSlots }, (_, node) => graph.nodeId(node));
  const edgesFrom = nodeIds.map((): Edge[] => []);
  const isUsable = (node: number): boolean =>
    graph.arrays().nodeUsable[node] === 1 && nodeIds[node] === graph.nodeId(node) && nodeIds[node] !== self;
  for (let edge = 0; edge < 2 * graph.channelSlots; edge++) {
    if (edge % ITEMS_PER_STEP === 0) yield;
    const arrays = graph.arrays();
    const [from, to] = [arrays.ends[edge] as number, arrays.ends[edge ^ 1] as number];
    const isEnabled = arrays.policyFlags[edge] === POLICY_KNOWN && arrays.policyFlags[edge ^ 1] === POLICY_KNOWN;
    if (arrays.channelUsable[edge >> 1] !== 1 || !isEnabled || !isUsable(from) || !isUsable(to)) continue;
    const size = Math.min(arrays.htlcMaximum[edge] as number, arrays.htlcMaximum[edge ^ 1] as number);
    const [capacity, feePpm] = [arrays.capacity[edge >> 1] as number, arrays.feePpm[edge] as number];
    // An inbound surcharge could hide a fee. A discount is left out, since the search allows no negative cost.
    const surcharge =
      (arrays.inboundBase[edge ^ 1] as number) + (payment * (arrays.inboundPpm[edge ^ 1] as number)) / 1e6;
    const price =
      forwardingFeeMsat(payment, arrays.feeBase[edge] as number, feePpm) +
      Math.max(0, surcharge) +
      PRICES.ofLock(payment, arrays.cltvExpiryDelta[edge] as number) +
      PRICES.ofRisk(0, size, payment, 1) +
      PRICES.ofPart(payment);
    const fits = payment >= (arrays.htlcMinimum[edge] as number) && payment <= size;
    edgesFrom[from]?.push({ to, size, capacity, feePpm, cost: fits ? price / PRICES.ofAttempt(payment) : Infinity });
  }
  return { nodeIds, edgesFrom };
}

/**
 * Returns each node's share of the network, which is its share of the channels' sizes. A light node cannot verify those,
 * so it lets the weight spread from its `anchors` instead. Made-up nodes then get only what crosses their real channels.
 */
export function* weightsOf({ nodeIds, edgesFrom }: UsableGraph, anchors?: ReadonlySet<NodeId>): Steps<Float64Array> {
  const sizes = Float64Array.from(edgesFrom, (edges) => edges.reduce((sum, { size }) => sum + size, 0));
  let weights = sizes.map((size, node) => (anchors ? Number(size > 0 && anchors.has(nodeIds[node] ?? '')) : size));
  for (let left = anchors ? SPREAD_ROUNDS : 0; left > 0; left--) {
    const next = weights.map((weight) => weight / 2);
    for (const [node, edges] of edgesFrom.entries()) {
      if (node % ITEMS_PER_STEP === 0) yield;
      const share = (weights[node] as number) / 2 / (sizes[node] || 1);
      for (const { to, size } of edges) next[to] = (next[to] as number) + share * size;
    }
    weights = next;
  }
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  return weights.map((weight) => weight / (total || 1));
}

/**
 * Rates the cheapest path from any of the sources to each node: 1 if it is free, and 0 if there is none. The rating is
 * bounded, so that a node gains little by making its sybils expensive to reach through others.
 */
export function* ratingsFrom({ edgesFrom }: UsableGraph, sources: readonly number[]): Steps<Float32Array> {
  const [costs, heap] = [new Float64Array(edgesFrom.length).fill(Infinity), new MinHeap()];
  const reach = (node: number, cost: number): void => {
    if (cost >= (costs[node] as number)) return;
    costs[node] = cost;
    heap.push(cost, node);
  };
  for (const source of sources) reach(source, 0);
  for (let count = 1; heap.size > 0; count++) {
    if (count % ITEMS_PER_STEP === 0) yield;
    const [node, costSoFar] = [heap.pop(), heap.poppedKey];
    if (costSoFar === costs[node]) for (const { to, cost } of edgesFrom[node] ?? []) reach(to, costSoFar + cost);
  }
  return new Float32Array(costs.map((cost) => 1 / (1 + cost)));
}
