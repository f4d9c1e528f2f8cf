import type { NodeId } from '../../../protocols/units.ts';
import type { FundingCheck } from './funding-check.ts';
import type { GossipLimits } from './limits.ts';
import { timeOfUpdate } from './rules.ts';
import type { GossipStore } from './store.ts';
import { WANT } from './sync-messages.ts';
import { UNKNOWN_TIMESTAMP, type SyncOffer } from './sync-offer.ts';

/** Lists the messages that this node lacks about one channel that a peer offers. */
export interface Want {
  readonly shortChannelId: bigint;
  /** The messages to ask for, as BOLT 7's `encoded_query_flags`. */
  readonly flags: bigint;
  /** The channels and nodes that the messages are about. No other peer is asked about them meanwhile. */
  readonly subjects: readonly (bigint | NodeId)[];
}

/** Returns the messages that this node lacks about the channel at an index of an offer, or undefined if it has all. */
export type Wanted = (index: number) => Want | undefined;

/**
 * Chooses the announcements and updates of channels to ask for: unknown ones, and newer ones with other content.
 *
 * Most updates in a network only repeat the content of the one before. A repeated update is wanted once ours is halfway
 * to being stale. The same holds for an update whose time the peer does not give, since BOLT 9's `gossip_queries_ex` is
 * optional. A channel that the chain did not know a moment ago is not wanted.
 * A trusted peer is asked about the channels of strangers later: see `unconfirmedChannels`.
 */
export function wantedChannels(
  offer: SyncOffer,
  store: GossipStore,
  funding: Pick<FundingCheck, 'isEmpty'>,
  limits: GossipLimits,
  nowSeconds: number,
  isTrusted = false,
): Wanted {
  const oldest = nowSeconds - limits.staleAfterSeconds;
  const newest = nowSeconds + limits.maxFutureSeconds;
  const ageing = nowSeconds - limits.staleAfterSeconds / 2;
  return (index) => {
    const shortChannelId = offer.shortChannelIds[index] ?? 0n;
    const known = store.channel(shortChannelId);
    if (isTrusted && known?.evidence === 'stranger') return undefined;
    const isKnown = known !== undefined;
    if (!isKnown && funding.isEmpty(shortChannelId)) return undefined;
    const theirs = [offer.timestamps[2 * index] ?? 0, offer.timestamps[2 * index + 1] ?? 0] as const;
    // If either side has been silent for two weeks, the channel would be pruned at once. A time of 0 means that there
    // is no update, perhaps because the channel is new.
    if (!isKnown && theirs.some((timestamp) => timestamp !== 0 && timestamp < oldest)) return undefined;
    let flags = isKnown ? 0n : WANT.announcement;
    for (const direction of [0, 1] as const) {
      const ours = timeOfUpdate(shortChannelId, direction, { store, limits, nowSeconds }) ?? 0;
      const isUntold = theirs[direction] === UNKNOWN_TIMESTAMP;
      const isSame =
        isKnown &&
        (isUntold || offer.checksums[2 * index + direction] === store.updateChecksum(shortChannelId, direction));
      // An update with a time outside these limits would be refused.
      const isTimely = isUntold || (theirs[direction] >= oldest && theirs[direction] <= newest);
      const isWanted = theirs[direction] > ours && isTimely && !(isSame && ours >= ageing);
      if (isWanted) flags |= WANT.updates[direction];
    }
    return flags === 0n ? undefined : { shortChannelId, flags, subjects: [shortChannelId] };
  };
}

/**
 * Chooses the channels that only strangers have announced to a light node. A trusted peer is asked for them, since the
 * strangers may have taken the ids of real channels.
 */
export function unconfirmedChannels(offer: SyncOffer, store: GossipStore): Wanted {
  const flags = WANT.announcement | WANT.updates[0] | WANT.updates[1];
  return (index) => {
    const shortChannelId = offer.shortChannelIds[index] ?? 0n;
    const isWanted = store.channel(shortChannelId)?.evidence === 'stranger';
    return isWanted ? { shortChannelId, flags, subjects: [shortChannelId] } : undefined;
  };
}

/**
 * Returns the turn of a want, from 0 to 2. A payment can do with an old policy, but not without a channel. So unknown
 * channels come first, and those without any update last, since no route can take them.
 */
export function turnOf({ flags }: Want): 0 | 1 | 2 {
  if (flags === WANT.announcement) return 2;
  return (flags & WANT.announcement) === 0n ? 1 : 0;
}

/**
 * Counts the channels of an offer that are unknown here, or whose updates are all halfway to being stale. For a trusted
 * peer, those that only strangers have announced count as unknown.
 */
export function countLacking(
  { shortChannelIds }: SyncOffer,
  store: GossipStore,
  limits: GossipLimits,
  nowSeconds: number,
  isTrusted: boolean,
): number {
  const { graph } = store;
  const ageing = nowSeconds - limits.staleAfterSeconds / 2;
  const isLacking = (scid: bigint): boolean => {
    const evidence = store.channel(scid)?.evidence;
    if (evidence === undefined || (isTrusted && evidence === 'stranger')) return true;
    const newest = Math.max(graph.timestamp(scid, 0), graph.timestamp(scid, 1));
    return newest > 0 && newest < ageing;
  };
  return shortChannelIds.reduce((count, scid) => count + Number(isLacking(scid)), 0);
}

/** Counts the channels of an offer that have an update here that is not stale. */
export function countCurrent(
  { shortChannelIds }: SyncOffer,
  { graph }: GossipStore,
  limits: GossipLimits,
  nowSeconds: number,
): number {
  const oldest = nowSeconds - limits.staleAfterSeconds;
  const isCurrent = (scid: bigint): boolean =>
    graph.channelIndex(scid) !== undefined && Math.max(graph.timestamp(scid, 0), graph.timestamp(scid, 1)) >= oldest;
  return shortChannelIds.reduce((count, scid) => count + Number(isCurrent(scid)), 0);
}

/**
 * Chooses the announcements of nodes to ask for, each through one of the node's channels. These are the nodes without
 * an announcement here, and those whose turn it is to be asked for again (`NodeRounds`). Nodes in `asked` are left out.
 *
 * `needsUpdate` leaves out channels without updates. lnd tells of no node through those, and sends the channel again.
 */
export function wantedNodes(
  offer: SyncOffer,
  store: GossipStore,
  isTheirTurn: (nodeId: NodeId) => boolean,
  asked: ReadonlySet<bigint | NodeId>,
  needsUpdate: boolean,
): Wanted {
  return (index) => {
    const shortChannelId = offer.shortChannelIds[index] ?? 0n;
    const channel = store.graph.channel(shortChannelId);
    if (channel === undefined) return undefined;
    if (needsUpdate && offer.timestamps[2 * index] === 0 && offer.timestamps[2 * index + 1] === 0) return undefined;
    const ends = [channel.nodeId1, channel.nodeId2] as const;
    let flags = 0n;
    const subjects: NodeId[] = [];
    for (const direction of [0, 1] as const) {
      const nodeId = ends[direction];
      if (asked.has(nodeId) || (store.nodeTimestamp(nodeId) !== undefined && !isTheirTurn(nodeId))) continue;
      flags |= WANT.nodes[direction];
      subjects.push(nodeId);
    }
    return flags === 0n ? undefined : { shortChannelId, flags, subjects };
  };
}
