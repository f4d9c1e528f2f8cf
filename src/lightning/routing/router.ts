import type { Route } from '../../../machines/payment/route.ts';
import { maxOf, sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { inSlices } from '../../common/runtime/slices.ts';
import { findBlindedParts } from './blinded/find-blinded-parts.ts';
import { diagnose, type Diagnosis, type Retry } from './diagnosis/diagnose.ts';
import { TimeBudget } from './diagnosis/time-budget.ts';
import { Trials, type ChannelStanding, type Search } from './diagnosis/trials.ts';
import { AdjacencyIndex } from './graph/adjacency-index.ts';
import type { ChannelGraph } from './graph/channel-graph.ts';
import { directionOf, type ChannelDirection } from './graph/channel.ts';
import { applyGraphChange, type GraphChange } from './graph/graph-change.ts';
import { htlcsOf } from './hop-payloads.ts';
import { interpretOutcome, withAdvice, type AttemptOutcome, type RetryAdvice } from './liquidity/interpret-outcome.ts';
import { penalized, probabilityOf, type MissionControl } from './liquidity/mission-control.ts';
import { clampMsat, MAX_AMOUNT_MSAT, msatOf } from './msat.ts';
import { REASONS, type NoRoute } from './no-route.ts';
import { findParts, type FoundParts } from './parts/find-parts.ts';
import type { LocalChannel, RouteRequest } from './route-request.ts';
import { findPath, findPaths, type FoundRoute, type PathContext, type RouteResult } from './search/find-path.ts';
import { SearchBudget } from './search/search-budget.ts';
import { mayLeaveBy } from './steering.ts';
import { DEFAULT_WEIGHTS, Prices, type Weights } from './weights.ts';

/** The router works with these parts and holds no other state. */
export interface RouterOptions {
  readonly self: NodeId;
  /** This is BOLT 7's `chain_hash` of our chain. */
  readonly chainHash: Uint8Array;
  readonly graph: ChannelGraph;
  readonly liquidity: MissionControl;
  /** A request without its own weights uses these (default `DEFAULT_WEIGHTS`). */
  readonly weights?: Weights;
  /** Returns our own channels as they are at this moment. Given a peer, it may omit the channels with other peers. */
  readonly localChannels: (peer?: NodeId) => readonly LocalChannel[];
  /** Returns our channels, pending ones too, for a diagnosis. The default follows from `localChannels`. */
  readonly channelStandings?: () => readonly ChannelStanding[];
  /** Measures the time that diagnoses take. Without it, that time has no limit. */
  readonly clock?: Pick<Clock, 'now'>;
  /** Runs the next slice of indexing a restored graph. Without it, the first search does that in one piece. */
  readonly schedule?: (run: () => void) => void;
}

/**
 * The router finds routes through the network, and learns from each attempt. It is synchronous: a call is one step of
 * its caller's turn. A caller that searches several times for one event passes the same `SearchBudget` to each call.
 */
export class Router {
  readonly #options: RouterOptions;
  readonly #adjacency: AdjacencyIndex;
  readonly #diagnoses: TimeBudget;
  /** A diagnosis goes on with the budget of the search that failed. */
  readonly #budgets = new WeakMap<NoRoute, SearchBudget>();

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#adjacency = new AdjacencyIndex(options.graph, options.liquidity);
    this.#diagnoses = new TimeBudget(options.clock ?? { now: () => 0 });
  }

  /** See `findPath`. "No route" is a result. Only an invalid request throws `RoutingError`. */
  findRoute(request: RouteRequest): RouteResult {
    return this.#spending(new SearchBudget(), (budget) => findPath(this.#context(budget), request));
  }

  /** See `findParts` and `findBlindedParts`. */
  findParts(request: RouteRequest, maxParts: number, budget: SearchBudget = new SearchBudget()): FoundParts | NoRoute {
    return this.#spending(budget, () =>
      request.blindedPaths === undefined
        ? (this.#direct(request, budget) ?? findParts(this.#context(budget), request, maxParts))
        : findBlindedParts(this.#context(budget), request, maxParts),
    );
  }

  /** Explains why `findParts` returned `result`. This takes several searches, so call it once, when the payment ends. */
  diagnose(request: RouteRequest, maxParts: number, result: NoRoute, retry?: Retry): Diagnosis {
    const { channelStandings, localChannels } = this.#options;
    const standings = channelStandings?.() ?? localChannels().map(standingOf);
    const diagnosis = this.#diagnoses.spend(() => this.#diagnose(standings, request, maxParts, result, retry));
    // This sum needs no trial search, so it holds even if there was no time for a diagnosis.
    const allowed = standings.filter((channel) => mayLeaveBy(request.steering ?? {}, channel));
    const balanceMsat = sumOf(allowed.map(({ freeBalanceMsat }) => maxOf(freeBalanceMsat, 0n)));
    const lacksBalance = balanceMsat < request.amountMsat && result.reason !== 'payee_is_self';
    return { cause: REASONS[result.reason], ...diagnosis, ...(lacksBalance && { lacksBalance }) };
  }

  #diagnose(
    standings: readonly ChannelStanding[],
    request: RouteRequest,
    maxParts: number,
    result: NoRoute,
    retry: Retry | undefined,
  ): Diagnosis | undefined {
    const budget = this.#budgets.get(result) ?? new SearchBudget();
    const search: Search = request.blindedPaths === undefined ? findParts : findBlindedParts;
    const offline = retry?.offlineHops.flatMap(([from, to]) => this.#channelsBetween(from, to, request)) ?? [];
    const channels = [...(retry?.failedChannels ?? []), ...offline];
    const narrowed = withAdvice(request, { retry: true, exclude: { channels } });
    return diagnose(new Trials(search, this.#context(budget, []), standings, narrowed, maxParts), result, retry);
  }

  /** See `findPaths`. */
  findRoutes(request: RouteRequest, count: number): readonly FoundRoute[] | NoRoute {
    return this.#spending(new SearchBudget(), (budget) => findPaths(this.#context(budget), request, count));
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
    const { graph, schedule } = this.#options;
    applyGraphChange(graph, change);
    if (change.type === 'restored' && schedule !== undefined) void inSlices(this.#adjacency.refreshing(), schedule);
  }

  #spending<Found extends object>(
    budget: SearchBudget,
    search: (budget: SearchBudget) => Found | NoRoute,
  ): Found | NoRoute {
    const result = search(budget);
    if ('reason' in result) this.#budgets.set(result, budget);
    return result;
  }

  /** No route is cheaper than a channel with the payee, so a hub need not examine its other channels. */
  #direct(request: RouteRequest, budget: SearchBudget): FoundParts | undefined {
    const direct = this.#options
      .localChannels(request.payee)
      .filter(
        ({ peer, online, spendableMsat }) => peer === request.payee && online && spendableMsat >= request.amountMsat,
      );
    const result =
      direct.length > 0 ? findParts({ isTrial: true, ...this.#context(budget, direct) }, request, 1) : undefined;
    return result?.found === true ? result : undefined;
  }

  #channelsBetween(from: NodeId, to: NodeId, { routeHints = [], payee }: RouteRequest): bigint[] {
    const { graph } = this.#options;
    const ofNext = new Set(graph.channelsOf(to));
    const hinted = routeHints.flatMap((hint) =>
      hint.filter(({ nodeId }, index) => nodeId === from && (hint[index + 1]?.nodeId ?? payee) === to),
    );
    return [...graph.channelsOf(from).filter((id) => ofNext.has(id)), ...hinted.map((hop) => hop.shortChannelId)];
  }

  #context(budget: SearchBudget, localChannels = this.#options.localChannels()): PathContext {
    const { self, weights } = this.#options;
    return { adjacency: this.#adjacency, self, localChannels, budget, ...(weights && { weights }) };
  }
}

const standingOf = (channel: LocalChannel): ChannelStanding => ({
  state: channel.online ? 'usable' : 'offline',
  freeBalanceMsat: channel.spendableMsat,
  ...channel,
});

/** A channel adds these prices to the score by which its route was chosen. */
export interface HopReason {
  readonly shortChannelId: bigint;
  /** The node that forwards over the channel keeps this. */
  readonly feeMsat: Msat;
  readonly lockPriceMsat: Msat;
  readonly riskPriceMsat: Msat;
  /** The channel carries the amount, and its node forwards it, with this probability in millionths. */
  readonly chancePpm: number;
  /** The balance on this side is believed to be at least `atLeastMsat` and less than `lessThanMsat`. */
  readonly atLeastMsat: Msat;
  readonly lessThanMsat: Msat;
  /** True if an attempt has taught the router something about the channel or its node. */
  readonly isLearned: boolean;
}

/** The score of a route is the sum over its hops, from the second on: our own channel has no price. */
export interface RouteReasons {
  readonly weights: Weights;
  readonly hops: readonly HopReason[];
  /** All channels carry the amount with this probability in millionths. */
  readonly chancePpm: number;
  readonly costMsat: Msat;
}

/** Computes the score of a route with the same arithmetic as the search. */
export function explainRoute(adjacency: AdjacencyIndex, weights: Weights, self: NodeId, route: Route): RouteReasons {
  const { graph, liquidity } = adjacency;
  const prices = new Prices(weights);
  const htlcs = htlcsOf(route);
  let chance = 1;
  const hops = route.hops.slice(1).map(({ shortChannelId, nodeId }, index): HopReason => {
    const from = route.hops[index]?.nodeId ?? self;
    const { capacityMsat: capacity, maybeSpliced } = graph.channel(shortChannelId) ?? {};
    const incoming = htlcs[index];
    const sent = clampMsat(htlcs[index + 1]?.amountMsat ?? 0n);
    const blocks = (incoming?.cltvExpiry ?? 0) - (htlcs[index + 1]?.cltvExpiry ?? 0);
    const bounds = liquidity.boundsOf({ shortChannelId, direction: directionOf(from, nodeId) });
    const estimate = liquidity.estimate(bounds, capacity === undefined ? MAX_AMOUNT_MSAT : clampMsat(capacity));
    const works = penalized(estimate, maybeSpliced).works * liquidity.nodeProbability(from);
    const hopChance = probabilityOf({ ...estimate, works }, sent);
    chance *= hopChance;
    return {
      shortChannelId,
      feeMsat: route.hops[index]?.feeMsat ?? 0n,
      lockPriceMsat: msatOf(prices.ofLock(sent, blocks)),
      riskPriceMsat: msatOf(prices.ofRisk(estimate.lower, estimate.upper, sent, works)),
      chancePpm: Math.round(hopChance * 1e6),
      atLeastMsat: msatOf(estimate.lower),
      lessThanMsat: msatOf(estimate.upper),
      isLearned: bounds !== undefined || liquidity.hasNodeFailed(from),
    };
  });
  const costMsat = hops.reduce((sum, hop) => sum + hop.feeMsat + hop.lockPriceMsat + hop.riskPriceMsat, 0n);
  return { weights, hops, chancePpm: Math.round(chance * 1e6), costMsat };
}
