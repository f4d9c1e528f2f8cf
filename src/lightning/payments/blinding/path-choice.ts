/** These functions choose the channels of the blinded paths that lead to this node. docs/payments/blinded-paths.md says what they hide. */
import { minOf, sumOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import type { ChannelDirectory, InboundChannel, OwnChannel } from '../directory.ts';

/** A payment comes to this node over these channels. The first one begins at the introduction node. */
export interface Approach {
  /** Empty for the path that begins at this node. */
  readonly channels: readonly InboundChannel[];
  /** The last channel can bring this much now. Undefined where that is not to limit the path. */
  readonly receivableMsat: Msat | undefined;
}

export interface PathWish {
  readonly self: NodeId;
  /** Undefined where the payer chooses the amount. */
  readonly amountMsat: Msat | undefined;
  readonly hiding: Hiding;
}

/**
 * With `required`, no path may begin at this node, even if the others hide it badly or few payers can reach them. With
 * `useless`, the payer knows the node, and a path through a peer would only cost a fee.
 */
export type Hiding = 'required' | 'wanted' | 'useless';

type Directory = Pick<ChannelDirectory, 'channels' | 'channelsInto' | 'hasRouteBlinding'>;

interface Entrance {
  readonly channel: InboundChannel;
  readonly own: OwnChannel;
}

/** So many paths give a payer a choice and still fit a QR code. An amount that needs more channels gets more. */
const USUAL_PATHS = 3;
const MAX_PATHS = 6;
/** A peer that asks for more than this could not be paid through, and its terms would overflow those of a path. */
const PEER_LIMITS = { feeBaseMsat: 1e9, feeProportionalMillionths: 1e9, cltvExpiryDelta: 1_008 };
/** A stranger's channel is put before a peer's only if it is this cheap, since the payer cannot go around it. */
const STRANGER_LIMITS = { feeBaseMsat: 10_000, feeProportionalMillionths: 5_000, cltvExpiryDelta: 288 };

/** Returns the ways to this node. There is none only if it must be hidden and has no peer that could do that. */
export function chooseApproaches(directory: Directory, wish: PathWish): Approach[] {
  const { self, amountMsat, hiding } = wish;
  const all = entrances(directory, amountMsat);
  const isDirect = hiding === 'useless' && announcedRoomMsat(all) >= (amountMsat ?? 1n);
  const open = isDirect ? [] : firstOf(all, MAX_PATHS, ({ own }) => isReachable(directory, own.peer, [self]));
  if (open.length > 0) return approachesOver(directory, open, wish);
  if (hiding === 'required') return approachesOver(directory, all.slice(0, MAX_PATHS), wish);
  // No payer could find an unannounced channel on its way to this node, so those get paths as they would get hints.
  const unannounced = all.filter(({ own }) => !isInGossip(own)).slice(0, USUAL_PATHS - 1);
  // lnd would keep only the path that begins at this node, which no stranger can reach without an announced channel.
  const isUnreachable = ![...directory.channels()].some((own) => isInGossip(own) && !own.isDisabled);
  if (hiding === 'wanted' && isUnreachable && all.length > 0)
    return approachesOver(directory, all.slice(0, MAX_PATHS), wish);
  return [{ channels: [], receivableMsat: undefined }, ...approachesOver(directory, unannounced, wish)];
}

/** Tells whether a payer who goes by gossip would use the channel. */
const isInGossip = (own: OwnChannel): boolean => own.isAnnounced && own.isDisabledByPeer !== true;

/**
 * Returns how much a stranger can bring over the path that begins at this node. That path must do for the whole amount:
 * lnd drops all others beside it, and Core Lightning's `pay` takes the first.
 */
const announcedRoomMsat = (entrances: readonly Entrance[]): Msat =>
  sumOf(entrances.filter(({ own }) => isInGossip(own) && own.isUsable).map(({ own }) => own.receivableMsat));

/**
 * Gives paths that begin at the peer to as many channels as the amount needs, since only their liquidity is known. The
 * other paths begin one node further away where they can.
 */
function approachesOver(directory: Directory, entrances: readonly Entrance[], wish: PathWish): Approach[] {
  let missingMsat = wish.amountMsat ?? 1n;
  const needed = entrances.filter(({ own, channel }) => {
    const isNeeded = missingMsat > 0n;
    missingMsat -= roundedDown(minOf(own.receivableMsat, channel.htlcMaximumMsat));
    return isNeeded;
  });
  // Liquidity may come before the payment does. Until then, limits by it would only make the invoice unpayable.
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

/** Returns our channels that a path may end with: first those whose peer is online, and those that can receive most. */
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
 * Finds the largest channel to a peer that can begin a path. The choice is not random: each further introduction node
 * that a payer sees would narrow down where this node is.
 */
function channelBefore(directory: Directory, peer: NodeId, { self, amountMsat }: PathWish): InboundChannel | undefined {
  return directory
    .channelsInto(peer)
    .filter((channel) => channel.from !== self && isFit(channel, STRANGER_LIMITS, amountMsat))
    .filter(({ htlcMaximumMsat }) => htlcMaximumMsat >= 2n * (amountMsat ?? 1n))
    .sort((a, b) => Number(b.htlcMaximumMsat - a.htlcMaximumMsat) || Number(a.shortChannelId - b.shortChannelId))
    .find(({ from }) => directory.hasRouteBlinding(from) && isReachable(directory, from, [self, peer]));
}

/** Tells whether payers can come to a node other than through the path that begins there. */
const isReachable = (directory: Directory, nodeId: NodeId, behind: readonly NodeId[]): boolean =>
  directory.channelsInto(nodeId).some(({ from }) => !behind.includes(from));

const isFit = (channel: InboundChannel, limits: typeof PEER_LIMITS, amountMsat: Msat | undefined): boolean =>
  channel.feeBaseMsat <= limits.feeBaseMsat &&
  channel.feeProportionalMillionths <= limits.feeProportionalMillionths &&
  channel.cltvExpiryDelta <= limits.cltvExpiryDelta &&
  channel.htlcMinimumMsat <= minOf(channel.htlcMaximumMsat, amountMsat ?? channel.htlcMaximumMsat);

/** Keeps the first digit of an amount, so that a path's limit shows neither a balance nor a channel's own limit. */
export function roundedDown(amountMsat: Msat): Msat {
  const unit = 10n ** BigInt(amountMsat.toString().length - 1);
  return amountMsat - (amountMsat % unit);
}

/** Returns the first items that pass a test. The test is costly, so it is spared the others. */
function firstOf<T>(items: readonly T[], count: number, passes: (item: T) => boolean): T[] {
  const found: T[] = [];
  for (const item of items) if (found.length < count && passes(item)) found.push(item);
  return found;
}
