/**
 * Circular payments, which pay one of our own invoices: out over some of our channels, and back over others.
 *
 * The route does not decide where the money arrives, because the last peer may forward over any channel that it has
 * with us (BOLT 4, "Non-strict Forwarding"). We therefore check each HTLC when it returns.
 */
import type { PaymentPart } from '../../../../machines/payment/payment.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { maxOf, sumOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { directionOf } from '../../routing/graph/channel.ts';
import type { AttemptOutcome } from '../../routing/liquidity/interpret-outcome.ts';
import { MAX_HINT_HOPS, type Exclusions, type RouteRequest, type Steering } from '../../routing/route-request.ts';
import { mayLeaveBy } from '../../routing/steering.ts';
import { PaymentError } from '../errors.ts';
import { isInGossip } from '../receiving/route-hints.ts';
import type { PaymentSearch } from '../storage/payment-store.ts';
import type { ChannelDirectory, OwnChannel } from '../switch/directory.ts';
import type { LivePart } from './live-payment.ts';
import type { PartReport } from './part-outcome.ts';
import type { PaymentLimits, PaymentPlan } from './payment-request.ts';

/** A request for a rebalance, which is a circular payment of a new invoice in a single part. */
export interface RebalanceRequest extends Omit<PaymentLimits, 'maxParts'> {
  readonly amountMsat: Msat;
  readonly from?: bigint;
  readonly to?: bigint;
}

/** The failure code of a part that we refused, since it returned over a channel that the payment does not allow. */
export const WRONG_CHANNEL = 'wrong_channel';

/**
 * lnd picks one of its parallel channels at random. With two channels, this many attempts find the right one in 999 of
 * 1,000 payments. A refused attempt costs no fee.
 */
const MAX_WRONG_RETURNS = 10;

/** A rebalance's invoice is new, and only this node knows its preimage. A token can therefore lose only the fees. */
export const isRebalance = ({ request, paysCallersInvoice }: PaymentSearch): boolean =>
  request.circular === true && paysCallersInvoice !== true;

/** Returns the constraints of a rebalance. Throws `PaymentError` `circle_invalid`. */
export function steeringOfRebalance({ from, to, steering }: RebalanceRequest): Steering {
  if (from === undefined && to === undefined)
    throw invalid('expected an outgoing channel (--from), an incoming channel (--to), or both');
  if (from === to) throw invalid('expected two different channels, got the same one twice');
  return {
    ...steering,
    ...(from !== undefined && { firstChannels: [from] }),
    ...(to !== undefined && { lastChannels: [to] }),
  };
}

/**
 * Completes the plan for paying our own invoice, by deciding which channels the payment may leave and return over. No
 * channel serves for both. Throws `PaymentError` `circle_invalid` if the channels cannot do that.
 */
export function planCircle(plan: PaymentPlan, directory: ChannelDirectory): PaymentPlan {
  const { request, maxParts } = plan.search;
  return { ...plan, search: { ...plan.search, request: circleRequest(request, maxParts, directory) } };
}

/** Completes the request for a route back to this node, as `planCircle` does for a payment. */
export function circleRequest(request: RouteRequest, maxParts: number, directory: ChannelDirectory): RouteRequest {
  const { steering = {}, payee: self, amountMsat } = request;
  const { lastChannels, lastHop, avoidChannels, avoidNodes } = steering;
  const channels = [...directory.channels()].filter(({ isDisabled }) => !isDisabled);
  if (channels.length < 2)
    throw invalid(`a circular payment needs two open channels, and this node has ${channels.length}`);
  const leaving = chooseLeaving(channels, steering, directory);
  const returning = channels.filter(
    (channel) =>
      !leaving.has(channel) &&
      (lastHop ?? channel.peer) === channel.peer &&
      mayLeaveBy({ firstChannels: lastChannels, avoidChannels, avoidNodes }, channel),
  );
  if (leaving.size === 0 || returning.length === 0)
    throw invalid(
      `the constraints leave no channel for the payment to ${leaving.size === 0 ? 'leave' : 'return'} over`,
    );
  const roomsMsat = returning.map(({ receivableMsat }) => receivableMsat);
  const roomMsat = maxParts === 1 ? roomsMsat.reduce(maxOf) : sumOf(roomsMsat);
  if (roomMsat < amountMsat) throw noRoom(returning, roomMsat, amountMsat);
  const directions = returning.flatMap((channel) =>
    channel.receivableMsat < amountMsat ? { fromMsat: channel.receivableMsat + 1n, ...inboundEdge(channel, self) } : [],
  );
  const routeHints = returning
    .filter((channel) => !isInGossip(channel))
    .flatMap(({ peer, inbound }) => (inbound === undefined ? [] : [[{ nodeId: peer, ...inbound }]]))
    .slice(0, MAX_HINT_HOPS);
  const ends = { firstChannels: [...leaving].map(idOf), lastChannels: returning.map(idOf) };
  const circle = { circular: true, routeHints, exclude: { directions }, steering: { ...steering, ...ends } };
  return { ...request, ...circle };
}

