import type { Connection, Libp2p } from '@libp2p/interface';
import type { NodeId } from '../../../protocols/units.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { NodeServices } from './create-node.ts';
import { abortConnection } from './disconnect.ts';
import { GOSSIP_PROTOCOL_PREFIX } from './gossip-topic.ts';
import { nodeIdOf } from './node-ids.ts';
import { meshPeers } from './patches/gossip-peers.ts';

/**
 * The connections that a node dials and keeps only for gossip. Without them, the customers of a hub would hear few
 * broadcasts, since gossipsub passes a message on to at most twelve peers.
 */
export const GOSSIP_CONNECTIONS = 2;

export interface IdleOptions {
  readonly tasks: Tasks;
  readonly topic: string;
  readonly idleMs: number;
  /** Whether the peer has a link or a reservation, or was named by the owner. */
  readonly isNeeded: (nodeId: NodeId) => boolean;
}

/** Closes the connections that nothing uses. The DHT opens some twenty for each lookup, and never closes one. */
export function closeIdleConnections(
  node: Libp2p<NodeServices>,
  { tasks, topic, idleMs, isNeeded }: IdleOptions,
): void {
  const forGossip = new Set<Connection>();
  const isUsed = (connection: Connection): boolean => {
    const peerId = connection.remotePeer.toString();
    const isInbound = connection.direction === 'inbound';
    forGossip.delete(connection);
    if (isNeeded(nodeIdOf(peerId) ?? '')) return true;
    // An outbound connection counts against no limit, so the peer's streams must not keep it open.
    const streams = connection.streams.filter(({ direction }) => isInbound || direction === 'outbound');
    if (streams.some(({ protocol }) => !protocol.startsWith(GOSSIP_PROTOCOL_PREFIX))) return true;
    if (!meshPeers(node.services.pubsub, topic).includes(peerId)) return false;
    if (!isInbound && forGossip.size < GOSSIP_CONNECTIONS) forGossip.add(connection);
    return isInbound || forGossip.has(connection);
  };
  const watch = (connection: Connection): void => {
    const check = (): void => (isUsed(connection) ? watch(connection) : abortConnection(connection, 'it is idle'));
    if (connection.status === 'open') tasks.after(idleMs, check, connection.id);
  };
  node.addEventListener('connection:open', ({ detail }) => watch(detail));
  node.addEventListener('connection:close', ({ detail }) => {
    forGossip.delete(detail);
    tasks.cancel(detail.id);
  });
}
