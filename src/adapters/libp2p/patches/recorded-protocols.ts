import type { Connection } from '@libp2p/interface';
import { GOSSIP_PROTOCOL_PREFIX } from '../gossip-topic.ts';

/** A connection has this method, which libp2p's interface does not show. */
interface InsideConnection {
  recordProtocol(protocol: string, options?: unknown): Promise<void>;
}

/**
 * libp2p rewrites a peer's record for the first stream of each protocol, although identify lists them all. Only gossipsub
 * needs that: it learns of a disconnect from the record, also for a peer that never answers identify.
 */
export function recordOnlyGossip(connection: Connection): void {
  const inside = connection as unknown as InsideConnection;
  const record = inside.recordProtocol.bind(connection);
  inside.recordProtocol = async (protocol, options) => {
    if (protocol.startsWith(GOSSIP_PROTOCOL_PREFIX)) await record(protocol, options);
  };
}
