import { updateDirection } from '../../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip, type Gossip } from '../../../protocols/gossip/gossip-message.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { once } from '../../../protocols/once.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { GossipNews, Introduction } from '../network/network.ts';
import { knownNode } from './known-node.ts';
import type { GossipStore } from './store.ts';

type Known = Pick<GossipStore, 'graph' | 'channel' | 'announcement' | 'update' | 'nodeAnnouncement'>;

/**
 * Returns what peers should hear once a message is in the store. BOLT 7: a channel's announcement is sent with its
 * first update, and the announcements of its nodes come after that. So a channel's announcement alone is no news, and
 * neither is a node without an updated channel.
 */
export function newsOf(gossip: Gossip, from: NodeId, store: Known): GossipNews | undefined {
  if (isGossip(gossip, 'channel_update')) {
    const { shortChannelId } = gossip.message;
    // If both nodes have sent updates, peers have heard of the channel before. If only one has, this node does not
    // remember whether they have, and treats the update as the first.
    const isFirst = store.graph.policy(shortChannelId, updateDirection(gossip.message) === 0 ? 1 : 0) === undefined;
    const isSpent = (): boolean => store.channel(shortChannelId)?.spentHeight !== undefined;
    return { gossip, from, isFirst, introduction: once(() => introductionOf(shortChannelId, store)), isSpent };
  }
  if (isGossip(gossip, 'node_announcement') && isToldOf(hexOf(gossip.message.nodeId), store)) {
    return { gossip, from, isFirst: false, introduction: () => undefined, isSpent: () => false };
  }
  return undefined;
}

function isToldOf(nodeId: NodeId, { graph }: Known): boolean {
  return graph
    .channelsOf(nodeId)
    .some((scid) => graph.policy(scid, 0) !== undefined || graph.policy(scid, 1) !== undefined);
}

function introductionOf(shortChannelId: bigint, store: Known): Introduction | undefined {
  const raw = store.announcement(shortChannelId);
  const announcement = raw && decodeGossip(raw);
  if (announcement === undefined || !isGossip(announcement, 'channel_announcement')) return undefined;
  const { nodeId1, nodeId2 } = announcement.message;
  const updates = ([0, 1] as const).flatMap((direction) => {
    const update = store.update(shortChannelId, direction);
    const gossip = update && decodeGossip(update);
    return gossip !== undefined && isGossip(gossip, 'channel_update') ? [gossip] : [];
  });
  return {
    announcement,
    updates,
    nodes: [nodeId1, nodeId2].flatMap((nodeId) => knownNode(store, hexOf(nodeId)) ?? []),
  };
}
