import { decodeAddresses } from '../../../protocols/gossip/addresses.ts';
import { toHostPort } from '../../../protocols/gossip/node-address.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { knownNode } from './known-node.ts';
import type { GossipStore } from './store.ts';

/**
 * Returns the addresses at which a node accepts Lightning's transport, as `host:port`. The list is empty if the node
 * has no announcement.
 */
export function announcedAddresses(store: Pick<GossipStore, 'nodeAnnouncement'>, nodeId: NodeId): string[] {
  const gossip = knownNode(store, nodeId);
  return gossip === undefined ? [] : decodeAddresses(gossip.message.addresses).addresses.map(toHostPort);
}
