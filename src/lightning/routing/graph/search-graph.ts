import { NO_INBOUND_FEE, type InboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { HIDDEN_PAYEE, pathOfEdge } from '../blinded/blinded-tail.ts';
import { penalized, type Estimate, type MissionControl } from '../liquidity/mission-control.ts';
import { clampMsat, MAX_AMOUNT_MSAT } from '../msat.ts';
import type { LocalChannel, RouteRequest } from '../route-request.ts';
import { STEPS, type SearchBudget } from '../search/search-budget.ts';
import type { SearchWorkspace } from '../search/search-workspace.ts';
import type { AdjacencyIndex } from './adjacency-index.ts';
import { EDGE, EDGE_FIELDS } from './adjacency-lists.ts';
import type { ChannelGraph } from './channel-graph.ts';
import { directionKeyOf, directionOf, opposite, type ChannelDirection } from './channel.ts';
import { ExtraEdges, type ExtraEdge } from './extra-edges.ts';
import { MAYBE_SPLICED, type GraphArrays } from './graph-arrays.ts';
import { InboundFees } from './inbound-fees.ts';
import { ExcludedChannels, mostExtraNodes, requestEdges, type RequestEdge } from './request-edges.ts';

/** `SearchGraph.edgeMask` has one of these marks for an edge. */
export const EDGE_EXCLUDED = 1;
export const EDGE_REPLACED = 2;
export const EDGE_LOADED = 4;
/** `SearchGraph.nodeMask` has these bits for a node. */
export const NODE_EXCLUDED = 1;
export const NODE_HAS_EXTRA = 2;
export const NODE_FAILED = 4;
/** A blinded path begins at the node. inbound-fees.ts has the bits 8 and 16. */
export const NODE_INTRODUCES = 32;

/**
 * A search runs on this graph: the channel graph, overlaid with what holds for one payment alone. Nodes and edges that
 * the channel graph does not know get indices beyond its own.
 *
 * The search graphs of one `AdjacencyIndex` share its workspace, and each marks it until `leave`. So there may be only
 * one at a time.
 */
export class SearchGraph {
  readonly graph: ChannelGraph;
  readonly adjacency: AdjacencyIndex;
  readonly workspace: SearchWorkspace;
  readonly arrays: GraphArrays;
  /** The channel graph's nodes have indices below this one. */
  readonly graphNodes: number;
  /** The channel graph's edges have ids below this one. */
  readonly graphEdges: number;
  readonly source: number;
  readonly payee: number;
  readonly edgeMask: Uint8Array;
  readonly nodeMask: Uint8Array;
  readonly inboundFees: InboundFees;
  readonly budget: SearchBudget;

  readonly #extraNodes = new Map<NodeId, number>();
  readonly #extraNodeIds: NodeId[] = [];
  readonly #extras: ExtraEdges;
  readonly #liquidity: MissionControl;
  readonly #excluded: ExcludedChannels;
  /** By `directionKeyOf` the direction to which they apply: the inbound fees in the request's own policies. */
  readonly #newInboundFees = new Map<bigint, InboundFee>();
  /** By edge: the amount that parts in flight hold in it. */
  readonly #reserved = new Map<number, number>();
  /** By edge: the amount that other parts of the same payment already send over it. */
  readonly #loads = new Map<number, number>();
  /** `without` has closed these extra edges for now. */
  readonly #closedExtras = new Set<number>();

  constructor(
    adjacency: AdjacencyIndex,
    self: NodeId,
    localChannels: readonly LocalChannel[],
    request: RouteRequest,
    budget: SearchBudget,
  ) {
    adjacency.refresh();
    this.budget = budget;
    this.adjacency = adjacency;
    this.graph = adjacency.graph;
    this.arrays = adjacency.graph.arrays();
    this.graphNodes = adjacency.graph.nodeSlots;
    this.graphEdges = 2 * adjacency.graph.channelSlots;
    this.#extras = new ExtraEdges(this.graphEdges);
    this.#liquidity = adjacency.liquidity;
    this.workspace = adjacency.workspace;
    this.workspace.begin(this.graphNodes + mostExtraNodes(localChannels.length, request), this.graphEdges);
    this.edgeMask = this.workspace.edgeMask;
    this.nodeMask = this.workspace.nodeMask;
    this.#excluded = new ExcludedChannels(request);

    // A circular payment begins at a node of its own, so that its path may end where it begins.
    this.source = request.payee === self ? this.#addNode('') : this.#resolve(self);
    this.payee = this.#resolve(request.blindedPaths === undefined ? request.payee : HIDDEN_PAYEE);
    this.inboundFees = new InboundFees(adjacency, this.source, this.payee, budget);
    for (const override of request.policyOverrides ?? [])
      this.#setInboundFee(opposite(override), override.policy.inboundFee ?? NO_INBOUND_FEE);
    for (const { introduction } of request.blindedPaths ?? [])
      this.workspace.markNode(this.#resolve(introduction), NODE_INTRODUCES);
    for (const nodeId of request.exclude?.nodes ?? []) this.workspace.markNode(this.#resolve(nodeId), NODE_EXCLUDED);
    for (const node of adjacency.failedNodes.keys()) this.workspace.markNode(node, NODE_FAILED);
    for (const edge of this.#excluded.directions()) this.#markExcluded(edge);
    for (const channel of localChannels) this.#addLocal(self, channel);
    for (const plan of requestEdges(this.graph, self, request, this.#excluded)) {
      if (plan.replaces !== undefined) this.workspace.markEdge(plan.replaces, EDGE_REPLACED);
      // Our own channels were added above, with what they can really send.
      if (plan.from !== self) this.#addEdge(plan);
    }
    for (const { amountMsat, ...edge } of request.reserved ?? []) this.#reserve(edge, clampMsat(amountMsat));
    this.clearLoads();
    budget.fitOwnChannels(localChannels.length);
    budget.spend(STEPS.overlay * (this.#extras.nextId - this.graphEdges + (request.exclude?.directions?.length ?? 0)));
  }

  /** Clears the marks in the workspace, for the next search graph. */
  leave(): void {
    this.#reserved.clear();
    this.clearLoads();
    this.workspace.clear();
  }

  /** Closes these edges and nodes while `work` runs. */
  without<Result>(edges: Iterable<number>, nodes: Iterable<number>, work: () => Result): Result {
    const opened: (() => void)[] = [];
    for (const edge of edges) {
      if (this.isExcluded(edge)) continue;
      if (edge >= this.graphEdges) {
        this.#closedExtras.add(edge);
        opened.push(() => this.#closedExtras.delete(edge));
      } else {
        const mark = this.edgeMask[edge] as number;
        this.edgeMask[edge] = EDGE_EXCLUDED;
        opened.push(() => (this.edgeMask[edge] = mark));
      }
    }
    for (const node of nodes) {
      const marks = this.nodeMask[node] as number;
      this.nodeMask[node] = marks | NODE_EXCLUDED;
      opened.push(() => (this.nodeMask[node] = marks));
    }
    try {
      return work();
    } finally {
      for (const open of opened.reverse()) open();
    }
  }

  /** Returns the amount that other parts of the same payment already send over the edge. */
  loadOf(edge: number): number {
    return this.#loads.size === 0 ? 0 : (this.#loads.get(edge) ?? 0);
  }

  addLoad(edge: number, change: number): void {
    const load = this.loadOf(edge) + change;
    if (load === 0) this.#loads.delete(edge);
    else this.#loads.set(edge, load);
    if (edge < this.graphEdges) this.edgeMask[edge] = load === 0 ? 0 : EDGE_LOADED;
  }

  /** Forgets all loads but those of parts in flight. */
  clearLoads(): void {
    for (const edge of this.#loads.keys()) if (edge < this.graphEdges) this.edgeMask[edge] = 0;
    this.#loads.clear();
    for (const [edge, amount] of this.#reserved) this.addLoad(edge, amount);
  }

  isExcluded(edge: number): boolean {
    if (edge >= this.graphEdges) return this.extra(edge).excluded || this.#closedExtras.has(edge);
    return this.edgeMask[edge] === EDGE_EXCLUDED;
  }

  /** All node indices are below this number. */
  get nodeSlots(): number {
    return this.graphNodes + this.#extraNodeIds.length;
  }

  /** Returns the extra edges and the graph's usable edges that lead into the node. Our own channels are extra edges. */
  into(node: number): number[] {
    const into = this.extraInto(node).map(({ id }) => id);
    const { edges, begin, count } = this.adjacency.into;
    for (let place = 0; node < this.graphNodes && place < (count[node] as number); place++) {
      const edge = edges[((begin[node] as number) + place) * EDGE_FIELDS + EDGE] as number;
      if (this.fromOf(edge) !== this.source) into.push(edge);
    }
    this.budget.spend(into.length);
    return into;
  }

  /** Returns the extra edges that lead into the node. */
  extraInto(node: number): readonly ExtraEdge[] {
    return this.#extras.into(node);
  }

  extraOutOf(node: number): readonly ExtraEdge[] {
    return this.#extras.outOf(node);
  }

  extra(edge: number): ExtraEdge {
    return this.#extras.get(edge);
  }

  /** Returns how likely the node is to forward at all: 1 unless it failed before. */
  nodeProbability(node: number): number {
    const failed = ((this.nodeMask[node] as number) & NODE_FAILED) !== 0;
    return failed ? this.#liquidity.nodeProbability(this.adjacency.failedNodes.get(node) ?? '') : 1;
  }

  /** BOLT 7: no payment is routed through a node with unknown even features. */
  mayForward(node: number): boolean {
    if (node < this.graphNodes && this.arrays.nodeUsable[node] === 0) return false;
    return ((this.nodeMask[node] as number) & NODE_EXCLUDED) === 0;
  }

  /** Returns the bounds between which the balance of a graph edge is believed to lie. */
  estimateOf(edge: number): Estimate {
    const estimate = this.#liquidity.estimate(this.adjacency.boundsOf(edge), this.arrays.capacity[edge >> 1] as number);
    return penalized(estimate, this.arrays.channelUsable[edge >> 1] === MAYBE_SPLICED);
  }

  nodeId(node: number): NodeId {
    return node < this.graphNodes ? this.graph.nodeId(node) : (this.#extraNodeIds[node - this.graphNodes] ?? '');
  }

  fromOf(edge: number): number {
    return edge < this.graphEdges ? (this.arrays.ends[edge] as number) : this.extra(edge).from;
  }

  toOf(edge: number): number {
    return edge < this.graphEdges ? (this.arrays.ends[edge ^ 1] as number) : this.extra(edge).to;
  }

  htlcMaximumOf(edge: number): number {
    return edge < this.graphEdges ? (this.arrays.htlcMaximum[edge] as number) : this.extra(edge).htlcMaximum;
  }

  /**
   * Returns whether the edge stands for a blinded path. Its introduction node deducts the fee that the payee has written
   * into the path and passes on the rest, so a payer can neither take a discount there nor pay a surcharge.
   */
  isBlinded(edge: number): boolean {
    return edge >= this.graphEdges && pathOfEdge(this.extra(edge).shortChannelId) !== undefined;
  }

  shortChannelId(edge: number): bigint {
    return edge < this.graphEdges ? (this.arrays.shortChannelId[edge >> 1] ?? 0n) : this.extra(edge).shortChannelId;
  }

  #resolve(nodeId: NodeId): number {
    return this.graph.nodeIndex(nodeId) ?? this.#extraNodes.get(nodeId) ?? this.#addNode(nodeId);
  }

  #addNode(nodeId: NodeId): number {
    const node = this.nodeSlots;
    this.#extraNodes.set(nodeId, node);
    this.#extraNodeIds.push(nodeId);
    return node;
  }

  #markExcluded({ shortChannelId, direction }: ChannelDirection): void {
    const c = this.graph.channelIndex(shortChannelId);
    if (c !== undefined) this.workspace.markEdge(2 * c + direction, EDGE_EXCLUDED);
  }

  #setInboundFee(edge: ChannelDirection, fee: InboundFee): void {
    this.#newInboundFees.set(directionKeyOf(edge), fee);
    const c = this.graph.channelIndex(edge.shortChannelId);
    if (c !== undefined) this.inboundFees.set(2 * c + edge.direction, this.toOf(2 * c + edge.direction), fee);
  }

  #addLocal(
    self: NodeId,
    { shortChannelId, peer, htlcMinimumMsat, htlcMaximumMsat, spendableMsat, online, inboundFee }: LocalChannel,
  ): void {
    const edge = { shortChannelId, direction: directionOf(self, peer) };
    this.#push(
      {
        id: this.#extras.nextId,
        from: this.source,
        to: this.#resolve(peer),
        shortChannelId,
        direction: edge.direction,
        isLocal: true,
        htlcMinimum: clampMsat(htlcMinimumMsat),
        htlcMaximum: clampMsat(htlcMaximumMsat),
        capacity: clampMsat(spendableMsat),
        isCapped: false,
        feeBase: 0,
        feePpm: 0,
        cltvExpiryDelta: 0,
        disabled: !online,
        excluded: this.#excluded.has(edge),
        estimate: CERTAIN,
      },
      inboundFee,
    );
  }

  #addEdge({ shortChannelId, direction, from, to, policy, capacity, estimate }: RequestEdge): void {
    const edge = { shortChannelId, direction };
    const { maybeSpliced } = this.graph.channel(shortChannelId) ?? {};
    const cap = this.#excluded.capOf(edge);
    this.#push({
      id: this.#extras.nextId,
      from: this.#resolve(from),
      to: this.#resolve(to),
      shortChannelId,
      direction,
      isLocal: false,
      htlcMinimum: clampMsat(policy.htlcMinimumMsat),
      htlcMaximum: clampMsat(policy.htlcMaximumMsat),
      capacity: Math.min(capacity, cap),
      isCapped: cap < capacity,
      feeBase: policy.feeBaseMsat,
      feePpm: policy.feeProportionalMillionths,
      cltvExpiryDelta: policy.cltvExpiryDelta,
      disabled: policy.disabled,
      excluded: this.#excluded.has(edge),
      estimate: estimate ?? penalized(this.#liquidity.estimate(this.#liquidity.boundsOf(edge), capacity), maybeSpliced),
    });
    const c = this.graph.channelIndex(shortChannelId);
    const [id, twin] = [this.#extras.nextId - 1, 2 * (c ?? 0) + direction];
    // The id in a route hint may be an alias that equals the id of an unrelated channel.
    if (c !== undefined && this.toOf(twin) === this.toOf(id)) this.inboundFees.link(id, twin);
  }

  #reserve(edge: ChannelDirection, amount: number): void {
    const c = this.graph.channelIndex(edge.shortChannelId);
    const ids = this.#extras.idsOf(edge);
    if (c !== undefined && this.edgeMask[2 * c + edge.direction] === 0) ids.push(2 * c + edge.direction);
    for (const id of ids) this.#reserved.set(id, (this.#reserved.get(id) ?? 0) + amount);
  }

  #push(edge: ExtraEdge, inboundFee?: InboundFee): void {
    this.#extras.add(edge);
    const newer = this.#newInboundFees.size === 0 ? undefined : this.#newInboundFees.get(directionKeyOf(edge));
    const fee = newer ?? inboundFee;
    if (fee !== undefined) this.inboundFees.set(edge.id, edge.to, fee);
    this.workspace.markNode(edge.to, NODE_HAS_EXTRA);
    this.workspace.markNode(edge.from, NODE_HAS_EXTRA);
  }
}

/** The balance of our own channels is known. */
const CERTAIN: Estimate = { lower: MAX_AMOUNT_MSAT, upper: Infinity, works: 1 };
