import { isPeerId, type PeerId } from '@libp2p/interface';
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht';
import type { KadDHT, KadDHTComponents } from '@libp2p/kad-dht';
import type { Multiaddr } from '@multiformats/multiaddr';
import { KAD_PROTOCOL } from '../../../protocols/ids.ts';
import { ignoreHearsay, stopOwnUpkeep } from './patches/dht-upkeep.ts';

/** The longest delay of a timer. kad-dht looks up this node's id at the start, and `DhtRefresh` does so afterwards. */
const HARDLY_EVER_MS = 2 ** 31 - 1;

/**
 * Sets up kad-dht for one purpose: to find the addresses of a node id. Every node answers queries, on private networks
 * too, and stores no records for others.
 */
export function dhtService(components: KadDHTComponents, kBucketSize: number): KadDHT {
  const { peerId, privateKey, registrar, addressManager, peerStore, connectionManager } = components;
  const { events, logger } = components;
  const isConnected = (peer: PeerId): boolean => connectionManager.getConnections(peer).length > 0;
  // kad-dht pings each new contact, on a stream of its own. `keepPinging` already shows that a connected peer is alive.
  const ping: KadDHTComponents['ping'] = {
    ping: async (peer, options) => (isPeerId(peer) && isConnected(peer) ? 0 : components.ping.ping(peer, options)),
  };
  const dht = kadDHT({
    protocol: KAD_PROTOCOL,
    kBucketSize,
    clientMode: false,
    peerInfoMapper: passthroughMapper,
    querySelfInterval: HARDLY_EVER_MS,
    // kad-dht searches this whole queue for each new connection. A connected peer can be found without being a contact.
    routingTableUpdateMaxQueueSize: 128,
  })({
    peerId,
    privateKey,
    registrar,
    addressManager,
    peerStore,
    connectionManager,
    events,
    logger,
    ping,
    datastore: noRecords,
  });
  stopOwnUpkeep(dht);
  ignoreHearsay(dht, isConnected);
  return dht;
}

/**
 * Asks other nodes for a peer's addresses, and leaves out this node's own memory. Yields each node's answer, since
 * the first one may be out of date.
 */
export async function* findAddresses(
  dht: KadDHT,
  peerId: PeerId,
  signal: AbortSignal,
): AsyncIterable<readonly Multiaddr[]> {
  // Any other query waits for the node's first one for itself, which waits for peers behind NATs that never answer.
  const options = { signal, useCache: false, isSelfQuery: true };
  try {
    for await (const event of dht.findPeer(peerId, options)) {
      if (event.name === 'FINAL_PEER') yield event.peer.multiaddrs;
    }
  } catch {
    // The peer was not found, or not in time. Either way there is no other address to try.
  }
}

/**
 * A store that forgets everything. The DHT stores whatever peers ask it to, without a limit for provider records. A
 * node needs none of it, since the peer store has the addresses.
 */
const noRecords: KadDHTComponents['datastore'] = {
  has: async () => false,
  put: async (key) => key,
  get: async (key) => {
    throw Object.assign(new Error(`${key.toString()} is not stored`), { name: 'NotFoundError' });
  },
  delete: async () => {},
  async *putMany(source) {
    for await (const { key } of source) yield key;
  },
  async *getMany() {},
  async *deleteMany(source) {
    yield* source;
  },
  async *query() {},
  async *queryKeys() {},
  batch: () => ({ put: () => {}, delete: () => {}, commit: async () => {} }),
};
