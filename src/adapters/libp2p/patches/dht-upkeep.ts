import type { PeerId, PeerInfo } from '@libp2p/interface';
import type { KadDHT } from '@libp2p/kad-dht';

/** Private parts of kad-dht. */
interface InsideDht extends EventTarget {
  readonly routingTable: { remove(peerId: PeerId): Promise<void>; readonly closestPeerTagger: { start(): void } };
  readonly routingTableRefresh: { refreshTable(): void };
}

/** Turns off the background work of kad-dht for which it has no setting. `DhtRefresh` maintains the routing table. */
export function stopOwnUpkeep(dht: KadDHT): void {
  const { routingTable, routingTableRefresh } = dht as unknown as InsideDht;
  routingTableRefresh.refreshTable = () => {};
  // The tagger decodes forty keys every five seconds, to mark peers that libp2p then redials whenever they are lost. A
  // peer that disconnects at once would be dialled some 25 times per second, forever.
  routingTable.closestPeerTagger.start = () => {};
}

/** libp2p stores every address that any answer names. A connected peer tells its addresses itself. */
export function ignoreHearsay(dht: KadDHT, isConnected: (peerId: PeerId) => boolean): void {
  (dht as unknown as InsideDht).addEventListener('peer', (event) => {
    if (isConnected((event as CustomEvent<PeerInfo>).detail.id)) event.stopImmediatePropagation();
  });
}

/** Removes a peer from the routing table. */
export function forgetContact(dht: KadDHT, peerId: PeerId): Promise<void> {
  return (dht as unknown as InsideDht).routingTable.remove(peerId);
}
