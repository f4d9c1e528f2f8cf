import type { SearchGraph } from '../graph/search-graph.ts';
import { startAtPayee } from '../search/find-path.ts';
import { isWithin, pricePath, type PricedPath } from '../search/path.ts';
import type { SearchLimits, SearchStart } from '../search/search-limits.ts';

/** A part of the payment takes these edges from us to the payee, where `amount` arrives. */
export interface Part {
  readonly edges: readonly number[];
  readonly amount: number;
}

/** These units of the payment take the path. */
export interface AllocatedPath {
  readonly edges: readonly number[];
  readonly units: Unit[];
}

interface Unit {
  readonly amount: number;
  /** Each edge of the path carries this much for the unit. */
  readonly sent: readonly number[];
  /** The unit added this to the cost. */
  readonly cost: number;
}

/** A unit can be placed on this path. `unit.cost` is what that adds to the cost of the others. */
export interface Placement {
  readonly path: AllocatedPath;
  readonly unit: Unit;
}

/**
 * An allocation places units of a payment on paths. It puts them as loads on the search graph, so there can be only one
 * allocation at a time. It does not check the fee limit.
 */
export class FlowAllocation {
  readonly paths: AllocatedPath[];
  readonly #graph: SearchGraph;
  readonly #limits: SearchLimits;

  constructor(graph: SearchGraph, limits: SearchLimits, paths: readonly (readonly number[])[]) {
    graph.clearLoads();
    this.#graph = graph;
    this.#limits = limits;
    this.paths = paths.map((edges) => ({ edges, units: [] }));
  }

  get amount(): number {
    return this.paths.flatMap(({ units }) => units).reduce((sum, { amount }) => sum + amount, 0);
  }

  get cost(): number {
    return this.paths.flatMap(({ units }) => units).reduce((sum, { cost }) => sum + cost, 0);
  }

  /** Each path needs as many HTLCs as its channel with the smallest maximum demands. */
  get htlcs(): number {
    return this.paths.reduce(
      (sum, { edges, units }) =>
        sum +
        Math.max(
          ...edges.map((edge, index) => {
            const sent = units.reduce((total, unit) => total + (unit.sent[index] as number), 0);
            return Math.ceil(sent / this.#graph.htlcMaximumOf(edge));
          }),
        ),
      0,
    );
  }

  get parts(): Part[] {
    return this.paths
      .filter(({ units }) => units.length > 0)
      .map(({ edges, units }) => ({ edges, amount: units.reduce((sum, { amount }) => sum + amount, 0) }));
  }

  /** Returns the path over these edges. It need not carry anything yet. */
  pathOver(edges: readonly number[]): AllocatedPath {
    const key = edges.join();
    const known = this.paths.find((path) => path.edges.join() === key);
    if (known !== undefined) return known;
    const path: AllocatedPath = { edges, units: [] };
    this.paths.push(path);
    return path;
  }

  /**
   * Returns undefined if the amount does not fit on the path. Unless `evenIfHopeless`, the result is also undefined if
   * the amount is nearly certain to fail there.
   */
  placementOn(path: AllocatedPath, amount: number, evenIfHopeless = false): Placement | undefined {
    const carried = pricePathWithin(this.#graph, this.#limits, path.edges, amount);
    if (carried === undefined || (!evenIfHopeless && carried.walked.steps.some(({ isHopeless }) => isHopeless)))
      return undefined;
    return { path, unit: { amount, sent: carried.walked.steps.map(({ sent }) => sent), cost: carried.cost } };
  }

  /** Finds the path on which the amount adds least to the cost. */
  cheapestPlacement(amount: number): Placement | undefined {
    let best: Placement | undefined;
    for (const path of this.paths) {
      const placement = this.placementOn(path, amount);
      if (placement !== undefined && (best === undefined || placement.unit.cost < best.unit.cost)) best = placement;
    }
    return best;
  }

  add({ path, unit }: Placement): void {
    path.units.push(unit);
    this.#addLoads(path, unit, 1);
  }

  removeLast(path: AllocatedPath): void {
    const unit = path.units.pop();
    if (unit !== undefined) this.#addLoads(path, unit, -1);
  }

  /** Finds the unit that costs most where it is, given all other units. */
  costliestPlacement(): Placement | undefined {
    let costliest: Placement | undefined;
    for (const path of this.paths) {
      const last = path.units.at(-1);
      if (last === undefined) continue;
      this.removeLast(path);
      const carried = pricePathWithin(this.#graph, this.#limits, path.edges, last.amount);
      const unit = { ...last, cost: carried?.cost ?? Infinity };
      this.add({ path, unit });
      if (costliest === undefined || unit.cost > costliest.unit.cost) costliest = { path, unit };
    }
    return costliest;
  }

  #addLoads({ edges }: AllocatedPath, { sent }: Unit, sign: 1 | -1): void {
    for (const [index, edge] of edges.entries()) this.#graph.addLoad(edge, sign * (sent[index] as number));
  }
}

export const startOf = (graph: SearchGraph, limits: SearchLimits, amount: number): SearchStart =>
  startAtPayee(graph, { ...limits, amount });

/** Returns the path with its cost, if it carries the amount and keeps to the limits on time lock and hops. */
export function pricePathWithin(
  graph: SearchGraph,
  limits: SearchLimits,
  edges: readonly number[],
  amount: number,
): PricedPath | undefined {
  if (edges.length > limits.maxHops) return undefined;
  const carried = pricePath(graph, { ...limits, amount }, edges, startOf(graph, limits, amount));
  return carried !== undefined && isWithin({ ...carried.walked, amount: 0 }, limits) ? carried : undefined;
}
