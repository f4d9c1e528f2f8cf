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
import { NODE_DISCOUNTS, NODE_INBOUND_FEES } from '../graph/inbound-fees.ts';
import {
  EDGE_LOADED,
  NODE_EXCLUDED,
  NODE_FAILED,
  NODE_HAS_EXTRA,
  NODE_INTRODUCES,
  type SearchGraph,
} from '../graph/search-graph.ts';
import { forwardingFeeMsat } from '../msat.ts';
import { isHopeless, type Prices } from '../weights.ts';
import { Arrivals, openFee } from './arrivals.ts';
import { MinHeap } from './min-heap.ts';
import { SearchBudget, STEPS } from './search-budget.ts';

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
  /** Inbound discounts count as on an HTLC of this amount. The default, `maxAmount`, makes distances lower bounds. */
  readonly ceiling?: number;
  readonly ignoresDiscounts?: boolean;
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
  /** Returns the least distance that the node can have from the other end of the search. See `Arrivals.open`. */
  lowerBound(node: number, open: number): number;
}

/**
 * The caller runs Dijkstra's algorithm step by step: `next` picks the nearest state, and `expand` looks at the edges of
 * its node. This class keeps the distances and the queue.
 *
 * Most nodes have one state, whose number is the node's. A node that gives inbound discounts has one state for each of
 * its `Arrivals` instead, numbered from the length of `distance` on.
 *
 * Going backward, such a node keeps its own state too, at the distance with its full fee. Its arrivals are nearer, since
 * they leave open what a discount could waive, so they follow only the edges that have a discount. Otherwise nearly
 * every hub would have all its edges looked at.
 */
export class Dijkstra {
  readonly #isForward: boolean;
  /** By node: Infinity if it was not reached. For a node with arrivals: no arrival at this distance or more is of use. */
  distance = new Float64Array(0);
  /** By node: the edge by which it was reached, and the state from which. */
  #via = new Int32Array(0);
  #parent = new Int32Array(0);
  readonly #arrivals = new Arrivals();
  readonly #heap = new MinHeap();
  #budget = new SearchBudget();
  #origin = 0;
  #goal = 0;
  /** A msat of fee adds this to a distance. */
  #feeWeight = 0;
  /** Nodes with this mark have arrivals. It is 0 if discounts do not count. */
  #discounts = 0;
  /** `#feeOver` leaves this open at the node that the search reaches. */
  #open = 0;
  /** All states nearer than this are reached, and their distances are final. */
  radius = 0;

  constructor(direction: SearchDirection) {
    this.#isForward = direction === 'forward';
  }

  /** Begins a search from `origin`. The caller expands that node first. */
  reset({ nodeSlots, budget }: SearchGraph, metric: Metric, origin: number, goal: number): void {
    const { measure, surcharge, ignoresDiscounts = false } = metric;
    if (this.distance.length < nodeSlots) {
      this.distance = new Float64Array(nodeSlots);
      this.#via = new Int32Array(nodeSlots);
      this.#parent = new Int32Array(nodeSlots);
    }
    this.distance.fill(Infinity, 0, nodeSlots);
    this.distance[origin] = measure === 'bottleneck' ? -Infinity : 0;
    this.#budget = budget;
    budget.spend(nodeSlots >> 5);
    this.#heap.clear();
    this.#origin = origin;
    this.#goal = goal;
    const hasFees = measure === 'cost' || measure === 'surcharged' || measure === 'fee';
    this.#feeWeight = hasFees ? 1 + (surcharge?.ofFee ?? 0) : 0;
    this.#discounts = hasFees && !ignoresDiscounts ? NODE_DISCOUNTS : 0;
    this.#arrivals.begin(nodeSlots, this.#feeWeight);
    this.radius = 0;
  }

  get size(): number {
    return this.#heap.size;
  }

