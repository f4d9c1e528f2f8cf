import type { Route } from '../../../machines/payment/route.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { findBlindedParts } from './blinded/find-blinded-parts.ts';
import { explainRoute, type RouteReasons } from './explain-route.ts';
import { AdjacencyIndex } from './graph/adjacency-index.ts';
import type { ChannelGraph } from './graph/channel-graph.ts';
import { directionOf, type ChannelDirection } from './graph/channel.ts';
import { applyGraphChange, type GraphChange } from './graph/graph-change.ts';
import { interpretOutcome, type AttemptOutcome, type RetryAdvice } from './liquidity/interpret-outcome.ts';
import type { Liquidity } from './liquidity/liquidity.ts';
import type { NoRoute } from './no-route.ts';
import { findParts, type FoundParts } from './parts/find-parts.ts';
import type { LocalChannel, RouteRequest } from './route-request.ts';
import { findPath, type FoundRoute, type PathContext, type RouteResult } from './search/find-path.ts';
import { findPaths } from './search/k-shortest-paths.ts';
import { DEFAULT_WEIGHTS, type Weights } from './weights.ts';

/** The router works with these parts and holds no other state. */
export interface RouterOptions {
  readonly self: NodeId;
  /** This is BOLT 7's `chain_hash` of our chain. */
  readonly chainHash: Uint8Array;
  readonly graph: ChannelGraph;
  readonly liquidity: Liquidity;
  /** A request without its own weights uses these (default `DEFAULT_WEIGHTS`). */
  readonly weights?: Weights;
  /** Returns our own channels as they are at this moment. */
  readonly localChannels: () => readonly LocalChannel[];
}

/**
 * The router finds routes through the network, and learns from each attempt. It is synchronous: a call is one step of
 * its caller's turn.
 */
export class Router {
  readonly #options: RouterOptions;
  readonly #adjacency: AdjacencyIndex;

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#adjacency = new AdjacencyIndex(options.graph, options.liquidity);
  }

  /** See `findPath`. "No route" is a result. Only an invalid request throws `RoutingError`. */
  findRoute(request: RouteRequest): RouteResult {
    return findPath(this.#context(), request);
  }

  /** See `findParts` and `findBlindedParts`. */
  findParts(request: RouteRequest, maxParts: number): FoundParts | NoRoute {
    return (request.blindedPaths === undefined ? findParts : findBlindedParts)(this.#context(), request, maxParts);
  }

  /** See `findPaths`. */
  findRoutes(request: RouteRequest, count: number): readonly FoundRoute[] | NoRoute {
    return findPaths(this.#context(), request, count);
  }

  /** See `explainRoute`. */
  explain(route: Route, weights: Weights = this.#options.weights ?? DEFAULT_WEIGHTS): RouteReasons {
    return explainRoute(this.#adjacency, weights, this.#options.self, route);
  }

  /** Returns the node at which a direction of a channel begins, if the channel is in the graph or is our own. */
  nodeAt({ shortChannelId, direction }: ChannelDirection): NodeId | undefined {
    const { self, graph, localChannels } = this.#options;
    const channel = graph.channel(shortChannelId);
    if (channel !== undefined) return direction === 0 ? channel.nodeId1 : channel.nodeId2;
    const peer = localChannels().find((own) => own.shortChannelId === shortChannelId)?.peer;
    return peer !== undefined && directionOf(self, peer) === direction ? self : peer;
  }

  /** Learns from the outcome of an attempt, and says whether and how its payment may go on. */
  reportOutcome(outcome: AttemptOutcome): RetryAdvice {
    return interpretOutcome(this.#options, outcome);
  }

  /** Takes over a change that `src/lightning/gossip/` has accepted. */
  applyGossip(change: GraphChange): void {
    applyGraphChange(this.#options.graph, change);
  }

  #context(): PathContext {
    const { self, localChannels, weights } = this.#options;
    return { adjacency: this.#adjacency, self, localChannels: localChannels(), ...(weights && { weights }) };
  }
}
