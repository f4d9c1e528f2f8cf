import { hasInboundFee, type InboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import { inboundFeeMsat, leastInboundFeeMsat, MAX_AMOUNT_MSAT } from '../msat.ts';
import type { SearchBudget } from '../search/search-budget.ts';
import type { Need } from '../search/search-limits.ts';
import type { AdjacencyIndex } from './adjacency-index.ts';
import type { AdjacencyLists } from './adjacency-lists.ts';
import { POLICY_KNOWN, type GraphArrays } from './graph-arrays.ts';

/** In `SearchGraph.nodeMask`: the node has an inbound fee on some channel. */
export const NODE_INBOUND_FEES = 8;
/** In `SearchGraph.nodeMask`: one of the node's inbound fees may be a discount. */
export const NODE_DISCOUNTS = 16;

/**
 * The inbound fees that apply in one search. The inbound fee of an edge is charged by the node where the edge ends, and
 * is announced with the policy of the opposite edge.
 *
 * A node may forward over any of its channels to the next node (BOLT 4, "Non-strict Forwarding"), and lnd picks one at
 * random. So an edge is priced with the highest inbound fee among the parallel channels that could carry the HTLC.
 */
export class InboundFees {
  readonly #adjacency: AdjacencyIndex;
  readonly #arrays: GraphArrays;
  readonly #graphEdges: number;
  readonly #budget: SearchBudget;
  /** We and the payee charge no inbound fee. */
  readonly #source: number;
  readonly #payee: number;
  /** By edge: a fee that the request brings. It hides the graph's. */
  readonly #ofRequest = new Map<number, InboundFee>();
  /** Only edges from this one on can be in `#ofRequest`, which spares most searches the lookup. */
  #firstOfRequest: number;
  /** By extra edge: the graph's edge for the same channel. */
  readonly #twins = new Map<number, number>();
  /** By node: the lowest base and rate, if the request brings a lower one than the graph has. */
  readonly #lowest = new Map<number, InboundFee>();

  constructor(adjacency: AdjacencyIndex, source: number, payee: number, budget: SearchBudget) {
    this.#budget = budget;
    this.#adjacency = adjacency;
    this.#arrays = adjacency.graph.arrays();
    this.#graphEdges = 2 * adjacency.graph.channelSlots;
    this.#firstOfRequest = this.#graphEdges;
    this.#source = source;
    this.#payee = payee;
    for (const node of adjacency.chargingNodes) this.#mark(node);
  }

  /** Sets the fee of an edge that leads into the node `to`. */
  set(edge: number, to: number, fee: InboundFee): void {
    this.#ofRequest.set(edge, fee);
    this.#firstOfRequest = Math.min(this.#firstOfRequest, edge);
    if (!hasInboundFee(fee)) return;
    const [base, rate] = [this.#lowestBase(to), this.#lowestRate(to)];
    if (fee.baseMsat < base || fee.proportionalMillionths < rate) {
      const baseMsat = Math.min(base, fee.baseMsat);
      this.#lowest.set(to, { baseMsat, proportionalMillionths: Math.min(rate, fee.proportionalMillionths) });
    }
    this.#mark(to);
  }

  /** These lists have all edges of the graph on which the node at their end may give a discount. */
  get discounted(): AdjacencyLists {
    return this.#firstOfRequest < this.#graphEdges ? this.#adjacency.into : this.#adjacency.discounted;
  }

  /** Gives an extra edge the fee and the parallel channels of the graph's edge for the same channel. */
  link(extra: number, twin: number): void {
    this.#twins.set(extra, twin);
  }

  /** Returns what the edge must carry for the node at its end, which is marked `NODE_INBOUND_FEES`. */
  carried(edge: number, { amount, charged, delivered }: Need): number {
    if (charged === 0) return amount;
    // The discount on an inexact amount would be inexact too. No edge carries this much.
    if (charged > MAX_AMOUNT_MSAT) return charged;
    const own = this.#twinOf(edge);
    const withFeeOf = (each: number): number =>
      Math.max(amount, charged + inboundFeeMsat(charged, this.#baseOf(each), this.#rateOf(each)));
    const planned = withFeeOf(own);
    let highest = planned;
    for (let other = this.#next(own); other !== own; other = this.#next(other))
      if (this.#mayCarry(other, delivered, planned)) highest = Math.max(highest, withFeeOf(other));
    return highest;
  }

  /** Returns a lower bound on the edge's fee for HTLCs between `amount` and `ceiling`. */
  least(edge: number, amount: number, ceiling: number): number {
    if (edge < this.#graphEdges && this.#firstOfRequest >= this.#graphEdges && this.#adjacency.mayCharge[edge] === 0)
      return 0;
    const own = this.#twinOf(edge);
    let least = leastInboundFeeMsat(amount, ceiling, this.#baseOf(own), this.#rateOf(own));
    for (let other = this.#next(own); other !== own; other = this.#next(other))
      if (this.#mayCarry(other, amount, amount))
        least = Math.max(least, leastInboundFeeMsat(amount, ceiling, this.#baseOf(other), this.#rateOf(other)));
    return least;
  }

  /** Returns an upper bound on the discount that a node gives on any channel, for HTLCs of at most `ceiling`. */
  mostDiscount(node: number, ceiling: number): number {
    return -leastInboundFeeMsat(0, ceiling, this.#lowestBase(node), this.#lowestRate(node));
  }

  #mayCarry(edge: number, delivered: number, carried: number): boolean {
    this.#budget.spend(1);
    const { policyFlags, channelUsable, htlcMinimum, htlcMaximum } = this.#arrays;
    if (policyFlags[edge] !== POLICY_KNOWN || channelUsable[edge >> 1] === 0) return false;
    // The maximum is compared without fees, so that an edge never gets cheaper because later hops cost more.
    return (htlcMinimum[edge] as number) <= carried && delivered <= (htlcMaximum[edge] as number);
  }

  #twinOf(edge: number): number {
    return edge < this.#graphEdges ? edge : (this.#twins.get(edge) ?? edge);
  }

  #next(edge: number): number {
    return edge < this.#graphEdges ? (this.#adjacency.nextParallel[edge] as number) : edge;
  }

  #baseOf(edge: number): number {
    const base = edge < this.#firstOfRequest ? undefined : this.#ofRequest.get(edge)?.baseMsat;
    return base ?? (edge < this.#graphEdges ? (this.#arrays.inboundBase[edge ^ 1] as number) : 0);
  }

  #rateOf(edge: number): number {
    const rate = edge < this.#firstOfRequest ? undefined : this.#ofRequest.get(edge)?.proportionalMillionths;
    return rate ?? (edge < this.#graphEdges ? (this.#arrays.inboundPpm[edge ^ 1] as number) : 0);
  }

  #lowestBase(node: number): number {
    const base = this.#lowest.size === 0 ? undefined : this.#lowest.get(node)?.baseMsat;
    return base ?? this.#adjacency.lowestInboundBase[node] ?? 0;
  }

  #lowestRate(node: number): number {
    const rate = this.#lowest.size === 0 ? undefined : this.#lowest.get(node)?.proportionalMillionths;
    return rate ?? this.#adjacency.lowestInboundPpm[node] ?? 0;
  }

  #mark(node: number): void {
    if (node === this.#source || node === this.#payee) return;
    const isDiscount = this.#lowestBase(node) < 0 || this.#lowestRate(node) < 0;
    this.#adjacency.workspace.markNode(node, NODE_INBOUND_FEES | (isDiscount ? NODE_DISCOUNTS : 0));
  }
}
