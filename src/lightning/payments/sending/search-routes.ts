import type { SlotKind } from '../../../../machines/channel/commitments/balances.ts';
import { outstanding } from '../../../../machines/payment/payment.machine.ts';
import type { PaymentData, PaymentEvent, PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { edgeOfPath } from '../../routing/blinded/blinded-tail.ts';
import type { Retry } from '../../routing/diagnosis/diagnose.ts';
import { directionOf } from '../../routing/graph/channel.ts';
import { htlcsOf } from '../../routing/hop-payloads.ts';
import { withAdvice, type AttemptOutcome, type RetryAdvice } from '../../routing/liquidity/interpret-outcome.ts';
import type { NoRoute } from '../../routing/no-route.ts';
import type { FoundParts } from '../../routing/parts/find-parts.ts';
import {
  MAX_HTLC_CLTV,
  type Exclusions,
  type ReservedLiquidity,
  type RouteRequest,
} from '../../routing/route-request.ts';
import type { Router } from '../../routing/router.ts';
import type { SearchBudget } from '../../routing/search/search-budget.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import type { BusyHops } from './busy-hops.ts';
import type { LivePayment } from './live-payment.ts';

/**
 * The maximum number of searches for a route around busy hops, which are remote hops without free HTLC slots. After we
 * exclude one channel of a busy hop, the router may pick a parallel channel between the same two nodes. We then exclude
 * that channel too, and search again. We need a limit because route hints may list hundreds of parallel channels.
 */
const MAX_DETOURS = 10;

/** The router methods that the payment code uses. */
export interface PaymentRouter extends Pick<Router, 'nodeAt' | 'diagnose'> {
  findParts(request: RouteRequest, maxParts: number, budget?: SearchBudget): FoundParts | NoRoute;
  reportOutcome(outcome: AttemptOutcome): RetryAdvice;
}

export interface RouteSources {
  readonly router: PaymentRouter;
  readonly directory: ChannelDirectory;
  readonly clock: Clock;
  /** Whether a gossip sync is in progress and may still add new routes. */
  readonly isGraphLoading?: () => boolean;
  /** Whether the node has just started, and the channel's peer has not reconnected yet. */
  readonly awaitsPeer?: (channelIndex: number) => boolean;
}

const STILL_LOADING = 'this node is still loading the graph';
const TRY_LATER = 'Try again when `runnel getinfo` shows that the graph is loaded';

/**
 * Finds routes for the unsent amount of a payment, and returns the result as a statechart event. `busyFor` lists those
 * of our channels that have no free slot of a kind. Remote hops can be busy too, if they have run out of HTLC
 * slots. If no route avoids all busy channels and hops, the returned event makes the payment wait.
 */
export function searchRoutes(
  { router, directory, clock, isGraphLoading, awaitsPeer }: RouteSources,
  payment: LivePayment,
  busyFor: (slot: SlotKind) => readonly bigint[],
  busyHops: Pick<BusyHops, 'exclusionsOf' | 'avoidedIn'>,
  budget: SearchBudget,
): PaymentEvent {
  const { search } = payment;
  const { data } = payment.actor;
  try {
    const rest = requestAt(requestForRest(search.request, data), directory.blockHeight());
    const maxParts = Math.max(1, search.maxParts - outstanding(data).length);
    // A node may be reported as offline falsely, so we still try it if no route avoids it.
    const nodes = offlineNodes(data).filter((id) => id !== rest.payee);
    const around = nodes.length === 0 ? undefined : without(rest, { nodes });
    const avoiding = around && budget.withShare(1 / 2, () => router.findParts(around, maxParts, budget));
    const [request, plain] =
      around && avoiding?.found ? [around, avoiding] : [rest, router.findParts(rest, maxParts, budget)];
    if (!plain.found) {
      const isLoading = isGraphLoading?.() === true && mayBeInGraph(plain);
      // Right after startup, our peers may not have reconnected yet. Let the payment wait for them instead of failing.
      const isEarly =
        plain.ruledOut.local_offline > 0 &&
        [...directory.channels()].some(({ channelIndex }) => awaitsPeer?.(channelIndex));
      const message = isLoading ? `${plain.message} Note that ${STILL_LOADING}.` : plain.message;
      if ((isLoading || isEarly) && outstanding(data).length === 0 && clock.now() < data.deadlineMs)
        return { type: 'noRoute', failure: { code: 'no_route', message }, mayWait: true };
      const failure = noRouteFailure(router, request, maxParts, plain, retryOf(data));
      // A channel is the wrong remedy for a graph that is still incomplete.
      const loading = isLoading && { message, cause: `${failure.cause}, and ${STILL_LOADING}`, advice: TRY_LATER };
      return { type: 'noRoute', failure: { ...failure, ...loading } };
    }
    const detours = busyHops.exclusionsOf(payment);
    const findWithout = (exclusions: readonly Exclusions[]): FoundParts | undefined => {
      let narrowed = exclusions.reduce(without, request);
      for (let round = 0; round < MAX_DETOURS; round++) {
        const found = router.findParts(narrowed, maxParts, budget);
        if (!found.found) break;
        const directions = found.parts.flatMap(({ route }) => busyHops.avoidedIn(payment, route));
        if (directions.length === 0) return found;
        narrowed = without(narrowed, { directions });
      }
      return undefined;
    };
    const best = detours.length === 0 ? plain : findWithout(detours);
    if (best === undefined) return { type: 'routeBusy' };
    const slotOf = ({ hops: [first], totalAmountMsat }: Route) => {
      const shortChannelId = first?.shortChannelId ?? 0n;
      return { shortChannelId, slot: directory.paymentSlot(shortChannelId, totalAmountMsat) };
    };
    const blockedIn = ({ parts }: FoundParts) =>
      parts
        .map(({ route }) => slotOf(route))
        .find(({ shortChannelId, slot }) => busyFor(slot).includes(shortChannelId));
    const blocked = blockedIn(best);
    if (blocked === undefined) return routesFound(best);
    const busy = busyFor(blocked.slot);
    // The best route starts with a channel in `busy`, which cannot take another HTLC right now. Search for a route that
    // avoids our busy channels. We skip this search if all our usable channels are busy, because the search would fail,
    // and failed searches take the longest.
    if (directory.numUsable() > busy.length) {
      const other = findWithout([...detours, { channels: busy }]);
      if (other !== undefined && blockedIn(other) === undefined) return routesFound(other);
    }
    return { type: 'channelFull', ...blocked };
  } catch (error) {
    // The router throws if an invoice makes impossible demands, such as a time lock of 2^32 blocks. Treat such an error
    // as a failed search.
    if (!(error instanceof RunnelError)) throw error;
    return { type: 'noRoute', failure: { code: error.code, message: error.message } };
  }
}

/** Diagnoses a failed search. */
export function noRouteFailure(
  router: PaymentRouter,
  request: RouteRequest,
  maxParts: number,
  result: NoRoute,
  retry?: Retry,
): PaymentFailure & { readonly code: 'no_route' | 'insufficient_balance' } {
  const { cause, advice, lacksBalance } = router.diagnose(request, maxParts, result, retry);
  const code = lacksBalance === true ? 'insufficient_balance' : 'no_route';
  return { code, message: result.message, cause, ...(advice !== undefined && { advice }) };
}

/**
 * Returns the `giveUp` event, which ends a payment's wait for one of our channels. The event says why the channel was
 * unavailable.
 */
export function giveUp(directory: ChannelDirectory, shortChannelId: bigint): PaymentEvent {
  const channel = directory.byShortChannelId(shortChannelId);
  return {
    type: 'giveUp',
    isChainOld: directory.isChainOld(),
    isPeerOffline: channel?.isOffline === true,
    isPaused: channel !== undefined && directory.isPaused(channel.channelIndex),
  };
}

function retryOf(data: PaymentData): Retry | undefined {
  if (data.parts.length === 0) return undefined;
  const hopsThatSaid = (...codes: string[]) =>
    data.parts.flatMap(({ route: { hops }, outcome }) => {
      if (outcome?.kind !== 'failed' || !codes.includes(outcome.failure.code)) return [];
      const index = hops.findIndex(({ nodeId }) => nodeId === outcome.failure.nodeId);
      const [from, to] = [hops[index], hops[index + 1]];
      return from === undefined || to === undefined ? [] : { from: from.nodeId, to };
    });
  return {
    feeMsat: sumOf(outstanding(data).map(({ route }) => route.totalFeeMsat)),
    hasPartsInFlight: outstanding(data).length > 0,
    failedChannels: hopsThatSaid('temporary_channel_failure').map(({ to }) => to.shortChannelId),
    offlineHops: hopsThatSaid('channel_disabled', 'unknown_next_peer').map(({ from, to }) => [from, to.nodeId]),
  };
}

const without = (request: RouteRequest, exclude: Exclusions): RouteRequest =>
  withAdvice(request, { retry: true, exclude });

/**
 * Returns whether more gossip could yield a route. Gossip cannot help if the search failed because of our own channels,
 * since everything behind those would have carried the amount.
 */
function mayBeInGraph({ reason, ruledOut }: NoRoute): boolean {
  if (reason === 'constrained')
    return ruledOut.local_balance + ruledOut.local_offline + ruledOut.local_htlc_limits === 0;
  return reason === 'payee_unknown' || reason === 'disconnected' || reason === 'limited';
}

const routesFound = ({ parts }: FoundParts): PaymentEvent => ({
  type: 'routesFound',
  routes: parts.map(({ route }) => route),
});

/** Returns a route request for the unsent amount, which is the payment's amount minus the parts in flight. */
export function requestForRest(request: RouteRequest, data: PaymentData): RouteRequest {
  const routes = outstanding(data).map(({ route }) => route);
  return requestBeside({ ...request, amountMsat: data.amountMsat }, routes);
}

/** Returns the nodes that four different peers have reported as offline. Asking a hub's other peers wastes attempts. */
function offlineNodes(data: PaymentData): string[] {
  const hops = retryOf(data)?.offlineHops ?? [];
  const numReports = (id: string): number => new Set(hops.flatMap(([from, to]) => (to === id ? from : []))).size;
  return [...new Set(hops.map(([, to]) => to))].filter((id) => numReports(id) >= 4);
}

/**
 * Sets the block height from which the request's HTLC expiries are computed. We use our current `height`, unless the
 * payee has reported a greater height (`RetryAdvice.blockHeight`). The limit on how long funds may be locked is always
 * measured from our own height.
 */
function requestAt(request: RouteRequest, height: number): RouteRequest {
  const blockHeight = Math.max(height, request.blockHeight);
  const maxTotalCltvDelta = (request.maxTotalCltvDelta ?? MAX_HTLC_CLTV) - (blockHeight - height);
  return { ...request, blockHeight, maxTotalCltvDelta: Math.max(maxTotalCltvDelta, 0) };
}

/**
 * Adjusts a route request to account for the `routes` that are already in flight. We subtract the amounts of those
 * routes from the requested amount, and subtract the routes' fees from the fee limit. We also mark the liquidity used
 * by the routes as reserved.
 */
export function requestBeside(request: RouteRequest, routes: readonly Route[]): RouteRequest {
  if (routes.length === 0) return request;
  const sum = (of: (route: Route) => Msat): Msat => routes.reduce((total, route) => total + of(route), 0n);
  const feeMsat = request.maxFeeMsat - sum(({ totalFeeMsat }) => totalFeeMsat);
  return {
    ...request,
    amountMsat: request.amountMsat - sum(({ amountMsat }) => amountMsat),
    maxFeeMsat: feeMsat > 0n ? feeMsat : 0n,
    reserved: routes.flatMap(reservedBy),
  };
}

/**
 * Returns the liquidity that a route uses in remote channels and in its blinded path. Our own channels are left out,
 * since each of them already accounts for its own HTLCs in flight.
 */
function reservedBy(route: Route): ReservedLiquidity[] {
  const htlcs = htlcsOf(route);
  const inChannels = route.hops.slice(1).map(({ nodeId, shortChannelId }, index) => ({
    shortChannelId,
    direction: directionOf(route.hops[index]?.nodeId ?? '', nodeId),
    amountMsat: htlcs[index + 1]?.amountMsat ?? 0n,
  }));
  const { blindedPath, amountMsat } = route;
  return blindedPath === undefined ? inChannels : [...inChannels, { amountMsat, ...edgeOfPath(blindedPath.index) }];
}
