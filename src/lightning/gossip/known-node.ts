import { decodeGossip, isGossip, type GossipOf } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { GossipStore } from './store.ts';

/** Returns a node's newest announcement (BOLT 7, "The `node_announcement` Message"), or undefined if there is none. */
export function knownNode(
  store: Pick<GossipStore, 'nodeAnnouncement'>,
  nodeId: NodeId,
): GossipOf<'node_announcement'> | undefined {
  const raw = store.nodeAnnouncement(nodeId);
  const gossip = raw && decodeGossip(raw);
  return gossip !== undefined && isGossip(gossip, 'node_announcement') ? gossip : undefined;
}
