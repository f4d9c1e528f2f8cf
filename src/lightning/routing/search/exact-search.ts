import { CAPACITY, CLTV, EDGE, EDGE_FIELDS, FEE_BASE, FEE_PPM, LEAST, MOST, OTHER } from '../graph/adjacency-lists.ts';
import { NODE_DISCOUNTS } from '../graph/inbound-fees.ts';
import { NODE_HAS_EXTRA, type SearchGraph } from '../graph/search-graph.ts';
import { forwardingFeeMsat } from '../msat.ts';
import type { Surcharge } from './dijkstra.ts';
import type { DistanceSearch } from './distance-search.ts';
import type { MinHeap } from './min-heap.ts';
import type { Dominance, ParetoLabels } from './pareto-labels.ts';
import { neededOver, stepOver } from './path.ts';
import { STEPS } from './search-budget.ts';
import type { BrokenLimits, Need, SearchLimits, SearchStart } from './search-limits.ts';

/** These searches show how far each node is from us at least, by the cost and by each of the limits. */
export interface LimitBounds {
  readonly cost: DistanceSearch;
  readonly fee: DistanceSearch;
  readonly blocks: DistanceSearch;
  readonly hops: DistanceSearch;
}

/** This is known before the exact search, which looks for a path that costs less than `knownCost`. */
export type LowerBounds = { readonly knownCost: number } &
  /** The distances are by cost. Unless `isLimited`, the limits on time lock and hops seem not to matter. */
  (
    | { readonly kind: 'cost'; readonly cost: DistanceSearch; readonly isLimited?: boolean }
    /** The limits matter, and every cheap path breaks them. The distances are by the cost with a surcharge. */
    | { readonly kind: 'surcharged'; readonly surcharged: DistanceSearch; readonly surcharge: Surcharge }
    /** The limits matter, and no path is known. */
    | { readonly kind: 'limits'; readonly limits: LimitBounds }
  );

/** The labels are valid until the next search begins. `best` is the one at our own node, or -1 if no path was found. */
export interface SearchOutcome {
  readonly labels: ParetoLabels;
  readonly best: number;
  /** True if the search stopped at its bound on labels, or because the budget is spent. */
  readonly exhausted: boolean;
  readonly broken: BrokenLimits;
  /** A cheaper path may exist, which a search would find that also tracks these nodes. */
  readonly toTrack: readonly number[];
}

/** A label has one bit for each tracked node. */
export const MAX_TRACKED = 31;

/**
 * The exact search runs backwards from the payee. It takes label by label, in the order of what a path through the
 * label costs at least. The first label taken at our own node is the cheapest path. The search looks only at paths that
 * may still be cheaper than a known one. At mainnet's size that leaves some dozens of labels. See `findPath`.
 *
 * A path never visits a node twice, although a loop could earn an inbound discount. The label that was refused such a
 * loop may have displaced one that does not pass the node, and that could have gone on. The outcome then names the node,
 * and the caller searches again with the node `tracked`: a label that passes it displaces none that does not. (This is
 * the decremental state-space relaxation of Righini and Salani.)
 */
