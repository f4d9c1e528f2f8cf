import type { Libp2p, PeerId } from '@libp2p/interface';
import type { Clock } from '../../common/runtime/clock.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';

/** kad-dht gives this tag to the peers in its routing table. */
const CONTACT_TAG = 'kad-peer';
/** A running node visits its neighbours in the DHT at each refresh. Its record outlasts this many missed visits. */
const REFRESHES_KEPT = 3;

/**
 * Expires the records of libp2p's peer store, except those of connected peers and of the DHT's contacts. The store's
 * own expiry is turned off, since it counts from the first time that an address was seen, even for a connected peer.
 */
export function forgetOldPeers(node: Libp2p, clock: Clock, { maxKnownPeers, dhtRefreshMs }: NetworkLimits): void {
  const contacts = new Set<string>();
  /** The records that may expire, oldest first. */
  const unused = new Map<string, { readonly peerId: PeerId; readonly sinceMs: number }>();
  const note = (peer: PeerId): void => {
    const id = peer.toString();
    if (contacts.has(id) || node.getConnections(peer).length > 0) unused.delete(id);
    else if (!unused.has(id)) unused.set(id, { peerId: peer, sinceMs: clock.now() });
    for (const [key, { peerId, sinceMs }] of unused) {
      if (unused.size <= maxKnownPeers && clock.now() - sinceMs < REFRESHES_KEPT * dhtRefreshMs) return;
      unused.delete(key);
      node.peerStore.delete(peerId).catch(() => {
        // The store is in memory, so it fails only while the node stops.
      });
    }
  };
  node.addEventListener('peer:connect', ({ detail }) => note(detail));
  node.addEventListener('peer:disconnect', ({ detail }) => note(detail));
  node.addEventListener('peer:update', ({ detail: { peer } }) => {
    if (peer.tags.has(CONTACT_TAG)) contacts.add(peer.id.toString());
    else contacts.delete(peer.id.toString());
    note(peer.id);
  });
}
