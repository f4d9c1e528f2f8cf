import type { GossipSub } from '@libp2p/gossipsub';
import type { Connection, PeerId } from '@libp2p/interface';

export const MAX_FLOODED_PEERS = 64;

/** Private parts of gossipsub. */
interface InsideGossipsub {
  readonly peers: ReadonlyMap<string, unknown>;
  readonly opts: { floodPublish: boolean; gossipFactor: number };
  readonly outboundInflightQueue: { push(wanted: { readonly peerId: PeerId; readonly connection: Connection }): void };
  createOutboundStream(peerId: PeerId, connection: Connection): Promise<void>;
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

/**
 * gossipsub opens its streams to all peers one after another. A peer that does not answer would hold up the others for
 * ten seconds, and after a restart the peers of a hub would wait for minutes. Call this after gossipsub has started.
 */
export function openStreamsInParallel(pubsub: GossipSub): void {
  const inside = pubsub as unknown as InsideGossipsub;
  const opening = new WeakSet<Connection>();
  const latest = new Map<string, Promise<void>>();
  inside.outboundInflightQueue.push = ({ peerId, connection }) => {
    if (opening.has(connection)) return;
    opening.add(connection);
    const id = peerId.toString();
    // gossipsub keeps one stream for each peer, so the connections of one peer still take turns.
    const opened = (latest.get(id) ?? Promise.resolve())
      .then(() => inside.createOutboundStream(peerId, connection))
      .finally(() => {
        opening.delete(connection);
        if (latest.get(id) === opened) latest.delete(id);
      });
    latest.set(id, opened);
  };
}
