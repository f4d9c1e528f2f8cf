import { CAPACITY, EDGE, EDGE_FIELDS, OTHER } from '../graph/adjacency-lists.ts';
import { EDGE_LOADED, type SearchGraph } from '../graph/search-graph.ts';
import { UNREACHED, type BreadthFirstSearch } from '../search/breadth-first-search.ts';
import { STEPS } from '../search/search-budget.ts';

/** This much of a flow takes these edges from us to the payee. */
export interface FlowPath {
  readonly edges: readonly number[];
  readonly amount: number;
}

export interface Flow {
  readonly amount: number;
  readonly paths: readonly FlowPath[];
}

/** An augmenting path adds flow to an edge (twice the edge's number), or takes flow back from it (one more). */
type Arc = number;

export interface FlowRequest {
  readonly wanted: number;
  /** No path of the flow may carry less. */
  readonly least: number;
  /** Fees may multiply the amount by this, and room for them is left. By default no room is left. */
  readonly growth?: number;
}

/**
 * Computes how much can be sent to the payee in parts of at least `least`, up to `wanted`. This is the maximum flow
 * through all channels by what they announce, without fees and minima.
 *
 * The algorithm is that of Ford and Fulkerson with capacity scaling: wide paths come first, so some dozens of searches
 * are enough. Each search runs from both ends, and goes on where there is less to look at. If the budget is spent,
 * the result is the flow that was found until then.
 */
export function maximumFlow(graph: SearchGraph, { wanted, least, growth = 1 }: FlowRequest): Flow {
  const network = new ResidualNetwork(graph, growth);
  let amount = 0;
  for (let width = wanted; amount < wanted; width /= 2) {
    const narrowest = Math.max(Math.ceil(width), least, 1);
    for (
      let path = network.augmentingPath(narrowest);
      path !== undefined && amount < wanted;
      path = network.augmentingPath(narrowest)
    ) {
      const pushed = Math.min(wanted - amount, ...path.map((arc) => network.residual(arc)));
      for (const arc of path) network.push(arc, pushed);
      amount += pushed;
    }
    if (narrowest === Math.max(least, 1)) break;
  }
  return { amount, paths: network.takePaths() };
}

/** Finds edges with a flow by the node at one of their ends. */
class EdgesByNode {
  readonly #edges = new Map<number, Set<number>>();

  add(node: number, edge: number): void {
    this.#edges.set(node, (this.#edges.get(node) ?? new Set()).add(edge));
  }

  delete(node: number, edge: number): void {
    this.#edges.get(node)?.delete(edge);
  }

  at(node: number): Iterable<number> {
    return this.#edges.get(node) ?? NONE;
  }
}

const NONE: readonly number[] = [];

class ResidualNetwork {
  readonly #graph: SearchGraph;
  readonly #growth: number;
  readonly #flow = new Map<number, number>();
  readonly #into = new EdgesByNode();
  readonly #outOf = new EdgesByNode();
  readonly #fromSource: BreadthFirstSearch;
  readonly #fromPayee: BreadthFirstSearch;

  constructor(graph: SearchGraph, growth: number) {
    this.#graph = graph;
    this.#growth = growth;
    const { fromSource, fromPayee } = graph.workspace.flow;
    this.#fromSource = fromSource;
    this.#fromPayee = fromPayee;
  }

  residual(arc: Arc): number {
    const edge = arc >> 1;
    const flow = this.#flow.get(edge) ?? 0;
    return (arc & 1) === 0 ? this.#mostOf(edge) - flow : flow;
  }