/** Unless the caller has chosen an end of the circle, the payment leaves over the channel that can send the most. */
function chooseLeaving(
  channels: readonly OwnChannel[],
  steering: Steering,
  directory: ChannelDirectory,
): Set<OwnChannel> {
  const { firstChannels, lastChannels, lastHop } = steering;
  const allowed = channels.filter((each) => mayLeaveBy(steering, each) && lastChannels?.includes(idOf(each)) !== true);
  if (firstChannels !== undefined || lastChannels !== undefined) return new Set(allowed);
  const withOthers = allowed.filter(({ peer }) => lastHop !== undefined && peer !== lastHop);
  if (withOthers.length > 0) return new Set(withOthers);
  const freeMsat = ({ isUsable, channelIndex }: OwnChannel): Msat => (isUsable ? directory.freeMsat(channelIndex) : 0n);
  return new Set(allowed.toSorted((a, b) => Number(freeMsat(b) - freeMsat(a))).slice(0, 1));
}

/** Returns whether a part of a circular payment may arrive over this channel. */
export function mayReturnOver({ payment, part }: LivePart, channelIndex: number, directory: ChannelDirectory): boolean {
  const { request, guided } = payment.search;
  const channel = directory.byIndex(channelIndex);
  const isChannel = (id: bigint): boolean => directory.byShortChannelId(id)?.channelIndex === channelIndex;
  // A rebalance that an earlier version began has no list of channels.
  if (guided === undefined) return request.steering?.lastChannels?.some(isChannel) ?? true;
  const [before, last] = part.route.hops.slice(-2);
  if (last === undefined || channel?.peer !== before?.nodeId) return false;
  return isChannel(last.shortChannelId) || channel?.inbound?.shortChannelId === last.shortChannelId;
}

/**
 * We refuse a part that returns over the wrong channel with `temporary_channel_failure`, which we never send as the
 * payee of another payment. The failure is authenticated, so no other node can make it look like ours.
 */
export const isWrongReturn = ({ request }: PaymentSearch, outcome: AttemptOutcome): boolean =>
  request.circular === true &&
  outcome.type === 'failed' &&
  outcome.hopIndex === outcome.route.hops.length - 1 &&
  outcome.failure.type === 'temporary_channel_failure';

export function wrongReturnFailure({ route: { hops } }: PaymentPart): PartReport['failure'] {
  const shortChannelId = hops.at(-1)?.shortChannelId ?? 0n;
  const cause =
    `the last peer returned the money over channel ${formatScid(shortChannelId)} instead of the chosen one, so ` +
    'this node refused it and paid no fee';
  const advice = 'A peer may use any of its channels with this node. Try a smaller amount, or accept that channel';
  return { code: WRONG_CHANNEL, message: cause, cause, advice, shortChannelId };
}

/** The same route is tried again after a wrong return, until its last peer has had too many chances. */
export function exclusionsAfterWrongReturn({ payment, part }: LivePart, directory: ChannelDirectory): Exclusions {
  const lastPeerOf = ({ route }: PaymentPart): NodeId => route.hops.at(-2)?.nodeId ?? '';
  const peer = lastPeerOf(part);
  const earlier = payment.actor.data.parts.filter(
    (each) =>
      lastPeerOf(each) === peer && each.outcome?.kind === 'failed' && each.outcome.failure.code === WRONG_CHANNEL,
  );
  if (earlier.length + 1 < MAX_WRONG_RETURNS) return {};
  return { directions: directory.toPeer(peer).map((channel) => inboundEdge(channel, payment.payee)) };
}

const idOf = ({ shortChannelId }: OwnChannel): bigint => shortChannelId;

const inboundEdge = ({ inbound, shortChannelId, peer }: OwnChannel, self: NodeId) => ({
  shortChannelId: inbound?.shortChannelId ?? shortChannelId,
  direction: directionOf(peer, self),
});

function noRoom([first, other]: readonly OwnChannel[], roomMsat: Msat, amountMsat: Msat): PaymentError {
  const subject =
    first !== undefined && other === undefined
      ? `channel ${formatScid(first.shortChannelId)}`
      : 'the channels that the payment may return over';
  const message = `${subject} can receive at most ${formatMsat(roomMsat)}, but the amount is ${formatMsat(amountMsat)}`;
  return new PaymentError('circle_invalid', message, { receivableMsat: roomMsat });
}

const invalid = (message: string): PaymentError => new PaymentError('circle_invalid', message);
