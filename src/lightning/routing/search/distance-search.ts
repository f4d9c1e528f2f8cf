import type { SearchGraph } from '../graph/search-graph.ts';
import { Dijkstra, type Horizon, type Metric } from './dijkstra.ts';
import { hasLoop } from './path.ts';

export interface DistanceRequest extends Metric {
  /** The search looks for this node: the payee, or a node from which the rest of the path is settled. */
  readonly target: number;
  /** True if the search does not stop at the target. */
  readonly everywhere?: boolean;
  /** `runFromBothEnds` looks only for a path shorter than this. */
  readonly within?: number;
  /** True if `runFromBothEnds` need not find a path without a loop. */
  readonly mayLoop?: boolean;
}

export interface ShortestWay {
  /** The edges from us to the target. They may loop to collect a discount. */
  readonly way: readonly number[];
  readonly length: number;
  /** The same edges. If they loop and `mayLoop` is not set, the shortest path without discounts instead. */
  readonly edges: readonly number[];
}

/**
 * This search finds how far each node is from us at least, whatever the amount grows to on the path.
 *
 * Every edge carries what the target is to receive, without fees. What a node forwards is never less, and no price
 * falls when the amount rises. So the distances are lower bounds, and close ones, since fees are small. (An edge with a
 * larger minimum is taken to carry that minimum.) They show the exact search, which runs backwards, where not to look.
 *
 * An inbound discount is the one price that falls when the amount rises. It counts as on the largest amount that the fee
 * limit allows.
 */
export class DistanceSearch {
  readonly #forward = new Dijkstra('forward');
  readonly #backward = new Dijkstra('backward');
  /** `runFromBothEnds` has left nothing out up to this distance. */
  #widest = 0;
  /** This search finds a path without a loop, and leaves our own distances intact. */
  #withoutDiscounts: DistanceSearch | undefined;

  /** Searches from us until the target is reached, or everywhere. Returns false if no path leads to the target. */
  runForward(graph: SearchGraph, request: DistanceRequest): boolean {
    const { target, everywhere = false } = request;
    const forward = this.#begin(graph, request);
    const horizon: Horizon = { maxDistance: Infinity, lowerBound: nothing };
    const { distance } = forward;
    forward.expand(graph, request, graph.source, horizon);
    for (let state = forward.next(); state !== -1; state = forward.next()) {
      if (!everywhere) horizon.maxDistance = distance[target] as number;
      if (!everywhere && forward.keyOf(state) >= horizon.maxDistance) break;
      if (state !== target) forward.expand(graph, request, state, horizon);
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
  runFromBothEnds(graph: SearchGraph, request: DistanceRequest): ShortestWay | undefined {
    const { target, within = Infinity } = request;
    const { source } = graph;
    const forward = this.#begin(graph, request);
    const backward = this.#backward;
    backward.reset(graph, request, target, source);
    let shortest = within;
    let meeting = undefined as readonly [forward: number, backward: number] | undefined;
    const horizon: Horizon = { maxDistance: within, lowerBound: nothing };
    const advance = (own: Dijkstra, other: Dijkstra, state: number, goal: number): void => {
      const node = own.nodeOf(state);
      const length = own.keyOf(state) + other.distanceAt(node, own.openOf(state));
      if (length < shortest) {
        shortest = length;
        const met = other.stateAt(node, own.openOf(state));
        meeting = own === forward ? [state, met] : [met, state];
        horizon.maxDistance = widened(length);
      }
      if (node !== goal) own.expand(graph, request, state, horizon);
    };
    advance(forward, backward, source, target);
    advance(backward, forward, target, source);
    // A path through a node that neither search has looked at is at least as long as both radii together.
    while (forward.radius + backward.radius < shortest) {
      const isForward = forward.size <= backward.size;
      const own = isForward ? forward : backward;
      const state = own.next();
      if (state === -1) break;
      advance(own, isForward ? backward : forward, state, isForward ? target : source);
    }
    if (meeting === undefined) return undefined;
    this.#widest = Math.min(widened(shortest), within);
    const edges = [...forward.edgesFrom(meeting[0]).reverse(), ...backward.edgesFrom(meeting[1])];
    if (request.ignoresDiscounts === true || request.mayLoop === true || !hasLoop(graph, edges))
      return { way: edges, edges, length: shortest };
    this.#withoutDiscounts ??= new DistanceSearch();
    const simple = this.#withoutDiscounts.runFromBothEnds(graph, { ...request, ignoresDiscounts: true });
    return simple && { way: edges, edges: simple.edges, length: shortest };
  }

  /**
   * Completes the distances after `runFromBothEnds`, for all nodes on paths to the target that are no longer than
   * `longest`. Other nodes get an infinite distance.
   */
  widen(graph: SearchGraph, request: DistanceRequest, longest: number): void {
    const forward = this.#forward;
    const backward = this.#backward;
    const horizon: Horizon = { maxDistance: longest, lowerBound: (node, open) => backward.lowerBound(node, open) };
    if (longest > this.#widest) this.#begin(graph, request).expand(graph, request, graph.source, horizon);
    else this.#growBoth(graph, request, longest);
    for (let state = forward.next(); state !== -1; state = forward.next()) {
      const key = forward.keyOf(state);
      if (key > longest) break;
      if (
        state !== request.target &&
        key + backward.lowerBound(forward.nodeOf(state), forward.openOf(state)) <= longest
      )
        forward.expand(graph, request, state, horizon);
    }
    forward.radius = Infinity;
  }

  /** Returns the least distance that the node can have. It includes the outbound fee `open`, less the node's discount. */
  lowerBound(node: number, open = 0): number {
    return this.#forward.lowerBound(node, open);
  }

  /** Returns the edges of the way that was found, from us to the target, if any. It may have a loop. */
  pathTo(target: number): number[] | undefined {
    return this.#forward.distance[target] === Infinity ? undefined : this.#forward.edgesFrom(target).reverse();
  }

  /** Goes on from both ends until no path up to `longest` is left between the two. */
  #growBoth(graph: SearchGraph, request: DistanceRequest, longest: number): void {
    const forward = this.#forward;
    const backward = this.#backward;
    const horizon: Horizon = { maxDistance: longest, lowerBound: nothing };
    while (forward.radius + backward.radius <= longest) {
      const own = forward.size <= backward.size ? forward : backward;
      const state = own.next();
      if (state !== -1 && state !== (own === forward ? request.target : graph.source))
        own.expand(graph, request, state, horizon);
    }
  }

  /** No path leads through our own node: our channels are extra edges, with what they can really send. */
  #begin(graph: SearchGraph, request: DistanceRequest): Dijkstra {
    this.#forward.reset(graph, request, graph.source, request.target);
    return this.#forward;
  }
}

const nothing = (): number => 0;

/**
 * Once fees are paid on fees, the cheapest path may cost more than its length at the target's amount. It is nearly
 * always shorter than this.
 */
const widened = (length: number): number => length * 1.125 + 1_000;
