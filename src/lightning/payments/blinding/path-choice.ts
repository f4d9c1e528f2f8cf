/**
 * Selects the channels for blinded paths to this node. docs/payments/blinded-paths.md explains how much privacy the
 * paths provide.
 */
import { isSurcharge } from '../../../../protocols/gossip/inbound-fee.ts';
import { minOf, sumOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { isInGossip } from '../receiving/route-hints.ts';
import type { ChannelDirectory, InboundChannel, OwnChannel } from '../switch/directory.ts';

/** The channels of one blinded path, in order from the introduction node to our own node. */
export interface InboundRoute {
  /** Empty if our own node is the introduction node. */
  readonly channels: readonly InboundChannel[];
  /**
   * The current inbound liquidity of the path's last channel. The path's HTLC maximum is capped at this amount. If
   * undefined, no such cap applies.
   */
  readonly receivableMsat: Msat | undefined;
}

export interface PathRequest {
  readonly self: NodeId;
  /** Undefined if the payer chooses the amount. */
  readonly amountMsat: Msat | undefined;
  readonly hiding: Hiding;
}

/**
 * How important it is to hide this node.
 *
 * - `required`: we are never the introduction node, even if the paths through our peers offer little privacy or are
 *   hard to reach.
 * - `wanted`: we prefer other introduction nodes, as long as payers can reach them.
 * - `useless`: the payer already knows this node, so a path through a peer would only add a fee.
 */
export type Hiding = 'required' | 'wanted' | 'useless';

type Directory = Pick<ChannelDirectory, 'inboundCandidates' | 'channelsInto' | 'hasRouteBlinding'>;

interface LastHop {
  readonly channel: InboundChannel;
  readonly own: OwnChannel;
}

/**
 * The usual number of blinded paths in an invoice. This number gives the payer a choice, and keeps the invoice small
 * enough for a QR code. We add more paths if we need more channels to receive the amount.
 */
const USUAL_PATHS = 3;
const MAX_PATHS = 6;
/**
 * We build no blinded path through a peer whose fees or CLTV delta exceed these limits. Payments through such a peer
 * would fail, and the path's aggregated policy could overflow.
 */
const PEER_LIMITS = { feeBaseMsat: 1e9, feeProportionalMillionths: 1e9, cltvExpiryDelta: 1_008 };
/**
 * The maximum fees and CLTV delta of a third-party channel in our blinded paths. We skip channels that exceed these
 * limits, because the payer cannot route around an expensive channel inside a blinded path.
 */
const THIRD_PARTY_LIMITS = { feeBaseMsat: 10_000, feeProportionalMillionths: 5_000, cltvExpiryDelta: 288 };

/**
 * Selects the routes for an invoice's blinded paths. The result is empty only if this node must stay hidden and no peer
 * is suitable.
 */
export function chooseInboundRoutes(directory: Directory, request: PathRequest): InboundRoute[] {
  const { self, amountMsat, hiding } = request;
  const all = lastHops(directory, amountMsat);
  const isDirect = hiding === 'useless' && announcedRoomMsat(all) >= (amountMsat ?? 1n);
  const open = isDirect ? [] : firstOf(all, MAX_PATHS, ({ own }) => isReachable(directory, own.peer, [self]));
  if (open.length > 0) return routesOver(directory, open, request);
  if (hiding === 'required') return routesOver(directory, all.slice(0, MAX_PATHS), request);
  // Payers cannot find unannounced channels in gossip. Add blinded paths over those channels, to serve as route hints.
  const unannounced = all.filter(({ own }) => !isInGossip(own)).slice(0, USUAL_PATHS - 1);
  // If we have no announced channel, avoid a path that starts at this node. Only our direct peers could reach such a
  // path. An lnd payer that is not our peer would be unable to pay at all, because lnd ignores all other paths when one
  // path starts at the payee.
  const isUnreachable = !directory.inboundCandidates(() => true).some(isInGossip);
  if (hiding === 'wanted' && isUnreachable && all.length > 0)
    return routesOver(directory, all.slice(0, MAX_PATHS), request);
  return [{ channels: [], receivableMsat: undefined }, ...routesOver(directory, unannounced, request)];
}

/**
 * Returns the inbound liquidity of our announced channels. This is the most that we can receive over a blinded path
 * that starts at this node.
 *
 * Such a path must be able to carry the whole payment, because some payers will use no other path. lnd ignores all
 * other paths when one path starts at the payee, and Core Lightning's `pay` uses only the first path.
 */
const announcedRoomMsat = (lastHops: readonly LastHop[]): Msat =>
  sumOf(lastHops.filter(({ own }) => isInGossip(own) && own.isUsable).map(({ own }) => own.receivableMsat));

/**
 * Builds the routes in two steps:
 * 1. Add routes that start at our peers, until together they can carry the amount. These routes use only our own
 *    channels, because we do not know the liquidity of other channels.
 * 2. Add more routes, up to `USUAL_PATHS`. Where possible, these start at a neighbour of one of our peers.
 */
function routesOver(directory: Directory, lastHops: readonly LastHop[], request: PathRequest): InboundRoute[] {
  let missingMsat = request.amountMsat ?? 1n;
  const needed = lastHops.filter(({ own, channel }) => {
    const isNeeded = missingMsat > 0n;
    missingMsat -= roundedDown(minOf(own.receivableMsat, channel.htlcMaximumMsat));
    return isNeeded;
  });
  // If we lack the inbound liquidity for the whole amount, do not cap each path's HTLC maximum at our current
  // liquidity. We may gain more liquidity before the payment arrives.
  const over = ({ own }: LastHop, channels: readonly InboundChannel[]): InboundRoute => ({
    channels: channels.map((channel, index) => withSurcharge(directory, channel, channels[index - 1]?.from, request)),
    receivableMsat: missingMsat > 0n ? undefined : own.receivableMsat,
  });
  const routes = needed.map((lastHop) => over(lastHop, [lastHop.channel]));
  for (const lastHop of [...lastHops.slice(needed.length), ...needed]) {
    if (routes.length >= USUAL_PATHS) break;
    const before = channelBefore(directory, lastHop.own.peer, request);
    if (before !== undefined) routes.push(over(lastHop, [before, lastHop.channel]));
    else if (!needed.includes(lastHop)) routes.push(over(lastHop, [lastHop.channel]));
  }
  return routes;
}

/**
 * Returns our channels that can be the last hop of a blinded path. Currently usable channels come before unusable ones.
 * Within each group, the channel with the most inbound liquidity comes first.
 */
function lastHops(directory: Directory, amountMsat: Msat | undefined): LastHop[] {
  const asLastHop = (own: OwnChannel): LastHop[] => {
    const { peer, inbound, inboundLimits } = own;
    if (inbound === undefined || inboundLimits === undefined) return [];
    const channel = { from: peer, ...inbound, ...inboundLimits };
    return isFit(channel, PEER_LIMITS, amountMsat) && directory.hasRouteBlinding(peer) ? [{ own, channel }] : [];
  };
  const all = directory.inboundCandidates((own) => asLastHop(own).length > 0, amountMsat).flatMap(asLastHop);
  const liquid = all.filter(({ own, channel }) => own.receivableMsat > channel.htlcMinimumMsat);
  return (liquid.length > 0 ? liquid : all).sort(
    ({ own: a }, { own: b }) => Number(b.isUsable) - Number(a.isUsable) || Number(b.receivableMsat - a.receivableMsat),
  );
}

/**
 * Returns the largest channel into `peer` that is suitable as the first hop of a path. For privacy, we make the same
 * choice every time. If the choice varied, a payer could collect many introduction nodes from our invoices, and use
 * them to locate this node.
 */
function channelBefore(
  directory: Directory,
  peer: NodeId,
  { self, amountMsat }: PathRequest,
): InboundChannel | undefined {
  return directory
    .channelsInto(peer)
    .filter(
      (channel) => channel.from !== self && isFit(channel, THIRD_PARTY_LIMITS, amountMsat) && isAffordable(channel),
    )
    .filter(({ htlcMaximumMsat }) => htlcMaximumMsat >= 2n * (amountMsat ?? 1n))
    .sort((a, b) => Number(b.htlcMaximumMsat - a.htlcMaximumMsat) || Number(a.shortChannelId - b.shortChannelId))
    .find(({ from }) => directory.hasRouteBlinding(from) && isReachable(directory, from, [self, peer]));
}

/**
 * Adds to a channel's fee the highest inbound surcharge that its node asks for on the channels from the node `previous`,
 * or on any channel if it is the introduction node. Inside a blinded path a node keeps only the fee that we write into
 * the path, so the payer cannot add the surcharge. Discounts are left out, since they depend on the payer's route.
 */
function withSurcharge(
  directory: Directory,
  channel: InboundChannel,
  previous: NodeId | undefined,
  { self }: PathRequest,
): InboundChannel {
  let [baseMsat, rate] = [0, 0];
  for (const entry of directory.channelsInto(channel.from)) {
    const isOnTheWay = previous === undefined ? entry.from !== self : entry.from === previous;
    if (!isOnTheWay || !isSurcharge(entry.feeOnArrival) || !isAffordable(entry)) continue;
    baseMsat = Math.max(baseMsat, entry.feeOnArrival.baseMsat);
    rate = Math.max(rate, entry.feeOnArrival.proportionalMillionths);
  }
  // The inbound rate also applies to the outbound fee.
  const raised = (value: number): number => value + Math.ceil((value * rate) / 1e6);
  return {
    ...channel,
    feeBaseMsat: raised(channel.feeBaseMsat) + baseMsat,
    feeProportionalMillionths: raised(channel.feeProportionalMillionths) + rate,
  };
}

/** Every payer would pay a surcharge that a path allows for, so paths do not allow for a prohibitive one. */
const isAffordable = ({ feeOnArrival }: InboundChannel): boolean =>
  (feeOnArrival?.baseMsat ?? 0) <= THIRD_PARTY_LIMITS.feeBaseMsat &&
  (feeOnArrival?.proportionalMillionths ?? 0) <= THIRD_PARTY_LIMITS.feeProportionalMillionths;

/** Returns true if `nodeId` has a channel from at least one node that is not listed in `behind`. */
const isReachable = (directory: Directory, nodeId: NodeId, behind: readonly NodeId[]): boolean =>
  directory.channelsInto(nodeId).some(({ from }) => !behind.includes(from));

const isFit = (channel: InboundChannel, limits: typeof PEER_LIMITS, amountMsat: Msat | undefined): boolean =>
  channel.feeBaseMsat <= limits.feeBaseMsat &&
  channel.feeProportionalMillionths <= limits.feeProportionalMillionths &&
  channel.cltvExpiryDelta <= limits.cltvExpiryDelta &&
  channel.htlcMinimumMsat <= minOf(channel.htlcMaximumMsat, amountMsat ?? channel.htlcMaximumMsat);

/**
 * Rounds an amount down to one significant digit. This keeps a blinded path's HTLC maximum from revealing the exact
 * balance or HTLC limit of a channel.
 */
export function roundedDown(amountMsat: Msat): Msat {
  const unit = 10n ** BigInt(amountMsat.toString().length - 1);
  return amountMsat - (amountMsat % unit);
}

/**
 * Returns the first `count` items for which `passes` returns true. `passes` is expensive, so we stop calling it once we
 * have enough items.
 */
function firstOf<T>(items: readonly T[], count: number, passes: (item: T) => boolean): T[] {
  const found: T[] = [];
  for (const item of items) if (found.length < count && passes(item)) found.push(item);
  return found;
}
