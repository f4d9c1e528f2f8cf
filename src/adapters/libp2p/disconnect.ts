import type { Connection, Libp2p } from '@libp2p/interface';
import type { NodeId } from '../../../protocols/units.ts';
import { peerIdOf } from './node-ids.ts';

const CLOSE_TIMEOUT_MS = 1_000;

/**
 * Ends a connection soon, but after the caller's call. libp2p closes the streams of a connection one by one, and throws
 * if a listener of one of them ends the connection meanwhile.
 */
export function abortConnection(connection: Pick<Connection, 'abort'>, reason: string): void {
  queueMicrotask(() => {
    try {
      connection.abort(new Error(reason));
    } catch {
      // The connection was ending already.
    }
  });
}

/** Ends connections after everything that was sent on them has left, or after a while. Never throws. */
async function closeConnections(connections: readonly Connection[]): Promise<void> {
  await Promise.allSettled(
    connections.map(async (connection) => {
      try {
        await connection.close({ signal: AbortSignal.timeout(CLOSE_TIMEOUT_MS) });
      } finally {
        abortConnection(connection, 'disconnected');
      }
    }),
  );
}

/** Ends all connections to a peer. If `gently`, what was sent leaves first. */
export async function disconnectPeer(node: Libp2p, nodeId: NodeId, gently: boolean): Promise<void> {
  const connections = node.getConnections(peerIdOf(nodeId));
  if (gently) await closeConnections(connections);
  else for (const connection of connections) abortConnection(connection, 'disconnected');
}
