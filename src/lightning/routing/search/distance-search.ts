import type { SearchGraph } from '../graph/search-graph.ts';
import { Dijkstra, type Horizon, type Metric } from './dijkstra.ts';

export interface DistanceRequest extends Metric {
  /** The search looks for this node: the payee, or a node from which the rest of the path is settled. */
  readonly target: number;
  /** True if the search does not stop at the target. */
  readonly everywhere?: boolean;
  /** `runFromBothEnds` looks only for a path shorter than this. */
  readonly within?: number;
}

/**
 * This search finds how far each node is from us at least, whatever the amount grows to on the path.
 *
 * Every edge carries what the target is to receive, without fees. What a node forwards is never less, and no price
 * falls when the amount rises. So the distances are lower bounds, and close ones, since fees are small. (An edge with a
 * larger minimum is taken to carry that minimum.) They show the exact search, which runs backwards, where not to look.
 */
export class DistanceSearch {
  readonly #forward = new Dijkstra('forward');
  readonly #backward = new Dijkstra('backward');
  /** `runFromBothEnds` has left nothing out up to this distance. */
  #widest = 0;

  /** Searches from us until the target is reached, or everywhere. Returns false if no path leads to the target. */
  runForward(graph: SearchGraph, request: DistanceRequest): boolean {
    const { target, everywhere = false } = request;
    const forward = this.#begin(graph, request.measure === 'bottleneck' ? -Infinity : 0);
    const horizon: Horizon = { maxDistance: Infinity, lowerBound: nothing };
    const { distance } = forward;
    forward.expand(graph, request, graph.source, target, horizon);
    for (let node = forward.next(); node !== -1; node = forward.next()) {
      if (!everywhere) horizon.maxDistance = distance[target] as number;
      if (!everywhere && (distance[node] as number) >= horizon.maxDistance) break;
      if (node !== target) forward.expand(graph, request, node, target, horizon);
    }
    const isReached = distance[target] !== Infinity;
    if (!isReached) forward.radius = Infinity;
    return isReached;
  }

  /**
   * Finds only the shortest path to the target, or undefined if there is no path. It searches from both ends at once,
   * and always goes on where fewer nodes wait to be looked at. That takes a fraction of the time. Call `widen` before
   * you ask for distances.
   */
  runFromBothEnds(
    graph: SearchGraph,
    request: DistanceRequest,
  ): { readonly edges: readonly number[]; readonly length: number } | undefined {
    const { target, within = Infinity } = request;
    const forward = this.#begin(graph, 0);
    const backward = this.#backward;
    backward.reset(graph.nodeSlots);
    backward.distance[target] = 0;
    const { source } = graph;
    let shortest = within;
    let meeting = -1;
    const horizon: Horizon = { maxDistance: within, lowerBound: nothing };
    const advance = (own: Dijkstra, other: Dijkstra, node: number, goal: number): void => {
      const length = (own.distance[node] as number) + (other.distance[node] as number);
      if (length < shortest) {
        shortest = length;
        meeting = node;
        horizon.maxDistance = widened(length);
      }
      if (node !== goal) own.expand(graph, request, node, goal, horizon);
    };
    advance(forward, backward, source, target);
    advance(backward, forward, target, source);
    // A path through a node that neither search has looked at is at least as long as both radii together.
    while (forward.radius + backward.radius < shortest) {
      const isForward = forward.size <= backward.size;
      const own = isForward ? forward : backward;
      const node = own.next();
      if (node === -1) break;
      advance(own, isForward ? backward : forward, node, isForward ? target : source);
    }
    if (meeting === -1) return undefined;
    this.#widest = widened(shortest);
    return { edges: [...this.pathTo(graph, meeting), ...this.#pathFrom(graph, meeting, target)], length: shortest };
  }

  /**
   * Completes the distances after `runFromBothEnds`, for all nodes on paths to the target that are no longer than
   * `longest`. Other nodes get an infinite distance.
   */
  widen(graph: SearchGraph, request: DistanceRequest, longest: number): void {
    const forward = this.#forward;
    const backward = this.#backward;
    const horizon: Horizon = { maxDistance: longest, lowerBound: (node) => backward.lowerBound(node) };
    if (longest > this.#widest) this.#begin(graph, 0).expand(graph, request, graph.source, request.target, horizon);
    const { distance } = forward;
    for (let node = forward.next(); node !== -1; node = forward.next()) {
      const key = distance[node] as number;
      if (key > longest) break;
      if (node !== request.target && key + backward.lowerBound(node) <= longest) {
        forward.expand(graph, request, node, request.target, horizon);
      }
    }
    forward.radius = Infinity;
  }

  /** Returns the least distance that the node can have. */
  lowerBound(node: number): number {
    return this.#forward.lowerBound(node);
  }

  /** Returns the edges of the path that was found, from us to the node. */
  pathTo(graph: SearchGraph, node: number): number[] {
    const edges: number[] = [];
    for (let at = node; at !== graph.source;) {
      const edge = this.#forward.via[at] as number;
      edges.push(edge);
      at = graph.fromOf(edge);
    }
    return edges.reverse();
  }

  #pathFrom(graph: SearchGraph, node: number, target: number): number[] {
    const edges: number[] = [];
    for (let at = node; at !== target;) {
      const edge = this.#backward.via[at] as number;
      edges.push(edge);
      at = graph.toOf(edge);
    }
    return edges;
  }

  /** No path leads through our own node: our channels are extra edges, with what they can really send. */
  #begin(graph: SearchGraph, distance: number): Dijkstra {
    this.#forward.reset(graph.nodeSlots);
    this.#forward.distance[graph.source] = distance;
    return this.#forward;
  }
}

const nothing = (): number => 0;

/**
 * Once fees are paid on fees, the cheapest path may cost more than its length at the target's amount. It is nearly
 * always shorter than this.
 */
const widened = (length: number): number => length * 1.125 + 1_000;
