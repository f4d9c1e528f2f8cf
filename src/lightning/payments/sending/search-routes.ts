import { outstanding } from '../../../../machines/payment/payment.machine.ts';
import type { PaymentData, PaymentEvent } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { edgeOfPath } from '../../routing/blinded/blinded-tail.ts';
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
import type { ChannelDirectory } from '../switch/directory.ts';
import type { BusyHops } from './busy-hops.ts';
import type { LivePayment } from './live-payment.ts';

/**
 * The search is repeated if a route uses a parallel channel of a busy hop. This limits the number of searches, since
 * route hints may list hundreds of such channels.
 */
const MAX_DETOURS = 10;

/** The calls that payments make to the router. */
export interface PaymentRouter extends Pick<Router, 'nodeAt'> {
  findParts(request: RouteRequest, maxParts: number): FoundParts | NoRoute;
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

/**
 * Finds routes for the amount that a payment has yet to send, and returns the result as a statechart event. If every
 * route needs one of our `busy` channels or a busy remote hop, the event makes the payment wait.
 */
export function searchRoutes(
  { router, directory, clock, isGraphLoading, awaitsPeer }: RouteSources,
  payment: LivePayment,
  busy: readonly bigint[],
  busyHops: Pick<BusyHops, 'exclusionsOf' | 'avoidedIn'>,
): PaymentEvent {
  const { search } = payment;
  const { data } = payment.actor;
  try {
    const request = requestAt(requestForRest(search.request, data), directory.blockHeight());
    const maxParts = Math.max(1, search.maxParts - outstanding(data).length);
    const plain = router.findParts(request, maxParts);
    if (!plain.found && isGraphLoading?.() === true && mayBeInGraph(plain)) {
      const message = `${plain.message} Try again later: ${STILL_LOADING}, and \`runnel getinfo\` shows how far it is.`;
      const failure = { code: 'no_route', message, cause: `${plain.cause}, and ${STILL_LOADING}` };
      return { type: 'noRoute', failure, mayWait: clock.now() < data.deadlineMs };
    }
    if (!plain.found) {
      const { message, cause, ruledOut } = plain;
      // Right after startup, the owner may pay before our peers have reconnected.
      const isEarly =
        ruledOut.local_offline > 0 && [...directory.channels()].some(({ channelIndex }) => awaitsPeer?.(channelIndex));
      const mayWait = isEarly && clock.now() < data.deadlineMs;
      return { type: 'noRoute', failure: { code: 'no_route', message, cause }, ...(mayWait && { mayWait }) };
    }
    const detours = busyHops.exclusionsOf(payment);
    const findWithout = (exclusions: readonly Exclusions[]): FoundParts | undefined => {
      let narrowed = exclusions.reduce(without, request);
      for (let round = 0; round < MAX_DETOURS; round++) {
        const found = router.findParts(narrowed, maxParts);
        if (!found.found) break;
        const directions = found.parts.flatMap(({ route }) => busyHops.avoidedIn(payment, route));
        if (directions.length === 0) return found;
        narrowed = without(narrowed, { directions });
      }
      return undefined;
    };
    const best = detours.length === 0 ? plain : findWithout(detours);
    if (best === undefined) return { type: 'routeBusy' };
    const shortChannelId = busy.find((id) => best.parts.some(({ route }) => route.hops[0]?.shortChannelId === id));
    if (shortChannelId === undefined) return routesFound(best);
    // A failed search is the slowest case, so search again only if we have a usable channel that is not busy.
    if ([...directory.channels()].filter(({ isUsable }) => isUsable).length > busy.length) {
      const other = findWithout([...detours, { channels: busy }]);
      if (other !== undefined) return routesFound(other);
    }
    return { type: 'channelFull', shortChannelId };
  } catch (error) {
    // An invoice may ask for more than any route can give, such as a time lock of 2^32 blocks.
    if (!(error instanceof RunnelError)) throw error;
    return { type: 'noRoute', failure: { code: error.code, message: error.message } };
  }
}

/** Returns the event for a payment that cannot wait for this channel any longer, with the reason for the wait. */
export const giveUp = (directory: ChannelDirectory, shortChannelId: bigint): PaymentEvent => ({
  type: 'giveUp',
  isChainOld: directory.isChainOld(),
  isPeerOffline: directory.byShortChannelId(shortChannelId)?.isOffline === true,
});

const without = (request: RouteRequest, exclude: Exclusions): RouteRequest =>
  withAdvice(request, { retry: true, exclude });

/**
 * Returns whether more gossip could yield a route. Gossip cannot help if the search failed because of our own channels
 * (see `causeOf`).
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

/** Returns the router's request for the remaining amount: the payment's amount minus the parts in flight. */
function requestForRest(request: RouteRequest, data: PaymentData): RouteRequest {
  return requestBeside(
    { ...request, amountMsat: data.amountMsat },
    outstanding(data).map(({ route }) => route),
  );
}

/**
 * Bases expiries on the current height, or on the payee's height if that is higher (`RetryAdvice.blockHeight`). The
 * limit on how long funds are locked is always measured from our own height.
 */
function requestAt(request: RouteRequest, height: number): RouteRequest {
  const blockHeight = Math.max(height, request.blockHeight);
  const maxTotalCltvDelta = (request.maxTotalCltvDelta ?? MAX_HTLC_CLTV) - (blockHeight - height);
  return { ...request, blockHeight, maxTotalCltvDelta: Math.max(maxTotalCltvDelta, 0) };
}

/** Subtracts the amounts and fees of the routes in flight from a request, and reserves the liquidity that they use. */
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
 * since they track their liquidity themselves.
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
