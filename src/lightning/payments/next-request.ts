import { outstanding, type PaymentData } from '../../../machines/payment/payment.ts';
import type { Route } from '../../../machines/payment/route.ts';
import type { Msat } from '../../../protocols/units.ts';
import { edgeOfPath } from '../routing/blinded/blinded-tail.ts';
import { directionOf } from '../routing/graph/channel.ts';
import { htlcsOf } from '../routing/hop-payloads.ts';
import { MAX_HTLC_CLTV, type ReservedLiquidity, type RouteRequest } from '../routing/route-request.ts';

/** Returns the router's request for the part of a payment's amount that is not in flight. */
export function requestForRest(request: RouteRequest, data: PaymentData): RouteRequest {
  return requestBeside(
    { ...request, amountMsat: data.amountMsat },
    outstanding(data).map(({ route }) => route),
  );
}

/**
 * Makes expiries count from the height of this attempt, or from the payee's height if the payee's chain is ahead of
 * ours (`RetryAdvice.blockHeight`). Either way our own chain limits how long funds are locked.
 */
export function requestAt(request: RouteRequest, height: number): RouteRequest {
  const blockHeight = Math.max(height, request.blockHeight);
  const maxTotalCltvDelta = (request.maxTotalCltvDelta ?? MAX_HTLC_CLTV) - (blockHeight - height);
  return { ...request, blockHeight, maxTotalCltvDelta: Math.max(maxTotalCltvDelta, 0) };
}

/** Reduces a request by the routes in use: by their amounts and fees, and by the liquidity that they hold. */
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

/** Returns what a route holds in other nodes' channels and in a blinded path. That of our own channels is known. */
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