  nodeOf(state: number): number {
    const arrival = state - this.distance.length;
    return arrival < 0 ? state : (this.#arrivals.node[arrival] as number);
  }

  keyOf(state: number): number {
    const arrival = state - this.distance.length;
    return (arrival < 0 ? this.distance[state] : this.#arrivals.key[arrival]) as number;
  }

  /** See `Arrivals.open`. */
  openOf(state: number): number {
    const arrival = state - this.distance.length;
    return arrival < 0 ? 0 : (this.#arrivals.open[arrival] as number);
  }

  /** Returns the node's state that is nearest on a path that leaves `open` open on the node's other side. */
  stateAt(node: number, open: number): number {
    const arrival = this.#arrivals.best(node, open);
    return arrival === -1 ? node : this.distance.length + arrival;
  }

  /** Returns the distance of `stateAt`, with the open part of the node's fee. */
  distanceAt(node: number, open: number): number {
    const distance = this.distance[node] as number;
    if (distance === Infinity || this.#arrivals.firstOf[node] === -1) return distance;
    const best = this.#arrivals.best(node, open);
    this.#countComparisons();
    return this.#arrivals.lengthWith(best, open);
  }

  /** Returns the least `distanceAt` that the node can have. */
  lowerBound(node: number, open: number): number {
    const distance = this.distanceAt(node, open);
    return distance < this.radius ? distance : this.radius;
  }

  /** Returns the edges from a state back to the origin. */
  edgesFrom(state: number): number[] {
    const edges: number[] = [];
    for (let at = state; at !== this.#origin;) {
      const arrival = at - this.distance.length;
      edges.push((arrival < 0 ? this.#via[at] : this.#arrivals.edge[arrival]) as number);
      at = (arrival < 0 ? this.#parent[at] : this.#arrivals.parent[arrival]) as number;
    }
    return edges;
  }

  /** Returns the nearest state that was not looked at, or -1 if all were or the budget is spent. */
  next(): number {
    const { distance } = this;
    if (this.#budget.isSpent) this.#heap.clear();
    for (let state = this.#heap.pop(); state !== -1; state = this.#heap.pop()) {
      this.#budget.spend(STEPS.node);
      const key = this.#heap.poppedKey;
      if (state < distance.length ? key > (distance[state] as number) : !this.#arrivals.take(state - distance.length))
        continue;
      this.radius = key;
      return state;
    }
    this.radius = Infinity;
    return -1;
  }

  /** Looks at every edge of a state's node. */
  expand(graph: SearchGraph, metric: Metric, state: number, horizon: Horizon): void {
    const { nodeMask, graphNodes, arrays } = graph;
    const node = this.nodeOf(state);
    const mask = nodeMask[node] as number;
    if (this.#isForward) {
      if ((mask & NODE_EXCLUDED) !== 0) return;
      // BOLT 7: no payment is routed through a node with unknown even features.
      if (node < graphNodes && arrays.nodeUsable[node] === 0) return;
    }
    if (node < graphNodes && node !== graph.source) this.#expandGraph(graph, metric, state, horizon);
    if ((mask & NODE_HAS_EXTRA) !== 0) this.#expandExtra(graph, metric, state);
  }

  /** This is the inner loop of all routing: it looks at some ten thousand edges in a search. */
  #expandGraph(graph: SearchGraph, metric: Metric, state: number, horizon: Horizon): void {
    const { measure, amount, maxAmount, prices, surcharge } = metric;
    const {
      adjacency,
      payee,
      source,
      edgeMask,
      nodeMask,
      arrays: { nodeUsable },
    } = graph;
    const isForward = this.#isForward;
    const { distance } = this;
    const all = isForward ? adjacency.outOf : adjacency.into;
    const { edges, begin, count } = isForward || state < distance.length ? all : graph.inboundFees.discounted;
    const { only } = all;
    const { knownAt } = adjacency;
    const goal = this.#goal;
    const discounts = this.#discounts;
    const node = this.nodeOf(state);
    const key = this.keyOf(state);
    const open = this.openOf(state);
    const ownMask = nodeMask[node] as number;
    const ownProbability = isForward ? graph.nodeProbability(node) : 1;
    const isPriced = measure === 'cost' || measure === 'surcharged';
    const from = (begin[node] as number) * EDGE_FIELDS;
    const end = from + (count[node] as number) * EDGE_FIELDS;
    let at = from;
    for (; at < end; at += EDGE_FIELDS) {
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
      let openThere = 0;
      if (measure === 'hops') reached += 1;
      else if (measure === 'bottleneck')
        reached = Math.max(key, -Math.min(most, (edges[at + CAPACITY] as number) - load));
      else if (measure === 'blocks') reached += edges[at + CLTV] as number;
      else {
        let fee = forwardingFeeMsat(sent, edges[at + FEE_BASE] as number, edges[at + FEE_PPM] as number);
        if (((ownMask | mask) & NODE_INBOUND_FEES) !== 0) {
          // Most edges cost too much even with the largest discount, and need no look at their inbound fee.
          const mostDiscount = isForward ? -open : (mask & discounts) === 0 ? 0 : fee;
          const nearest =
            key + Math.max(fee - mostDiscount, 0) + (isPriced ? prices.ofLock(sent, edges[at + CLTV] as number) : 0);
          if (nearest >= before || nearest > horizon.maxDistance) continue;
          fee = this.#feeOver(graph, metric, state, edge, other, fee);
          openThere = this.#open;
        }
        reached += fee;
        if (isPriced && reached < before) {
          const blocks = edges[at + CLTV] as number;
          if (surcharge !== undefined) reached += fee * surcharge.ofFee + blocks * surcharge.ofBlock + surcharge.ofHop;
          reached += prices.ofLock(sent, blocks);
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
      if (reached + horizon.lowerBound(other, openThere) > horizon.maxDistance) continue;
      if ((mask & discounts) !== 0 && other !== goal) this.#arrive(graph, metric, other, reached, edge, state);
      else this.#reach(other, reached, edge, state);
    }
    this.#budget.spend((at - from) / EDGE_FIELDS);
  }

  #expandExtra(graph: SearchGraph, metric: Metric, state: number): void {
    const isForward = this.#isForward;
    const node = this.nodeOf(state);
    const key = this.keyOf(state);
    for (const edge of isForward ? graph.extraOutOf(node) : graph.extraInto(node)) {
      this.#budget.spend(STEPS.pricing);
      const other = isForward ? edge.to : edge.from;
      const before = this.distance[other] as number;
      if (before <= key || !carries(graph, edge, metric)) continue;
      if (!isForward && !edge.isLocal && !graph.mayForward(edge.from)) continue;
      const outbound = forwardingFeeMsat(Math.max(metric.amount, edge.htlcMinimum), edge.feeBase, edge.feePpm);
      const length = lengthOf(graph, edge, metric, this.#feeOver(graph, metric, state, edge.id, other, outbound));
      const reached = metric.measure === 'bottleneck' ? Math.max(key, length) : key + length;
      if (reached >= before) continue;
      if (this.#hasArrivals(graph, other)) this.#arrive(graph, metric, other, reached, edge.id, state);
      else this.#reach(other, reached, edge.id, state);
    }
  }

  /**
   * Returns the fees that become certain as the search goes from a state over an edge to the node `other`, and sets
   * `#open`. `outbound` is the fee in the edge's own policy.
   */
  #feeOver(graph: SearchGraph, metric: Metric, state: number, edge: number, other: number, outbound: number): number {
    this.#open = 0;
    this.#budget.spend(1);
    if (graph.isBlinded(edge)) return outbound;
    const { amount, maxAmount, ceiling = maxAmount } = metric;
    const { inboundFees, nodeMask } = graph;
    const maskAtEnd = nodeMask[this.#isForward ? other : this.nodeOf(state)] as number;
    const inbound = (maskAtEnd & NODE_INBOUND_FEES) === 0 ? 0 : inboundFees.least(edge, amount, ceiling);
    // The path may go on into a blinded path, where no surcharge is paid.
    const added = (maskAtEnd & NODE_INTRODUCES) === 0 ? Math.max(inbound, 0) : 0;
    const discount = Math.min(inbound, 0);
    if (this.#isForward) {
      this.#open = discount;
      return added + openFee(this.openOf(state), outbound);
    }
    if (this.#hasArrivals(graph, other)) this.#open = Math.min(outbound, inboundFees.mostDiscount(other, ceiling));
    return added + openFee(this.openOf(state), discount) + (outbound - this.#open);
  }

  #reach(node: number, key: number, edge: number, parent: number): void {
    this.distance[node] = key;
    this.#via[node] = edge;
    this.#parent[node] = parent;
    this.#heap.push(key, node);
  }

  #arrive(graph: SearchGraph, metric: Metric, node: number, key: number, edge: number, parent: number): void {
    const open = this.#open;
    const arrival = this.#arrivals.add(node, key, open, edge, parent);
    this.#countComparisons();
    if (arrival === -1) return;
    const leastOpen = this.#isForward ? -graph.inboundFees.mostDiscount(node, metric.ceiling ?? metric.maxAmount) : 0;
    const farthest = key + this.#feeWeight * (open - leastOpen);
    if (this.#isForward || open > 0) this.#heap.push(key, this.distance.length + arrival);
    if (farthest >= (this.distance[node] as number)) return;
    if (this.#isForward) this.distance[node] = farthest;
    else this.#reach(node, farthest, edge, parent);
  }

  #countComparisons(): void {
    this.#budget.spend(1 + (this.#arrivals.comparisons >> 1));
    this.#arrivals.comparisons = 0;
  }

  #hasArrivals({ nodeMask }: SearchGraph, node: number): boolean {
    return ((nodeMask[node] as number) & this.#discounts) !== 0 && node !== this.#goal;
  }
}

function lengthOf(graph: SearchGraph, edge: ExtraEdge, metric: Metric, fee: number): number {
  const { measure, amount, prices, surcharge } = metric;
  const { id, from, isLocal, htlcMinimum, htlcMaximum, capacity, cltvExpiryDelta, estimate } = edge;
  if (measure === 'bottleneck') return -Math.min(htlcMaximum, capacity - graph.loadOf(id));
  if (measure === 'hops') return 1;
  if (measure === 'blocks') return cltvExpiryDelta;
  if (measure === 'fee') return fee;
  const extra =
    surcharge === undefined ? 0 : fee * surcharge.ofFee + cltvExpiryDelta * surcharge.ofBlock + surcharge.ofHop;
  // Our own channel has no delta, and its balance is known.
  if (isLocal) return fee + extra;
  const sent = Math.max(amount, htlcMinimum);
  const { lower, upper, works } = estimate;
  const risk = prices.ofRisk(lower, upper, sent, works * graph.nodeProbability(from));
  return fee + extra + prices.ofLock(sent, cltvExpiryDelta) + risk;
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
