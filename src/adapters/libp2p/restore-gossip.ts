import type { Libp2p, PeerId } from '@libp2p/interface';
import type { NodeServices } from './create-node.ts';
import { GOSSIP_PROTOCOL_PREFIX } from './gossip-topic.ts';

/**
 * Opens a lost gossip stream again. gossipsub keeps one stream to a peer. If that one is lost while the peer stays
 * connected, gossipsub opens another only when the peer is identified again.
 */
export async function restoreGossip(node: Libp2p<NodeServices>, peerId: PeerId): Promise<void> {
  const connections = node.getConnections(peerId).filter(({ status }) => status === 'open');
  const gossips = connections.some(({ streams }) =>
    streams.some(({ direction, protocol }) => direction === 'outbound' && protocol.startsWith(GOSSIP_PROTOCOL_PREFIX)),
  );
  const [connection] = connections;
  if (gossips || connection === undefined) return;
  try {
    await node.services.identify.identify(connection);
  } catch {
    // The connection may be about to end. If not, the next round tries again.
  }
}