export class ExactSearch {
  readonly #graph: SearchGraph;
  readonly #limits: SearchLimits;
  readonly #bounds: LowerBounds;
  readonly #labels: ParetoLabels;
  readonly #heap: MinHeap;
  readonly #broken = {
    htlc_minimum: new Set<number>(),
    fee_limit: new Set<number>(),
    cltv_limit: new Set<number>(),
    hop_limit: new Set<number>(),
  };
  readonly #tracked: readonly number[];
  /** By node: what a path costs at least that was refused for a loop at the node. */
  readonly #loops = new Map<number, number>();
  #delivered = 0;
  #best = -1;
  /**
   * A path that costs more is of no interest. Costs are integers, so this is 1 less than the cost of the known path.
   */
  #highestCost: number;

  /** `tracked` has at most `MAX_TRACKED` nodes. */
  constructor(graph: SearchGraph, limits: SearchLimits, bounds: LowerBounds, tracked: readonly number[]) {
    this.#tracked = tracked;
    this.#graph = graph;
    this.#limits = limits;
    this.#bounds = bounds;
    const { labels, heap } = graph.workspace;
    labels.begin(graph.nodeSlots);
    heap.clear();
    this.#labels = labels;
    this.#heap = heap;
    this.#highestCost = bounds.knownCost - 1;
  }

  run(start: SearchStart): SearchOutcome {
    const { node, risk, cltv, hops } = start;
    this.#delivered = start.delivered;
    const labels = this.#labels;
    this.#heap.push(0, labels.add(node, start, 0, risk, cltv, hops, -1, -1, this.#dominance));
    const { budget } = this.#graph;
    let exhausted = false;
    for (let label = this.#heap.pop(); label !== -1; label = this.#heap.pop()) {
      if (label === this.#best || budget.isSpent) break;
      budget.spend(STEPS.node);
      if (labels.dominated[label] === 1) continue;
      if (labels.count > this.#limits.maxLabels) {
        exhausted = true;
        break;
      }
      this.#expand(label);
    }
    const bestCost = this.#best === -1 ? Infinity : this.#costOf(this.#best);
    const toTrack = [...this.#loops].flatMap(([looped, cost]) => (cost < bestCost ? [looped] : []));
    return { labels, best: this.#best, exhausted: exhausted || budget.isSpent, broken: this.#broken, toTrack };
  }

  get #dominance(): Dominance {
    return this.#bounds.kind === 'cost' && this.#bounds.isLimited !== true ? 'exact' : 'limited';
  }

  /**
   * Returns what a path through the node costs at least, if the rest of the path, from the node to the payee, costs and
   * needs this much. Beyond that the node charges `open`, less its discount.
   */
  #lowerBound(node: number, cost: number, amount: number, open: number, cltv: number, hops: number): number {
    const bounds = this.#bounds;
    if (bounds.kind === 'cost') return cost + bounds.cost.lowerBound(node, open);
    if (bounds.kind === 'limits') return cost + bounds.limits.cost.lowerBound(node, open);
    // A path within the limits costs at least its cost with the surcharge, less the surcharge on all that the limits
    // still allow.
    const { ofFee, ofBlock, ofHop } = bounds.surcharge;
    const { maxAmount, maxCltvDelta, maxHops } = this.#limits;
    const spared = ofFee * (maxAmount - amount) + ofBlock * (maxCltvDelta - cltv) + ofHop * (maxHops - hops);
    // Surcharges are not integers but costs are. What rounding changes is far less than 1.
    return cost + Math.max(bounds.surcharged.lowerBound(node, open) - spared - 1, 0);
  }

  /** Extends the label's path by every edge that leads into its node. */
  #expand(label: number): void {
    const graph = this.#graph;
    const node = this.#labels.node[label] as number;
    const amount = this.#labels.amount[label] as number;
    const need: Need = { amount, charged: this.#labels.charged[label] as number, delivered: this.#delivered };
    if (((graph.nodeMask[node] as number) & NODE_HAS_EXTRA) !== 0) {
      for (const { id, from } of graph.extraInto(node)) this.#extend(label, need, id, from);
    }
    if (node >= graph.graphNodes) return;
    const {
      into: { edges, begin, count },
      knownAt,
    } = graph.adjacency;
    const { prices } = this.#limits;
    const cost = this.#costOf(label);
    const cltv = this.#labels.cltv[label] as number;
    const hops = (this.#labels.hops[label] as number) + 1;
    const first = (begin[node] as number) * EDGE_FIELDS;
    const end = first + (count[node] as number) * EDGE_FIELDS;
    for (let at = first; at < end; at += EDGE_FIELDS) {
      graph.budget.spend(2);
      // The edges that can carry most come first.
      if ((edges[at + MOST] as number) < amount) break;
      const from = edges[at + OTHER] as number;
      // Most edges cost too much already by what is read here, which is only a part of their price.
      const sent = Math.max(amount, edges[at + LEAST] as number);
      const outbound = forwardingFeeMsat(sent, edges[at + FEE_BASE] as number, edges[at + FEE_PPM] as number);
      const open = ((graph.nodeMask[from] as number) & NODE_DISCOUNTS) === 0 ? 0 : outbound;
      const fee = sent - amount + (outbound - open);
      const risk =
        knownAt[edges[at + EDGE] as number] === 0 ? prices.ofRisk(0, (edges[at + CAPACITY] as number) + 1, sent, 1) : 0;
      if (
        this.#lowerBound(from, cost + fee + risk, amount + fee, open, cltv + (edges[at + CLTV] as number), hops) >
        this.#highestCost
      )
        continue;
      // Our own channels are extra edges, with what they can really send, and no path leads through our own node.
      if (from !== graph.source) this.#extend(label, need, edges[at + EDGE] as number, from);
    }
  }

  /** Adds a label for the node `from`, which sends over `edge` to the label's node. */
  #extend(label: number, need: Need, edge: number, from: number): void {
    const { budget } = this.#graph;
    if (budget.isSpent) return;
    const labels = this.#labels;
    const { maxAmount, maxCltvDelta, maxHops, prices } = this.#limits;
    const step = stepOver(this.#graph, prices, edge, need);
    if (step === undefined || step.isHopeless) return;
    const { amount, charged } = step;
    const open = Math.max(0, charged - amount);
    const risk = (labels.risk[label] as number) + step.risk;
    const cltv = (labels.cltv[label] as number) + step.blocks;
    const hops = (labels.hops[label] as number) + 1;
    const lowerBound = this.#lowerBound(from, amount + risk - this.#limits.amount, amount, open, cltv, hops);
    if (lowerBound > this.#highestCost) return;
    const limits = this.#bounds.kind === 'limits' ? this.#bounds.limits : undefined;
    if (amount + (limits?.fee.lowerBound(from, open) ?? 0) > maxAmount) {
      return this.#breaks(step.sent > neededOver(this.#graph, edge, need) ? 'htlc_minimum' : 'fee_limit', edge);
    }
    if (this.#dominance === 'limited') {
      if (cltv + (limits?.blocks.lowerBound(from) ?? 0) > maxCltvDelta) return this.#breaks('cltv_limit', edge);
      if (hops + (limits?.hops.lowerBound(from) ?? 0) > maxHops) return this.#breaks('hop_limit', edge);
    }
    const bit = this.#tracked.indexOf(from);
    // At a node without discounts, the label of the earlier visit displaces that of a loop.
    budget.spend(hops >> 2);
    const earlier = charged === 0 ? -1 : labels.onPath(label, from);
    if (earlier !== -1) {
      // Everything else grows along a loop, so only a lower outbound fee can make the loop worthwhile.
      if (bit === -1 && charged < (labels.charged[earlier] as number))
        this.#loops.set(from, Math.min(lowerBound, this.#loops.get(from) ?? Infinity));
      return;
    }
    const passed = (labels.passed[label] as number) | (bit === -1 ? 0 : 1 << bit);
    const added = labels.add(from, step, passed, risk, cltv, hops, edge, label, this.#dominance);
    budget.spend(STEPS.pricing + (labels.comparisons >> 1));
    labels.comparisons = 0;
    if (added === -1) return;
    if (from === this.#graph.source && (this.#best === -1 || this.#costOf(added) < this.#costOf(this.#best))) {
      this.#best = added;
      this.#highestCost = Math.min(this.#highestCost, this.#costOf(added));
    }
    this.#heap.push(lowerBound, added);
  }

  #breaks(limit: keyof BrokenLimits, edge: number): void {
    this.#graph.budget.spend(STEPS.pricing);
    this.#broken[limit].add(edge);
  }

  #costOf(label: number): number {
    return (this.#labels.amount[label] as number) + (this.#labels.risk[label] as number) - this.#limits.amount;
  }
}