  push(arc: Arc, amount: number): void {
    this.#graph.budget.spend(2 * STEPS.node);
    const edge = arc >> 1;
    const flow = (this.#flow.get(edge) ?? 0) + ((arc & 1) === 0 ? amount : -amount);
    const [from, to] = [this.#graph.fromOf(edge), this.#graph.toOf(edge)];
    if (flow === 0) {
      this.#flow.delete(edge);
      this.#into.delete(to, edge);
      this.#outOf.delete(from, edge);
    } else {
      this.#flow.set(edge, flow);
      this.#into.add(to, edge);
      this.#outOf.add(from, edge);
    }
  }

  /** Finds a short path on which each arc has room for at least `narrowest`. */
  augmentingPath(narrowest: number): Arc[] | undefined {
    const { source, payee, nodeSlots, budget } = this.#graph;
    if (budget.isSpent) return undefined;
    budget.spend(nodeSlots >> 5);
    this.#fromSource.begin(source, nodeSlots);
    this.#fromPayee.begin(payee, nodeSlots);
    for (;;) {
      const isForward = this.#fromSource.waiting <= this.#fromPayee.waiting;
      const [own, other] = isForward ? [this.#fromSource, this.#fromPayee] : [this.#fromPayee, this.#fromSource];
      if (own.waiting === 0 || budget.isSpent) return undefined;
      budget.spend(STEPS.node);
      const meeting = this.#expand(own, other, own.next(), isForward, narrowest);
      if (meeting !== undefined) return this.#pathThrough(meeting);
    }
  }

  /**
   * Looks at all arcs of a node: those out of it in the search from the source, and those into it in the search from
   * the payee. Returns a node that both searches have reached.
   */
  #expand(
    own: BreadthFirstSearch,
    other: BreadthFirstSearch,
    node: number,
    isForward: boolean,
    narrowest: number,
  ): number | undefined {
    const graph = this.#graph;
    const { adjacency, graphNodes, source, edgeMask } = graph;
    const { via } = own;
    const reach = (next: number, arc: Arc): boolean => {
      graph.budget.spend(2);
      if (via[next] !== UNREACHED || this.residual(arc) < narrowest) return false;
      own.add(next, arc);
      return other.via[next] !== UNREACHED;
    };
    // The new path may take back what already flows.
    for (const edge of (isForward ? this.#into : this.#outOf).at(node)) {
      const next = isForward ? graph.fromOf(edge) : graph.toOf(edge);
      if (reach(next, 2 * edge + 1)) return next;
    }
    if (isForward && node !== source && !graph.mayForward(node)) return undefined;
    for (const { id, from, to, disabled } of isForward ? graph.extraOutOf(node) : graph.extraInto(node)) {
      const next = isForward ? to : from;
      if (disabled || graph.isExcluded(id) || !(next === source || isForward || graph.mayForward(next))) continue;
      if (reach(next, 2 * id)) return next;
    }
    if (node >= graphNodes || node === source) return undefined;
    const { edges, begin, count } = isForward ? adjacency.outOf : adjacency.into;
    const first = (begin[node] as number) * EDGE_FIELDS;
    const end = first + (count[node] as number) * EDGE_FIELDS;
    graph.budget.spend(count[node] as number);
    for (let at = first; at < end; at += EDGE_FIELDS) {
      const next = edges[at + OTHER] as number;
      if (via[next] !== UNREACHED || next === source || (edges[at + CAPACITY] as number) < narrowest) continue;
      const edge = edges[at + EDGE] as number;
      // Other parts take room from an edge, but do not close it.
      if (edgeMask[edge] !== 0 && edgeMask[edge] !== EDGE_LOADED) continue;
      if ((isForward || graph.mayForward(next)) && reach(next, 2 * edge)) return next;
    }
    return undefined;
  }

  #pathThrough(meeting: number): Arc[] {
    const { source, payee } = this.#graph;
    const path: Arc[] = [];
    for (let node = meeting; node !== source;) {
      const arc = this.#fromSource.via[node] as number;
      path.push(arc);
      node = this.#endOf(arc, 'from');
    }
    path.reverse();
    for (let node = meeting; node !== payee;) {
      const arc = this.#fromPayee.via[node] as number;
      path.push(arc);
      node = this.#endOf(arc, 'to');
    }
    return path;
  }

  #endOf(arc: Arc, end: 'from' | 'to'): number {
    const isBeginning = (end === 'from') === ((arc & 1) === 0);
    return isBeginning ? this.#graph.fromOf(arc >> 1) : this.#graph.toOf(arc >> 1);
  }

  /** Takes the flow apart into paths, and follows the widest edge at each step. */
  takePaths(): FlowPath[] {
    const { source, payee } = this.#graph;
    const paths: FlowPath[] = [];
    for (;;) {
      const edges: number[] = [];
      const seen = new Set<number>();
      let node = payee;
      while (node !== source && !seen.has(node)) {
        seen.add(node);
        const into = [...this.#into.at(node)];
        if (into.length === 0) return paths;
        const widest = into.reduce((a, b) => ((this.#flow.get(b) ?? 0) > (this.#flow.get(a) ?? 0) ? b : a));
        edges.push(widest);
        node = this.#graph.fromOf(widest);
      }
      const amount = Math.min(...edges.map((edge) => this.#flow.get(edge) ?? 0));
      for (const edge of edges) this.push(2 * edge, -amount);
      // A circle in the flow carries nothing to the payee, so it is only removed.
      if (node === source) paths.push({ edges: edges.reverse(), amount });
    }
  }

  #mostOf(edge: number): number {
    const { graphEdges, arrays } = this.#graph;
    const capacity = edge < graphEdges ? (arrays.capacity[edge >> 1] as number) : this.#graph.extra(edge).capacity;
    return Math.floor((capacity - this.#graph.loadOf(edge)) / this.#growth);
  }
}
