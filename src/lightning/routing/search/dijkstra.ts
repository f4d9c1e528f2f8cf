import {
  CAPACITY,
  CLTV,
  EDGE,
  EDGE_FIELDS,
  FEE_BASE,
  FEE_PPM,
  LEAST,
  MOST,
  NOWHERE,
  OTHER,
} from '../graph/adjacency-lists.ts';
import type { ExtraEdge } from '../graph/extra-edges.ts';
import { EDGE_LOADED, NODE_EXCLUDED, NODE_FAILED, NODE_HAS_EXTRA, type SearchGraph } from '../graph/search-graph.ts';
import { forwardingFeeMsat } from '../msat.ts';
import { isHopeless, type Prices } from '../weights.ts';
import { MinHeap } from './min-heap.ts';

/**
 * A search measures distances by one of these:
 *
 * - `cost`: the score by which a route is chosen
 * - `fee`, `blocks`, `hops`: what the limits are on
 * - `surcharged`: the cost with a surcharge on fees, blocks and hops
 * - `bottleneck`: the narrowest edge on the path, as its largest HTLC in msat below zero
 */
export type Measure = 'cost' | 'fee' | 'blocks' | 'hops' | 'surcharged' | 'bottleneck';

/** This is added to a path's cost: for each msat of fee, for each block and for each hop. */
export interface Surcharge {
  readonly ofFee: number;
  readonly ofBlock: number;
  readonly ofHop: number;
}

/** A search measures with the same amount on every edge. */
export interface Metric {
  readonly measure: Measure;
  readonly amount: number;
  /** An edge with a larger minimum cannot be used: the amount paid on top would break the fee limit. */
  readonly maxAmount: number;
  readonly prices: Prices;
  /** Only the measure `surcharged` needs this. */
  readonly surcharge?: Surcharge;
}

/** A search runs forward from us, or backward from its target, against the direction of the edges. */
export type SearchDirection = 'forward' | 'backward';

/** A search does not look beyond its horizon, which changes while it runs. */
export interface Horizon {
  /** Paths longer than this are of no interest. */
  maxDistance: number;
  /** Returns the least distance that the node can have from the other end of the search. */
  lowerBound(node: number): number;
}

/**
 * The caller runs Dijkstra's algorithm step by step: `next` picks the nearest node, and `expand` looks at its edges.
 * This class keeps the distances and the queue.
 */
export class Dijkstra {
  readonly #direction: SearchDirection;
  /** By node: Infinity if it was not reached. */
  distance = new Float64Array(0);
  /** By node: the edge by which it was reached. */
  via = new Int32Array(0);
  readonly #heap = new MinHeap();
  /** All nodes nearer than this are reached, and their distances are final. */
  radius = 0;

  constructor(direction: SearchDirection) {
    this.#direction = direction;
  }

  reset(nodeSlots: number): void {
    if (this.distance.length < nodeSlots) {
      this.distance = new Float64Array(nodeSlots);
      this.via = new Int32Array(nodeSlots);
    }
    this.distance.fill(Infinity, 0, nodeSlots);
    this.#heap.clear();
    this.radius = 0;
  }

  get size(): number {
    return this.#heap.size;
  }

  /** Returns the least distance that the node can have. */
  lowerBound(node: number): number {
    const distance = this.distance[node] as number;
    return distance < this.radius ? distance : this.radius;
  }

  improve(node: number, distance: number, edge: number): void {
    if (distance >= (this.distance[node] as number)) return;
    this.distance[node] = distance;
    this.via[node] = edge;
    this.#heap.push(distance, node);
  }

