import { equals } from 'uint8arrays';
import { RunnelError } from '../../../protocols/errors.ts';
import { decodeAddresses } from '../../../protocols/gossip/addresses.ts';
import { isDisabled, isDontForward, updateDirection } from '../../../protocols/gossip/channel-update.ts';
import { decodeGossip, signedHash, type GossipOf } from '../../../protocols/gossip/gossip-message.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Direction } from '../routing/graph/channel.ts';
import type { GossipLimits } from './limits.ts';
import type { GossipReason } from './outcome.ts';
import type { GossipStore } from './store.ts';

/** Holds the facts against which messages are checked. */
export interface Known {
  readonly store: GossipStore;
  readonly chainHash: Uint8Array;
  readonly limits: GossipLimits;
  readonly nowSeconds: number;
}

type Update = GossipOf<'channel_update'>;
type Announcement = GossipOf<'channel_announcement'>;
type Node = GossipOf<'node_announcement'>;

/**
 * Returns what is wrong with an update by itself, whatever is known of its channel (BOLT 7, "The `channel_update`
 * Message").
 */
export function updateFault({ message }: Update, { chainHash, limits, nowSeconds }: Known): GossipReason | undefined {
  if (!equals(message.chainHash, chainHash)) return 'other_chain';
  if (isDontForward(message)) return 'dont_forward';
  const age = nowSeconds - message.timestamp;
  if (age > limits.staleAfterSeconds) return 'stale';
  return age < -limits.maxFutureSeconds ? 'future' : undefined;
}

/**
 * Returns the time of the newest update of one direction, or undefined if there is none. Also returns undefined if that
 * time is too far ahead: the update was accepted while this node's clock was wrong, and would block newer ones until
 * the clock reaches its time.
 */
export function timeOfUpdate(
  scid: bigint,
  direction: Direction,
  { store, limits, nowSeconds }: Omit<Known, 'chainHash'>,
): number | undefined {
  const timestamp = store.graph.policy(scid, direction)?.timestamp;
  return timestamp === undefined || timestamp - nowSeconds > limits.maxFutureSeconds ? undefined : timestamp;
}

/** Returns what is wrong with an update, compared with what is known of its channel (BOLT 7, same section). */
export function knownUpdateFault(gossip: Update, known: Known): GossipReason | undefined {
  const { store } = known;
  const { message } = gossip;
  const scid = message.shortChannelId;
  if (store.channel(scid) === undefined) return 'unknown_channel';
  const timestamp = timeOfUpdate(scid, updateDirection(message), known) ?? -1;
  if (message.timestamp < timestamp) return 'stale';
  if (message.timestamp === timestamp) return isSameUpdate(gossip, store) ? 'duplicate' : 'equivocation';
  return store.channel(scid)?.spentHeight !== undefined && !isDisabled(message) ? 'spent' : undefined;
}

/**
 * Returns what is wrong with an announcement, compared with what is known of its node (BOLT 7, "The `node_announcement`
 * Message").
 */
export function nodeFault({ message }: Node, { store }: Known): GossipReason | undefined {
  const nodeId = hexOf(message.nodeId);
  if (!store.graph.hasNode(nodeId)) return 'unknown_node';
  const timestamp = store.nodeTimestamp(nodeId) ?? -1;
  if (message.timestamp > timestamp) return undefined;
  return message.timestamp === timestamp ? 'duplicate' : 'stale';
}

/**
 * Tells whether an announcement's addresses may be passed on. BOLT 7 forbids more than one hostname. Addresses that
 * cannot be read are of no use to anyone.
 */
export function areAddressesSound({ message }: Node): boolean {
  try {
    return decodeAddresses(message.addresses).mayForward;
  } catch (error) {
    if (error instanceof RunnelError) return false;
    throw error;
  }
}

/**
 * Tells whether the channel is known with these nodes. An announcement with other nodes may be an equivocation, and is
 * checked.
 */
export function isAnnounced({ message }: Announcement, { graph }: GossipStore): boolean {
  const known = graph.channel(message.shortChannelId);
  return known?.nodeId1 === hexOf(message.nodeId1) && known.nodeId2 === hexOf(message.nodeId2);
}

/**
 * Tells whether an update equals the stored one. BOLT 7: two updates are equal if their fields are. Their signatures
 * may differ, since anyone can change a signature's sign.
 */
function isSameUpdate(gossip: Update, store: GossipStore): boolean {
  const known = store.update(gossip.message.shortChannelId, updateDirection(gossip.message));
  return known !== undefined && equals(signedHash(decodeGossip(known)), signedHash(gossip));
}
