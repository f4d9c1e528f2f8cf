/**
 * Payments over routes that the caller gives. All parts with one hash belong to one payment, whose amount is the total
 * that the payee expects. The node never retries a part, and never has more than that total in flight.
 */
import { equals } from 'uint8arrays';
import { outstanding } from '../../../../machines/payment/payment.machine.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { sumOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { DEFAULT_EXPIRY_MARGIN, MAX_HTLC_CLTV, type RouteRequest } from '../../routing/route-request.ts';
import { PaymentError, stillInFlight } from '../errors.ts';
import { checkAmount } from '../receiving/invoice-maker.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import type { LivePayment } from './live-payment.ts';
import type { PaymentPlan } from './payment-request.ts';

/** The HTLC that a node receives over a channel. */
export interface GivenHop {
  readonly nodeId: NodeId;
  readonly shortChannelId: bigint;
  readonly amountMsat: Msat;
  readonly cltvExpiry: number;
}

/** Makes a route of the caller's HTLCs. Throws `PaymentError` if the route is unsafe or breaks the request's limits. */
export function routeOfHops(
  hops: readonly GivenHop[],
  limits: RouteRequest,
  directory: ChannelDirectory,
  self: NodeId,
): Route {
  const [first, last] = [hops[0], hops.at(-1)];
  if (first === undefined || last === undefined) throw routeInvalid('expected a route of at least one hop');
  if (last.nodeId !== limits.payee)
    throw routeInvalid(`expected a route to ${limits.payee}, got one to ${last.nodeId}`);
  if (hops.slice(0, -1).some(({ nodeId }) => nodeId === self))
    throw routeInvalid('the route passes through this node, which would pay a forwarding fee to itself');
  checkAmount(last.amountMsat);
  if (directory.byShortChannelId(first.shortChannelId)?.peer !== first.nodeId)
    throw routeInvalid(
      `this node has no channel ${formatScid(first.shortChannelId)} with ${first.nodeId}, the first hop`,
    );
  const height = directory.currentHeight();
  // The peer could keep an HTLC that is about to expire, and so make us force close the channel.
  if (last.cltvExpiry < height + DEFAULT_EXPIRY_MARGIN)
    throw routeInvalid(
      `the last HTLC would expire at block ${last.cltvExpiry}, and the chain is at ${height}: find a new route`,
    );
  const { maxFeeMsat, maxTotalCltvDelta = MAX_HTLC_CLTV } = limits;
  const route: Route = {
    hops: hops.map(({ nodeId, shortChannelId, amountMsat, cltvExpiry }, index) => {
      const next = hops[index + 1] ?? last;
      if (next.amountMsat > amountMsat || next.cltvExpiry > cltvExpiry)
        throw routeInvalid(`hop ${index + 2} has a larger amount or a later expiry than the hop before it`);
      const forwarded = { amountToForwardMsat: next.amountMsat, outgoingCltvExpiry: next.cltvExpiry };
      return { nodeId, shortChannelId, feeMsat: amountMsat - next.amountMsat, ...forwarded };
    }),
    amountMsat: last.amountMsat,
    totalAmountMsat: first.amountMsat,
    totalFeeMsat: first.amountMsat - last.amountMsat,
    cltvExpiry: first.cltvExpiry,
    totalCltvDelta: first.cltvExpiry - height,
  };
  if (route.totalFeeMsat > maxFeeMsat)
    throw routeInvalid(
      `the route costs ${formatMsat(route.totalFeeMsat)}, and the fee limit (--max-fee) is ${formatMsat(maxFeeMsat)}`,
    );
  if (route.totalCltvDelta > maxTotalCltvDelta)
    throw routeInvalid(
      `the route locks funds for ${route.totalCltvDelta} blocks, and the limit is ${maxTotalCltvDelta}`,
    );
  return route;
}

/** Throws `PaymentError` unless the plan's amount may be sent in a part of `partMsat`. */
export function checkPartAmount({ amountMsat, search }: PaymentPlan, partMsat: Msat): void {
  if (partMsat > amountMsat)
    throw routeInvalid(`expected a part of at most the total, ${formatMsat(amountMsat)}, got ${formatMsat(partMsat)}`);
  if (partMsat < amountMsat && search.maxParts === 1)
    throw routeInvalid(
      `the part is less than the total, ${formatMsat(amountMsat)}, but MPP needs a payment secret and a payee that supports it`,
    );
}

/** Throws `PaymentError` `payment_in_flight` unless a further part may join a payment that is in flight. */
export function checkFurtherPart(payment: LivePayment, plan: PaymentPlan, route: Route): void {
  const { state, data } = payment.actor;
  if (state !== 'guided' || payment.tokenId !== plan.tokenId) throw stillInFlight(payment.key);
  const [secret, given] = [payment, plan].map(({ search }) => search.details.paymentSecret ?? new Uint8Array());
  if (
    payment.payee !== plan.payee ||
    data.amountMsat !== plan.amountMsat ||
    !equals(secret as Uint8Array, given as Uint8Array)
  )
    throw stillInFlight(payment.key, 'with another payee, total or payment secret');
  const sentMsat = sumOf(outstanding(data).map((part) => part.route.amountMsat));
  if (sentMsat + route.amountMsat > data.amountMsat)
    throw stillInFlight(payment.key, `and only ${formatMsat(data.amountMsat - sentMsat)} of its total is left to send`);
  if (data.parts.length >= data.maxAttempts)
    throw stillInFlight(payment.key, `and has made ${data.maxAttempts} attempts, the limit`);
}

export const routeInvalid = (message: string): PaymentError => new PaymentError('route_invalid', message);
