import type { SearchGraph } from '../graph/search-graph.ts';
import type { DistanceRequest, ShortestWay } from '../search/distance-search.ts';
import { pricePath } from '../search/path.ts';
import type { SearchLimits } from '../search/search-limits.ts';
import { FlowAllocation, pricePathWithin, startOf, type Part, type Placement } from './flow-allocation.ts';
import { maximumFlow } from './maximum-flow.ts';

/** The amount is divided into this many units. More units come closer to the best plan, but take longer. */
const UNITS = 12;
/** No unit is smaller than this, in msat: ten sat. */
const LEAST_UNIT = 10_000;
/** The planner looks for this many paths beyond `maxParts`, since it may give up the first ones for better ones. */
const MORE_PATHS = 4;
/** A new path is expected to carry this share of the units. It must save its price on them. */
const SHARE_OF_PATH = 1 / 4;
/** If paths break the limit on time locks, the planner raises the cost per block at most this many times. */
const SLOW_PATHS = 4;
/**
 * The maximum flow leaves room in each channel by these factors, the largest first. The room is for fees, and because a
 * channel may not hold all that it announces.
 */
const GROWTHS = [2, 1.5, 1.25, 1.1, 1.01, 1.001, 1];
/** At most this many units of a flow are moved. */
const MOVES = 2 * UNITS;

/**
 * The planner chooses the parts of a payment together, as a flow of least cost from us to the payee.
 *
 * 1. The amount is divided into units, and each is placed where it adds least to the cost. Fees grow with the amount,
 *    and the price of risk grows ever faster with what an edge carries, so this can be done unit by unit over the known
 *    paths.
 * 2. One search, given these units, looks for a path on which the costliest unit would cost less. That path joins the
 *    known ones, and all units are placed again (column generation).
 * 3. At last the planner gives up the paths that save less than the price of a part.
 *
 * Units may find no path because others fill it. Then a maximum flow through the channels shows how all can pass, and
 * its costliest units are moved one by one.
 */
export class PartPlanner {
  readonly #graph: SearchGraph;
  readonly #limits: SearchLimits;
  readonly #maxParts: number;
  readonly #partPrice: number;
  readonly #unit: number;
  readonly #units: number;
  /** Each block costs this much more, once a path was too slow. */
  #blockPrice = 0;
  #ignoresDiscounts = false;

  constructor(graph: SearchGraph, limits: SearchLimits, maxParts: number) {
    this.#graph = graph;
    this.#limits = limits;
    this.#maxParts = maxParts;
    this.#partPrice = limits.prices.ofPart(limits.amount);
    this.#units = Math.max(2, Math.min(UNITS, Math.floor(limits.amount / LEAST_UNIT)));
    this.#unit = Math.floor(limits.amount / this.#units);
  }

  /**
   * Returns undefined if there is no path, or no plan with so few parts. The fee limit is not checked here. `known` are
   * paths that may serve.
   */
  plan(known: readonly (readonly number[])[]): Part[] | undefined {
    if (this.#unit === 0) return undefined;
    try {
      const allocation = this.#graph.budget.withShare(2 / 3, () => this.#bestAllocation(known));
      return this.#isWhole(allocation)
        ? this.#splitIntoHtlcs(this.#withFewerPaths(allocation).parts)
        : this.#planByMaximumFlow();
    } finally {
      this.#graph.clearLoads();
    }
  }

  /** Adds one path after the other, as long as that saves something. */
  #bestAllocation(known: readonly (readonly number[])[]): FlowAllocation {
    const paths = [...known];
    for (;;) {
      const allocation = this.#allocate(paths);
      if (paths.length >= known.length + this.#maxParts + MORE_PATHS) return allocation;
      const costliest = this.#isWhole(allocation) ? allocation.costliestPlacement() : undefined;
      if (costliest !== undefined) allocation.removeLast(costliest.path);
      const path = this.#findPath(
        costliest === undefined ? Infinity : costliest.unit.cost - this.#partPrice / (this.#units * SHARE_OF_PATH),
      );
      if (costliest !== undefined) allocation.add(costliest);
      if (path === undefined || paths.some((other) => other.join() === path.join())) return allocation;
      paths.push(path);
    }
  }