  /** Returns the nearest node that was not looked at, or -1 if all were. */
  next(): number {
    for (let node = this.#heap.pop(); node !== -1; node = this.#heap.pop()) {
      if (this.#heap.poppedKey > (this.distance[node] as number)) continue;
      this.radius = this.#heap.poppedKey;
      return node;
    }
    this.radius = Infinity;
    return -1;
  }

  /** Looks at every edge of a node. */
  expand(graph: SearchGraph, metric: Metric, node: number, goal: number, horizon: Horizon): void {
    const { nodeMask, graphNodes, arrays } = graph;
    const mask = nodeMask[node] as number;
    if (this.#direction === 'forward') {
      if ((mask & NODE_EXCLUDED) !== 0) return;
      // BOLT 7: no payment is routed through a node with unknown even features.
      if (node < graphNodes && arrays.nodeUsable[node] === 0) return;
    }
    if (node < graphNodes && node !== graph.source) this.#expandGraph(graph, metric, node, goal, horizon);
    if ((mask & NODE_HAS_EXTRA) !== 0) this.#expandExtra(graph, metric, node);
  }

  /** This is the inner loop of all routing: it looks at some ten thousand edges in a search. */
  #expandGraph(graph: SearchGraph, metric: Metric, node: number, goal: number, horizon: Horizon): void {
    const { measure, amount, maxAmount, prices, surcharge } = metric;
    const {
      adjacency,
      payee,
      source,
      edgeMask,
      nodeMask,
      arrays: { nodeUsable },
    } = graph;
    const isForward = this.#direction === 'forward';
    const { edges, begin, count, only } = isForward ? adjacency.outOf : adjacency.into;
    const { knownAt } = adjacency;
    const { distance, via } = this;
    const heap = this.#heap;
    const key = distance[node] as number;
    const ownProbability = isForward ? graph.nodeProbability(node) : 1;
    const isPriced = measure === 'cost' || measure === 'surcharged';
    const from = (begin[node] as number) * EDGE_FIELDS;
    const end = from + (count[node] as number) * EDGE_FIELDS;
    for (let at = from; at < end; at += EDGE_FIELDS) {
      const most = edges[at + MOST] as number;
      // The edges that can carry most come first.
      if (most < amount) break;
      const other = edges[at + OTHER] as number;
      const before = distance[other] as number;
      if (before <= key) continue;
      const mask = nodeMask[other] as number;
      // From a dead end a path could only go back.
      const neighbour = only[other] as number;
      if ((neighbour === node || neighbour === NOWHERE) && other !== goal && (mask & NODE_HAS_EXTRA) === 0) continue;
      if (!isForward && ((mask & NODE_EXCLUDED) !== 0 || nodeUsable[other] === 0 || other === source)) continue;
      const edge = edges[at + EDGE] as number;
      const load = edgeMask[edge] === 0 ? 0 : edgeMask[edge] === EDGE_LOADED ? graph.loadOf(edge) : Infinity;
      if (load > 0 && load + amount > (edges[at + CAPACITY] as number)) continue;
      const least = edges[at + LEAST] as number;
      let sent = amount;
      if (least > amount && measure !== 'bottleneck') {
        if (least > most || least > maxAmount || (isForward ? other : node) === payee) continue;
        sent = least;
      }
      let reached = key;
      if (measure === 'hops') reached += 1;
      else if (measure === 'bottleneck')
        reached = Math.max(key, -Math.min(most, (edges[at + CAPACITY] as number) - load));
      else if (measure === 'blocks') reached += edges[at + CLTV] as number;
      else {
        const fee = forwardingFeeMsat(sent, edges[at + FEE_BASE] as number, edges[at + FEE_PPM] as number);
        reached += fee;
        if (isPriced && reached < before) {
          const blocks = edges[at + CLTV] as number;
          if (surcharge !== undefined) reached += fee * surcharge.ofFee + blocks * surcharge.ofBlock + surcharge.ofHop;
          reached += prices.ofLock(sent + fee, blocks);
          const probability = isForward
            ? ownProbability
            : (mask & NODE_FAILED) === 0
              ? 1
              : graph.nodeProbability(other);
          if (load > 0) {
            const { lower, upper, works } = graph.estimateOf(edge);
            if (isHopeless(lower, upper, load + sent)) continue;
            reached +=
              prices.ofRisk(lower, upper, load + sent, works * probability) -
              prices.ofRisk(lower, upper, load, works * probability);
          } else if (knownAt[edge] === 0)
            reached += prices.ofRisk(0, (edges[at + CAPACITY] as number) + 1, sent, probability);
          else {
            const { lower, upper, works } = graph.estimateOf(edge);
            reached += prices.ofRisk(lower, upper, sent, works * probability);
          }
        }
      }
      if (reached >= before || reached > horizon.maxDistance) continue;
      if (reached + horizon.lowerBound(other) > horizon.maxDistance) continue;
      distance[other] = reached;
      via[other] = edge;
      heap.push(reached, other);
    }
  }

  #expandExtra(graph: SearchGraph, metric: Metric, node: number): void {
    const isForward = this.#direction === 'forward';
    const key = this.distance[node] as number;
    for (const edge of isForward ? graph.extraOutOf(node) : graph.extraInto(node)) {
      const other = isForward ? edge.to : edge.from;
      if ((this.distance[other] as number) <= key || !carries(graph, edge, metric)) continue;
      if (!isForward && !edge.isLocal && !graph.mayForward(edge.from)) continue;
      const length = lengthOf(graph, edge, metric);
      this.improve(other, metric.measure === 'bottleneck' ? Math.max(key, length) : key + length, edge.id);
    }
  }
}

function lengthOf(graph: SearchGraph, edge: ExtraEdge, { measure, amount, prices, surcharge }: Metric): number {
  const { id, from, isLocal, htlcMinimum, htlcMaximum, capacity, cltvExpiryDelta, feeBase, feePpm, estimate } = edge;
  if (measure === 'bottleneck') return -Math.min(htlcMaximum, capacity - graph.loadOf(id));
  if (measure === 'hops') return 1;
  if (measure === 'blocks') return cltvExpiryDelta;
  // Our own channel has no fee and no delta, and its balance is known.
  if (isLocal) return surcharge?.ofHop ?? 0;
  const sent = Math.max(amount, htlcMinimum);
  const fee = forwardingFeeMsat(sent, feeBase, feePpm);
  if (measure === 'fee') return fee;
  const { lower, upper, works } = estimate;
  const extra =
    surcharge === undefined ? 0 : fee * surcharge.ofFee + cltvExpiryDelta * surcharge.ofBlock + surcharge.ofHop;
  const risk = prices.ofRisk(lower, upper, sent, works * graph.nodeProbability(from));
  return fee + extra + prices.ofLock(sent + fee, cltvExpiryDelta) + risk;
}

/**
 * An edge must carry the amount, or its own minimum if that is larger. But the payee gets no more than it asked for.
 */
function carries(
  graph: SearchGraph,
  { id, disabled, htlcMinimum, htlcMaximum, capacity, to }: ExtraEdge,
  { measure, amount, maxAmount }: Metric,
): boolean {
  if (disabled || graph.isExcluded(id)) return false;
  const most = Math.min(htlcMaximum, capacity - graph.loadOf(id));
  if (measure === 'bottleneck') return most >= amount;
  return (htlcMinimum <= amount || to !== graph.payee) && Math.max(amount, htlcMinimum) <= Math.min(most, maxAmount);
}
