import type { NodeId } from '../../../../protocols/units.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import {
  noBounds,
  type MissionControl,
  type LiquidityBounds,
  type LiquidityListener,
} from '../liquidity/mission-control.ts';
import { SearchWorkspace } from '../search/search-workspace.ts';
import { AdjacencyLists, CAPACITY, CLTV, EDGE, FEE_BASE, FEE_PPM, LEAST, MOST, OTHER } from './adjacency-lists.ts';
import type { ChannelGraph } from './channel-graph.ts';
import type { ChannelDirection } from './channel.ts';
import { MAYBE_SPLICED, POLICY_KNOWN, type GraphListener } from './graph-arrays.ts';
import { grown } from './typed-arrays.ts';

/**
 * Pricing an edge visits its whole ring of parallel edges, so a pair of nodes with more channels than this gets several
 * rings. If their highest inbound fees differ, a payment through that pair may need another attempt.
 */
const MAX_RING = 16;

/**
 * A search needs the usable edges of a node side by side in memory. This index copies them from the graph, and keeps
 * with each edge what the liquidity estimates know of it. The index follows the graph lazily, node by node: call
 * `refresh` before a search.
 */
export class AdjacencyIndex implements GraphListener, LiquidityListener {
  readonly graph: ChannelGraph;
  readonly liquidity: MissionControl;
  readonly workspace = new SearchWorkspace();
  readonly outOf = new AdjacencyLists();
  readonly into = new AdjacencyLists();
  /** Those edges of `into` on which the node may give an inbound discount. */
  readonly discounted = new AdjacencyLists();
  /** By edge of the graph: 0 if nothing is known of its liquidity, else one more than the index in `#known`. */
  knownAt = new Int32Array(0);
  /** The keys are the indices of nodes that failed. */
  readonly failedNodes = new Map<number, NodeId>();
  /** The nodes that have an inbound fee on some channel. */
  readonly chargingNodes = new Set<number>();
  /** By node: the lowest base and the lowest rate among its inbound fees, neither above zero. */
  lowestInboundBase = new Int32Array(0);
  lowestInboundPpm = new Int32Array(0);
  /** By edge: the next one in its ring of edges from the same node to the same node. */
  nextParallel = new Int32Array(0);
  /** By edge: 0 if it has no inbound fee, and no parallel edge has a surcharge. */
  mayCharge = new Int32Array(0);
  readonly #known: (LiquidityBounds | undefined)[] = [];
  readonly #freeKnown: number[] = [];
  readonly #changedNodes = new Set<number>();

  constructor(graph: ChannelGraph, liquidity: MissionControl) {
    this.graph = graph;
    this.liquidity = liquidity;
    for (let node = 0; node < graph.nodeSlots; node++) this.#changedNodes.add(node);
    graph.listen(this);
    liquidity.listen(this);
  }

