import type { GossipSub } from '@libp2p/gossipsub';

export const MAX_FLOODED_PEERS = 64;

/** Private parts of gossipsub. */
interface InsideGossipsub {
  readonly peers: ReadonlyMap<string, unknown>;
  readonly opts: { floodPublish: boolean; gossipFactor: number };
  getMeshPeers(topic: string): string[];
}

/** Returns the peer ids to which gossipsub passes on whole messages. */
export const meshPeers = (pubsub: GossipSub, topic: string): string[] =>
  (pubsub as unknown as InsideGossipsub).getMeshPeers(topic);

/**
 * gossipsub sends a node's own messages to all its peers, and offers recent messages to a quarter of them each second.
 * With more than `MAX_FLOODED_PEERS`, a node publishes only to its gossipsub mesh, and its offers stop growing.
 */
export function limitRecipients(pubsub: GossipSub): void {
  const { peers, opts } = pubsub as unknown as InsideGossipsub;
  const { gossipFactor } = opts;
  Object.defineProperties(opts, {
    floodPublish: { get: () => peers.size <= MAX_FLOODED_PEERS },
    gossipFactor: { get: () => gossipFactor * Math.min(1, MAX_FLOODED_PEERS / peers.size) },
  });
}
