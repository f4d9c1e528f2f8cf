import type { Connection, Libp2p, PeerId } from '@libp2p/interface';

/** A private part of libp2p. */
interface ConnectionManager {
  getConnections(peerId?: PeerId): Connection[];
  getConnectionsMap(): { values(): Iterable<Connection[]> };
}

/**
 * Makes libp2p list its connections in linear time. By itself it copies the list once for each peer, and it asks for
 * the list twice for each new connection.
 */
export function listConnectionsLinearly(node: Libp2p): void {
  const manager = (node as unknown as { components: { connectionManager: ConnectionManager } }).components
    .connectionManager;
  const ofPeer = manager.getConnections.bind(manager);
  manager.getConnections = (peerId) => {
    if (peerId !== undefined) return ofPeer(peerId);
    const all: Connection[] = [];
    for (const connections of manager.getConnectionsMap().values()) all.push(...connections);
    return all;
  };
}