  /** Takes over all changes of the graph since the last call. */
  refresh(): void {
    this.#resize();
    for (const node of this.#changedNodes) this.#rebuildNode(node);
    this.#changedNodes.clear();
  }

  /** Does the work of `refresh` node by node. The graph may change between the steps, and searches may run. */
  *refreshing(): Steps {
    for (const node of Array.from(this.#changedNodes)) {
      if (!this.#changedNodes.delete(node)) continue;
      this.#resize();
      this.#rebuildNode(node);
      yield;
    }
  }

  #resize(): void {
    const { nodeSlots, channelSlots } = this.graph;
    this.outOf.resize(nodeSlots);
    this.into.resize(nodeSlots);
    this.discounted.resize(nodeSlots);
    if (this.lowestInboundBase.length < nodeSlots) {
      this.lowestInboundBase = grown(this.lowestInboundBase, 2 * nodeSlots);
      this.lowestInboundPpm = grown(this.lowestInboundPpm, 2 * nodeSlots);
    }
    if (this.knownAt.length < 2 * channelSlots) {
      this.knownAt = grown(this.knownAt, Math.max(2 * channelSlots, 2 * this.knownAt.length));
      this.nextParallel = grown(this.nextParallel, this.knownAt.length);
      this.mayCharge = grown(this.mayCharge, this.knownAt.length);
    }
  }

  /** Returns undefined for most edges: nothing is known of their liquidity. */
  boundsOf(edge: number): LiquidityBounds | undefined {
    const place = this.knownAt[edge] as number;
    return place === 0 ? undefined : this.#known[place - 1];
  }

  edgeChanged(edge: number, isOutboundOnly: boolean): void {
    const { ends } = this.graph.arrays();
    const [from, to] = [ends[edge] as number, ends[edge ^ 1] as number];
    if (!isOutboundOnly || !this.#patch(this.outOf, from, edge)) this.#changedNodes.add(from);
    if (!isOutboundOnly || !this.#patch(this.into, to, edge)) this.#changedNodes.add(to);
    else this.#patch(this.discounted, to, edge);
  }

  /**
   * Updates an edge where it is, or returns false if that would break the list's order or membership. Most gossip changes
   * only a fee of a hub, and the next search would otherwise have to sort the edges of nearly all hubs again.
   */
  #patch(lists: AdjacencyLists, node: number, edge: number): boolean {
    if (this.#changedNodes.has(node)) return false;
    const at = lists.find(node, edge);
    if (at === -1) return !this.#isUsable(edge);
    if (!this.#isUsable(edge) || lists.edges[at + MOST] !== this.#mostOf(edge)) return false;
    this.#write(lists, at, edge);
    return true;
  }

  directionLearned(edge: ChannelDirection, bounds: LiquidityBounds | undefined): void {
    const c = this.graph.channelIndex(edge.shortChannelId);
    if (c !== undefined && 2 * c < this.knownAt.length) this.#setBounds(2 * c + edge.direction, bounds);
  }

  nodeLearned(nodeId: NodeId, failure: object | undefined): void {
    const node = this.graph.nodeIndex(nodeId);
    if (node === undefined) return;
    if (failure === undefined) this.failedNodes.delete(node);
    else this.failedNodes.set(node, nodeId);
  }

  #setBounds(edge: number, learned: LiquidityBounds | undefined): void {
    // Searches take a short cut for edges without bounds, which would miss the penalty of a spent channel.
    const isSpent = this.graph.arrays().channelUsable[edge >> 1] === MAYBE_SPLICED;
    const bounds = learned ?? (isSpent ? noBounds() : undefined);
    const place = this.knownAt[edge] as number;
    if (bounds === undefined) {
      if (place === 0) return;
      this.#known[place - 1] = undefined;
      this.#freeKnown.push(place);
      this.knownAt[edge] = 0;
    } else if (place !== 0) this.#known[place - 1] = bounds;
    else {
      const free = this.#freeKnown.pop() ?? this.#known.length + 1;
      this.#known[free - 1] = bounds;
      this.knownAt[edge] = free;
    }
  }

  /** Reads the edges of a node from the graph and sorts them. */
  #rebuildNode(node: number): void {
    const { graph, liquidity } = this;
    const { firstInto, nextInto, shortChannelId, inboundBase, inboundPpm } = graph.arrays();
    const into: number[] = [];
    for (let edge = firstInto[node] as number; edge !== -1; edge = nextInto[edge] as number) {
      into.push(edge);
      // The graph reuses the index of a removed channel, so the bounds here may be another channel's.
      const out = edge ^ 1;
      this.#setBounds(
        out,
        liquidity.boundsOf({ shortChannelId: shortChannelId[out >> 1] as bigint, direction: (out & 1) as 0 | 1 }),
      );
    }
    this.#indexInboundFees(node, into);
    this.#fill(this.into, node, into, 1);
    const hasDiscount = (edge: number): boolean =>
      (inboundBase[edge ^ 1] as number) < 0 || (inboundPpm[edge ^ 1] as number) < 0;
    this.#fill(this.discounted, node, into.filter(hasDiscount), 1);
    this.#fill(
      this.outOf,
      node,
      into.map((edge) => edge ^ 1),
      0,
    );
    const nodeId = into.length === 0 ? undefined : graph.nodeId(node);
    if (nodeId !== undefined && liquidity.hasNodeFailed(nodeId)) this.failedNodes.set(node, nodeId);
    else this.failedNodes.delete(node);
  }

  #indexInboundFees(node: number, into: readonly number[]): void {
    const { ends, inboundBase, inboundPpm } = this.graph.arrays();
    const { nextParallel, mayCharge } = this;
    const surcharged = new Set<number>();
    const rings = new Map<number, { readonly first: number; size: number }>();
    let [baseMsat, proportionalMillionths, isCharging] = [0, 0, false];
    for (const edge of into) {
      const open = rings.get(ends[edge] as number);
      const ring = open !== undefined && open.size < MAX_RING ? open : { first: edge, size: 0 };
      rings.set(ends[edge] as number, ring);
      ring.size++;
      const { first } = ring;
      nextParallel[edge] = nextParallel[first] as number;
      nextParallel[first] = edge;
      const base = inboundBase[edge ^ 1] as number;
      const ppm = inboundPpm[edge ^ 1] as number;
      mayCharge[edge] = Number(base !== 0 || ppm !== 0);
      isCharging ||= base !== 0 || ppm !== 0;
      if (base > 0 || ppm > 0) surcharged.add(ends[edge] as number);
      baseMsat = Math.min(baseMsat, base);
      proportionalMillionths = Math.min(proportionalMillionths, ppm);
    }
    if (surcharged.size > 0) for (const edge of into) if (surcharged.has(ends[edge] as number)) mayCharge[edge] = 1;
    this.lowestInboundBase[node] = baseMsat;
    this.lowestInboundPpm[node] = proportionalMillionths;
    if (isCharging) this.chargingNodes.add(node);
    else this.chargingNodes.delete(node);
  }

