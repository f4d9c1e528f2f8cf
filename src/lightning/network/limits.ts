import type { Rate } from '../../common/runtime/rate-limiter.ts';

/** Limits on what peers can make a node store, do or wait for. */
export interface NetworkLimits {
  /** The inbound connections of peers without a channel. No other connection counts against this limit. */
  readonly maxConnections: number;
  /** The inbound handshakes in progress, beside those that are reserved for peers with channels. */
  readonly maxHandshakes: number;
  /** A mesh connection is checked at this interval, and closed if nothing uses it. */
  readonly idleConnectionMs: number;
  /** The interval at which a node visits its neighbours in the DHT. */
  readonly dhtRefreshMs: number;
  /** Kademlia's k: the contacts that a lookup begins with, and that an answer names. */
  readonly dhtNeighbours: number;
  /** The connections of one peer: two after simultaneous dials, and one more while a dead one is not yet noticed. */
  readonly maxConnectionsPerPeer: number;
  /** The records that libp2p keeps of peers that are neither connected nor in the DHT's routing table. */
  readonly maxKnownPeers: number;
  /** New inbound connections per second from this machine, which all nodes of a cluster share. */
  readonly maxInboundPerSecond: number;
  /**
   * New inbound connections from another address in this machine's own network. Many peers may be behind it: a proxy, a
   * router, containers.
   */
  readonly inboundPerNeighbour: Rate;
  /** New inbound connections from any other host, or IPv6 network. */
  readonly inboundPerHost: Rate;
  /** The bytes that may be queued for one peer before it is disconnected. */
  readonly maxQueuedBytes: number;
  /**
   * The bytes that may be queued for all peers with channels, and for all others. Beyond a sum, the peer with the most is
   * disconnected. The buffers of libp2p below the links have the same sums again.
   */
  readonly maxHeldForKept: number;
  readonly maxHeldForStrangers: number;
  /** The time that a connect may take in all, and the part of it for finding the peer's addresses. */
  readonly connectTimeoutMs: number;
  readonly lookupTimeoutMs: number;
  /** The time that a peer may take, after it opens a stream, to say what it wants. */
  readonly handshakeTimeoutMs: number;
  /**
   * Every `pingIntervalMs` each peer is asked whether it is there. It is dropped if it does not answer within
   * `pingTimeoutMs`.
   *
   * This finds a peer that hangs or whose host is gone; a process that has died is noticed at once anyway. A machine
   * under load must have time to answer, since a link lost by mistake costs more than one lost late.
   */
  readonly pingIntervalMs: number;
  readonly pingTimeoutMs: number;
  /** The peers of one host whose gossip counts as independent. This machine and its neighbours have no such limit. */
  readonly maxGossipPeersPerHost: number;
  /**
   * The gossip messages that are validated at once, and that wait for it: of one peer, and of all. Any others are
   * ignored.
   */
  readonly gossipConcurrency: number;
  readonly maxGossipQueuePerPeer: number;
  readonly maxGossipQueue: number;
  /** BOLT 7, "Rebroadcasting": how often Lightning peers are told the news of others. */
  readonly gossipFlushMs: number;
  /** The sync streams that are answered at once, and the time and bytes that one may take. */
  readonly maxSyncStreams: number;
  readonly syncTimeoutMs: number;
  readonly syncIdleTimeoutMs: number;
  readonly maxSyncBytes: number;
  /** The peers for which a node relays, and the circuits to each of them. */
  readonly maxReservations: number;
  readonly maxCircuitsPerPeer: number;
  /**
   * New circuits to one peer: from one host, and from all strangers. The second stays below `inboundPerHost`, which the
   * peer applies to all that come through one relay.
   */
  readonly circuitsPerHost: Rate;
  readonly circuitsOfStrangers: Rate;
  /** The bytes that a relay passes on, in both directions together. The circuits to one peer get at most half. */
  readonly relayBytesPerSecond: number;
  /** The bytes that may wait in the circuits that a relay's own peers have dialled, and again in those of strangers. */
  readonly maxHeldInCircuits: number;
}

/** The number of relays at which a node without a public address reserves. */
export const DEFAULT_RELAY_COUNT = 2;

export const defaultNetworkLimits: NetworkLimits = {
  maxConnections: 300,
  maxHandshakes: 64,
  idleConnectionMs: 60_000,
  dhtNeighbours: 20,
  dhtRefreshMs: 60 * 60_000,
  maxConnectionsPerPeer: 4,
  maxKnownPeers: 2_000,
  maxInboundPerSecond: 64,
  inboundPerNeighbour: { burst: 64, perSecond: 16 },
  inboundPerHost: { burst: 64, perSecond: 8 },
  maxGossipPeersPerHost: 64,
  maxQueuedBytes: 8 * 1024 * 1024,
  maxHeldForKept: 128 * 1024 * 1024,
  maxHeldForStrangers: 32 * 1024 * 1024,
  connectTimeoutMs: 10_000,
  lookupTimeoutMs: 5_000,
  handshakeTimeoutMs: 5_000,
  pingIntervalMs: 30_000,
  pingTimeoutMs: 10_000,
  gossipConcurrency: 16,
  maxGossipQueuePerPeer: 512,
  maxGossipQueue: 4_096,
  gossipFlushMs: 60_000,
  maxSyncStreams: 16,
  syncTimeoutMs: 300_000,
  syncIdleTimeoutMs: 15_000,
  maxSyncBytes: 256 * 1024 * 1024,
  maxReservations: 4_096,
  maxCircuitsPerPeer: 32,
  circuitsPerHost: { burst: 16, perSecond: 1 },
  circuitsOfStrangers: { burst: 32, perSecond: 4 },
  relayBytesPerSecond: 8_000_000,
  maxHeldInCircuits: 32 * 1024 * 1024,
};

/**
 * A link of the mesh takes some eight round trips to come up, where one of BOLT 8 takes three. Over Tor that is 7 s, and
 * more with each packet that is lost.
 */
export const defaultMeshLimits: NetworkLimits = {
  ...defaultNetworkLimits,
  connectTimeoutMs: 30_000,
  handshakeTimeoutMs: 15_000,
};