  /** Gives up paths, the one that carries least first, as long as that is cheaper or there are too many parts. */
  #withFewerPaths(allocation: FlowAllocation): FlowAllocation {
    const parts = allocation.parts.sort((a, b) => b.amount - a.amount);
    if (parts.length < 2) return allocation;
    const { htlcs } = allocation;
    const price = allocation.cost + htlcs * this.#partPrice;
    const fewer = this.#allocate(parts.slice(0, -1).map(({ edges }) => edges));
    const isBetter = htlcs > this.#maxParts || fewer.cost + fewer.htlcs * this.#partPrice <= price;
    return this.#isWhole(fewer) && isBetter ? this.#withFewerPaths(fewer) : allocation;
  }

  /** Places each unit where it adds least to the cost, as long as there is room. */
  #allocate(paths: readonly (readonly number[])[]): FlowAllocation {
    const allocation = new FlowAllocation(this.#graph, this.#limits, paths);
    for (let left = this.#units; left > 0; left--) {
      const placement = allocation.cheapestPlacement(
        left === this.#units ? this.#limits.amount - this.#unit * (this.#units - 1) : this.#unit,
      );
      if (placement === undefined) break;
      allocation.add(placement);
    }
    return allocation;
  }

  #isWhole(allocation: FlowAllocation): boolean {
    return allocation.amount === this.#limits.amount;
  }

  /** Finds the path on which one more unit costs least, given all others, if that is less than `atMost`. */
  #findPath(atMost: number): readonly number[] | undefined {
    if (atMost <= 0 || this.#graph.budget.isSpent) return undefined;
    const { payee } = this.#graph;
    const { prices, maxAmount, maxCltvDelta } = this.#limits;
    for (let left = SLOW_PATHS; left > 0; left--) {
      const shortest = this.#search({
        amount: this.#unit,
        maxAmount,
        ceiling: this.#unit,
        prices,
        target: payee,
        ...(this.#blockPrice > 0
          ? { measure: 'surcharged', surcharge: { ofFee: 0, ofBlock: this.#blockPrice, ofHop: 0 } }
          : { measure: 'cost', within: atMost }),
      });
      if (shortest === undefined) return undefined;
      const kept = pricePathWithin(this.#graph, this.#limits, shortest.edges, this.#unit);
      if (kept !== undefined) return kept.cost < atMost ? shortest.edges : undefined;
      // The path was too slow, so the next search multiplies the cost per block by four. At first all allowed
      // blocks together cost as much as this path.
      const slow = pricePath(
        this.#graph,
        { ...this.#limits, amount: this.#unit },
        shortest.edges,
        startOf(this.#graph, this.#limits, this.#unit),
      );
      this.#blockPrice = 4 * this.#blockPrice + (slow?.cost ?? 0) / maxCltvDelta + 1;
    }
    return undefined;
  }

  /**
   * A plan needs many searches, and crafted discounts can make one of them cost the whole budget. After a search that
   * takes too long, we look for paths as if there were no discounts. Their fees still have them.
   */
  #search(request: DistanceRequest): ShortestWay | undefined {
    const { budget, workspace } = this.#graph;
    const search = (): ShortestWay | undefined =>
      workspace.distances.cost.runFromBothEnds(this.#graph, { ...request, ignoresDiscounts: this.#ignoresDiscounts });
    if (this.#ignoresDiscounts) return search();
    const [shortest, isSpent] = budget.withShare(1 / 4, () => [search(), budget.isSpent] as const);
    this.#ignoresDiscounts = isSpent;
    return isSpent ? search() : shortest;
  }

  /**
   * Plans where units block each other, by a maximum flow through the channels. The flow leaves as much room in the
   * channels as possible.
   */
  #planByMaximumFlow(): Part[] | undefined {
    const { amount } = this.#limits;
    const flowWith = (growth: number) => {
      this.#graph.clearLoads();
      return maximumFlow(this.#graph, { wanted: amount, least: this.#unit, growth });
    };
    if (flowWith(1).amount < amount) return undefined;
    const flows: (readonly Part[])[] = [];
    for (const growth of GROWTHS) {
      const { amount: flowing, paths } = flowWith(growth);
      if (flowing < amount) continue;
      const parts = this.#improveFlow(paths);
      if (parts !== undefined) return parts;
      flows.push(paths);
    }
    for (const paths of flows) {
      const parts = this.#keepFlow(paths);
      if (parts !== undefined) return parts;
    }
    return undefined;
  }

  /**
   * Divides a flow into units and moves the costliest ones, as long as that is cheaper. Each unit pays fees of its own.
   * Returns undefined if some units then find no room.
   */
  #improveFlow(paths: readonly Part[]): Part[] | undefined {
    const allocation = new FlowAllocation(
      this.#graph,
      this.#limits,
      paths.map(({ edges }) => edges),
    );
    const unplaced: number[] = [];
    for (const [index, { amount }] of paths.entries()) {
      const path = allocation.paths[index];
      const share = Math.ceil(amount / Math.ceil(amount / this.#unit));
      for (let left = amount; left > 0; left -= share) {
        const placement = path && allocation.placementOn(path, Math.min(left, share), true);
        if (placement === undefined) unplaced.push(Math.min(left, share));
        else allocation.add(placement);
      }
    }
    for (const amount of unplaced) {
      const placement = this.#cheaperPlacement(allocation, amount, Infinity);
      if (placement === undefined) return undefined;
      allocation.add(placement);
    }
    for (let left = MOVES; left > 0; left--) {
      const costliest = allocation.costliestPlacement();
      if (costliest === undefined) break;
      allocation.removeLast(costliest.path);
      const better = this.#cheaperPlacement(allocation, costliest.unit.amount, costliest.unit.cost);
      allocation.add(better ?? costliest);
      if (better === undefined) break;
    }
    return this.#splitIntoHtlcs(allocation.parts);
  }

  /** Returns the flow's own paths as parts, or undefined if not all of them find room with everybody's fees. */
  #keepFlow(paths: readonly Part[]): Part[] | undefined {
    const parts = this.#splitIntoHtlcs(paths);
    return parts?.every(({ amount, edges }) => {
      const carried = pricePathWithin(this.#graph, this.#limits, edges, amount);
      for (const [index, edge] of edges.entries()) this.#graph.addLoad(edge, carried?.walked.steps[index]?.sent ?? 0);
      return carried !== undefined;
    }) === true
      ? parts
      : undefined;
  }

  /**
   * Finds a place where a unit costs less than `cost`, given all others: on a path of the allocation or on a new one.
   */
  #cheaperPlacement(allocation: FlowAllocation, amount: number, cost: number): Placement | undefined {
    const known = allocation.cheapestPlacement(amount);
    const atMost = Math.min(cost, known?.unit.cost ?? Infinity);
    const edges = this.#findPath(atMost);
    const found = edges && allocation.placementOn(allocation.pathOver(edges), amount);
    const best = found !== undefined && found.unit.cost < atMost ? found : known;
    return best !== undefined && best.unit.cost < cost ? best : undefined;
  }

  /**
   * Splits the amount of a path into several parts where a channel's `htlc_maximum_msat` forbids a single HTLC of that
   * size. Returns undefined if the payment would have too many parts.
   */
  #splitIntoHtlcs(paths: readonly Part[]): Part[] | undefined {
    this.#graph.clearLoads();
    const parts = paths.flatMap(({ edges, amount }): Part[] => {
      for (let count = 1; count <= this.#maxParts; count++) {
        const share = Math.ceil(amount / count);
        if (pricePathWithin(this.#graph, this.#limits, edges, share) === undefined) continue;
        return Array.from({ length: count }, (_, index) => ({
          edges,
          amount: Math.min(share, amount - share * index),
        }));
      }
      return [];
    });
    const total = parts.reduce((sum, { amount }) => sum + amount, 0);
    return total < this.#limits.amount || parts.length > this.#maxParts ? undefined : parts;
  }
}