  /** `side` is 0 for edges that begin at the node, and 1 for edges that end there. */
  #fill(lists: AdjacencyLists, node: number, all: readonly number[], side: 0 | 1): void {
    const { ends } = this.graph.arrays();
    const usable = all.filter((edge) => this.#isUsable(edge));
    if (usable.length > 1) usable.sort((a, b) => this.#mostOf(b) - this.#mostOf(a) || a - b);
    lists.clear(node, usable.length);
    for (const edge of usable) {
      const other = ends[side === 0 ? edge ^ 1 : edge] as number;
      const at = lists.append(node, other);
      lists.edges[at + OTHER] = other;
      this.#write(lists, at, edge);
    }
  }

  #write({ edges }: AdjacencyLists, at: number, edge: number): void {
    const { htlcMinimum, capacity, feeBase, feePpm, cltvExpiryDelta } = this.graph.arrays();
    edges[at + MOST] = this.#mostOf(edge);
    edges[at + LEAST] = htlcMinimum[edge] as number;
    edges[at + FEE_BASE] = feeBase[edge] as number;
    edges[at + FEE_PPM] = feePpm[edge] as number;
    edges[at + CLTV] = cltvExpiryDelta[edge] as number;
    edges[at + CAPACITY] = capacity[edge >> 1] as number;
    edges[at + EDGE] = edge;
  }

  #isUsable(edge: number): boolean {
    const { policyFlags, channelUsable } = this.graph.arrays();
    return policyFlags[edge] === POLICY_KNOWN && channelUsable[edge >> 1] !== 0;
  }

  #mostOf(edge: number): number {
    const { htlcMaximum, capacity } = this.graph.arrays();
    return Math.min(htlcMaximum[edge] as number, capacity[edge >> 1] as number);
  }
}
