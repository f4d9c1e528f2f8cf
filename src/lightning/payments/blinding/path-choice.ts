/** Selects the channels for blinded paths to this node. See docs/payments/blinded-paths.md for their privacy. */
import { minOf, sumOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import type { ChannelDirectory, InboundChannel, OwnChannel } from '../directory.ts';

/** The channels of one blinded path, from the introduction node to this node. */
export interface Approach {
  /** Empty for the path that begins at this node. */
  readonly channels: readonly InboundChannel[];
  /** The current inbound liquidity of the last channel. Undefined if it should not limit the path. */
  readonly receivableMsat: Msat | undefined;
}

export interface PathWish {
  readonly self: NodeId;
  /** Undefined where the payer chooses the amount. */
  readonly amountMsat: Msat | undefined;
  readonly hiding: Hiding;
}

/**
 * How important it is to hide this node.
 *
 * - `required`: we are never the introduction node, even if the alternatives are less private or hard to reach.
 * - `wanted`: we prefer other introduction nodes, as long as payers can reach them.
 * - `useless`: the payer already knows this node, so a path through a peer would only add a fee.
 */
export type Hiding = 'required' | 'wanted' | 'useless';

type Directory = Pick<ChannelDirectory, 'channels' | 'channelsInto' | 'hasRouteBlinding'>;

interface Entrance {
  readonly channel: InboundChannel;
  readonly own: OwnChannel;
}

/** This many paths give the payer a choice and still fit a QR code. We add more if the amount needs more channels. */
const USUAL_PATHS = 3;
const MAX_PATHS = 6;
/** We skip peers whose policy exceeds these limits. Payments would fail, and the aggregated policy could overflow. */
const PEER_LIMITS = { feeBaseMsat: 1e9, feeProportionalMillionths: 1e9, cltvExpiryDelta: 1_008 };
/**
 * A path is extended by a third party's channel only within these limits, since the payer cannot avoid that channel.
 */
const STRANGER_LIMITS = { feeBaseMsat: 10_000, feeProportionalMillionths: 5_000, cltvExpiryDelta: 288 };

/** Selects the routes to this node. The result is empty only if hiding is required and no peer is suitable. */
export function chooseApproaches(directory: Directory, wish: PathWish): Approach[] {
  const { self, amountMsat, hiding } = wish;
  const all = entrances(directory, amountMsat);
  const isDirect = hiding === 'useless' && announcedRoomMsat(all) >= (amountMsat ?? 1n);
  const open = isDirect ? [] : firstOf(all, MAX_PATHS, ({ own }) => isReachable(directory, own.peer, [self]));
  if (open.length > 0) return approachesOver(directory, open, wish);
  if (hiding === 'required') return approachesOver(directory, all.slice(0, MAX_PATHS), wish);
  // Payers cannot find unannounced channels in gossip, so these channels get paths, which act as route hints.
  const unannounced = all.filter(({ own }) => !isInGossip(own)).slice(0, USUAL_PATHS - 1);
  // If we offer a path that starts at this node, lnd ignores all others. Without an announced channel, only our direct
  // peers could then pay.
  const isUnreachable = ![...directory.channels()].some((own) => isInGossip(own) && !own.isDisabled);
  if (hiding === 'wanted' && isUnreachable && all.length > 0)
    return approachesOver(directory, all.slice(0, MAX_PATHS), wish);
  return [{ channels: [], receivableMsat: undefined }, ...approachesOver(directory, unannounced, wish)];
}

/** Returns whether gossip shows the channel as usable for payments to us. */
const isInGossip = (own: OwnChannel): boolean => own.isAnnounced && own.isDisabledByPeer !== true;

/**
 * Returns the inbound liquidity of our announced channels, which limits a path that starts at this node. That path must
 * be able to carry the whole amount: lnd ignores all other paths, and Core Lightning's `pay` uses only the first.
 */
const announcedRoomMsat = (entrances: readonly Entrance[]): Msat =>
  sumOf(entrances.filter(({ own }) => isInGossip(own) && own.isUsable).map(({ own }) => own.receivableMsat));

/**
 * First adds paths that start at our peers until they cover the amount, since we know the liquidity of only our own
 * channels. Any further paths start one hop before a peer where possible.
 */
function approachesOver(directory: Directory, entrances: readonly Entrance[], wish: PathWish): Approach[] {
  let missingMsat = wish.amountMsat ?? 1n;
  const needed = entrances.filter(({ own, channel }) => {
    const isNeeded = missingMsat > 0n;
    missingMsat -= roundedDown(minOf(own.receivableMsat, channel.htlcMaximumMsat));
    return isNeeded;
  });
  // If we lack inbound liquidity, do not limit the paths by it, since more may arrive before the payment.
  const over = ({ own }: Entrance, channels: readonly InboundChannel[]): Approach => ({
    channels,
    receivableMsat: missingMsat > 0n ? undefined : own.receivableMsat,
  });
  const approaches = needed.map((entrance) => over(entrance, [entrance.channel]));
  for (const entrance of [...entrances.slice(needed.length), ...needed]) {
    if (approaches.length >= USUAL_PATHS) break;
    const before = channelBefore(directory, entrance.own.peer, wish);
    if (before !== undefined) approaches.push(over(entrance, [before, entrance.channel]));
    else if (!needed.includes(entrance)) approaches.push(over(entrance, [entrance.channel]));
  }
  return approaches;
}

/** Returns our channels that can be the last hop of a path: usable channels first, then by inbound liquidity. */
function entrances(directory: Directory, amountMsat: Msat | undefined): Entrance[] {
  const all = [...directory.channels()].flatMap((own): Entrance[] => {
    const { peer, inbound, inboundLimits, isDisabled } = own;
    if (isDisabled || inbound === undefined || inboundLimits === undefined) return [];
    const channel = { from: peer, ...inbound, ...inboundLimits };
    return isFit(channel, PEER_LIMITS, amountMsat) && directory.hasRouteBlinding(peer) ? [{ own, channel }] : [];
  });
  const liquid = all.filter(({ own, channel }) => own.receivableMsat > channel.htlcMinimumMsat);
  return (liquid.length > 0 ? liquid : all).sort(
    ({ own: a }, { own: b }) => Number(b.isUsable) - Number(a.isUsable) || Number(b.receivableMsat - a.receivableMsat),
  );
}

/**
 * Finds the largest channel into a peer that can be the first hop of a path. The choice is deterministic, since every
 * additional introduction node that a payer sees helps to locate this node.
 */
function channelBefore(directory: Directory, peer: NodeId, { self, amountMsat }: PathWish): InboundChannel | undefined {
  return directory
    .channelsInto(peer)
    .filter((channel) => channel.from !== self && isFit(channel, STRANGER_LIMITS, amountMsat))
    .filter(({ htlcMaximumMsat }) => htlcMaximumMsat >= 2n * (amountMsat ?? 1n))
    .sort((a, b) => Number(b.htlcMaximumMsat - a.htlcMaximumMsat) || Number(a.shortChannelId - b.shortChannelId))
    .find(({ from }) => directory.hasRouteBlinding(from) && isReachable(directory, from, [self, peer]));
}

/** Returns whether a node has an inbound channel from any node that is not in `behind`. */
const isReachable = (directory: Directory, nodeId: NodeId, behind: readonly NodeId[]): boolean =>
  directory.channelsInto(nodeId).some(({ from }) => !behind.includes(from));

const isFit = (channel: InboundChannel, limits: typeof PEER_LIMITS, amountMsat: Msat | undefined): boolean =>
  channel.feeBaseMsat <= limits.feeBaseMsat &&
  channel.feeProportionalMillionths <= limits.feeProportionalMillionths &&
  channel.cltvExpiryDelta <= limits.cltvExpiryDelta &&
  channel.htlcMinimumMsat <= minOf(channel.htlcMaximumMsat, amountMsat ?? channel.htlcMaximumMsat);

/** Rounds down to one significant digit, so that a path's maximum reveals neither a balance nor a channel's limit. */
export function roundedDown(amountMsat: Msat): Msat {
  const unit = 10n ** BigInt(amountMsat.toString().length - 1);
  return amountMsat - (amountMsat % unit);
}

/**
 * Returns the first `count` items that pass a test. The test is expensive, so it is skipped for the remaining items.
 */
function firstOf<T>(items: readonly T[], count: number, passes: (item: T) => boolean): T[] {
  const found: T[] = [];
  for (const item of items) if (found.length < count && passes(item)) found.push(item);
  return found;
}
