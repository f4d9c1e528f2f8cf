import type { GossipOf } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../protocols/units.ts';

/**
 * The node's verdict on a broadcast message of BOLT 7. `later` means that the node could not judge it now, for reasons
 * of its own. A copy from another peer is then to be judged.
 */
export type GossipVerdict = 'accept' | 'reject' | 'ignore' | 'later';

/**
 * A peer that does not know an update's channel must hear this about it. The announcement and the updates come before
 * the update, the announcements of the channel's nodes after it.
 */
export interface Introduction {
  readonly announcement: GossipOf<'channel_announcement'>;
  /**
   * The latest known update of each direction. The peer may have connected after one was sent, and may never ask for
   * it.
   */
  readonly updates: readonly GossipOf<'channel_update'>[];
  readonly nodes: readonly GossipOf<'node_announcement'>[];
}

/** Gossip that this node believes from now on: an update, or an announcement of a node whose channel has an update. */
export interface GossipNews {
  readonly gossip: GossipOf<'channel_update'> | GossipOf<'node_announcement'>;
  /** The peer that sent the gossip, or this node for its own. */
  readonly from: NodeId;
  /** Whether peers may not have heard of the channel before. */
  readonly isFirst: boolean;
  /** Returns the introduction of an update's channel, or undefined for other gossip. It reads from the disk. */
  introduction(): Introduction | undefined;
  /** Returns whether the funding output of an update's channel is spent by now. */
  isSpent(): boolean;
}

export interface LinkInfo {
  /** Whether the peer dialled. */
  readonly inbound: boolean;
  readonly address: string;
  /** The node through which the link goes, unless it is direct. */
  readonly relay?: NodeId;
}

/** What this node does as a relay for others. */
export interface RelayUse {
  readonly reservations: number;
  readonly circuits: number;
  /** The bytes passed on and the requests refused, since the start. */
  readonly bytes: number;
  readonly refusals: number;
}

/** How other nodes of the mesh can dial this one: at a public address, through relays, through Tor, or only nearby. */
export interface Reachability {
  readonly status: 'direct' | 'relayed' | 'onion' | 'local';
  readonly relays: readonly NodeId[];
  readonly relaying: RelayUse;
}

/** The network's reports to the node. All calls that concern one peer come in the order of the events. */
export interface NetworkHandlers {
  /** The pair's one link for channel messages is up. */
  onPeerConnected(nodeId: NodeId, info: LinkInfo): void;
  onPeerDisconnected(nodeId: NodeId, reason: string): void;
  /**
   * A linked peer that dialled us has said where it can be dialled. Nobody has checked the address. The call may be
   * repeated.
   */
  onPeerAddress(nodeId: NodeId, address: string): void;
  /**
   * Takes one whole BOLT message: the 2-byte type and the payload, at most 65,535 bytes. Gossip that a peer sends
   * unasked over its link arrives here too.
   *
   * The result may be a promise. Until it resolves, this peer's next message waits, and the peer is slowed down.
   */
  onMessage(nodeId: NodeId, message: Uint8Array): void | Promise<void>;
  /** Judges a gossip message from a topic. Only accepted ones are passed on to others. */
  onGossip(message: Uint8Array, from: NodeId): Promise<GossipVerdict>;
  /**
   * So much of a peer's gossip was false that all of it is ignored for a while. Returns whether the peer is kept for
   * other reasons. If not, its connection is closed, and it is refused for that time.
   */
  onGossipDistrusted(nodeId: NodeId): boolean;
  /** Whether the node has a channel with the peer. Such a peer always gets a place, and shares no limit with strangers. */
  isKept(nodeId: NodeId): boolean;
  /** Whether the node wants a link with the peer. The network then makes one as soon as the peer's relay is back. */
  isSought?(nodeId: NodeId): boolean;
  /** Whether a dial to the peer is one of the node's endless retries. The network limits the lookups for those. */
  isRedialled?(nodeId: NodeId): boolean;
  /** Whether the node would accept a link that the network makes by itself, as it does with a bootstrap peer. */
  mayLink?(nodeId: NodeId): boolean;
  /** Answers a peer's query or `gossip_timestamp_filter` with a stream of BOLT 7 messages. */
  onSyncRequest(from: NodeId, request: Uint8Array): AsyncIterable<Uint8Array>;
}

/**
 * The node's connections to other nodes. There are implementations for libp2p, for Lightning's own transport (BOLT 8),
 * for both as one network, and in memory for the simulation.
 *
 * A network stores nothing and decides nothing. The peer's chart reconnects.
 */
export interface Network {
  readonly nodeId: NodeId;
  /** Starts to listen. Handlers may be called before the promise resolves. A network starts only once. */
  start(handlers: NetworkHandlers): Promise<void>;
  stop(): Promise<void>;
  /** Returns the addresses that others can dial: multiaddrs without the peer id, or `host:port` for Lightning. */
  listenAddresses(): readonly string[];
  /** Only a running mesh over libp2p has an answer. */
  reachability?(): Reachability | undefined;
  /**
   * Dials a peer at the address, or at addresses that the network finds if none is given. Resolves once the link for
   * channel messages is up. Throws `NetworkError`.
   */
  connect(nodeId: NodeId, address?: string): Promise<void>;
  /** Whether `connect` would probably succeed. This may ask the DNS, or dial a node of the mesh, but makes no link. */
  canDial(nodeId: NodeId): Promise<boolean>;
  disconnect(nodeId: NodeId, reason: string): Promise<void>;
  /**
   * Queues messages to a connected peer. Those of one call leave in one write. Never throws. Without a connection it
   * does nothing. A queue beyond its limit disconnects the peer, and channel_reestablish then repeats what was lost.
   */
  send(nodeId: NodeId, messages: readonly Uint8Array[]): void;
  /** Returns the number of bytes that were sent to a peer and have not left yet. */
  queuedBytes(nodeId: NodeId): number;
  /**
   * Begins gossip with a linked peer, once both `init` messages are exchanged. `sinceSeconds` has the effect of
   * `followGossip`.
   */
  startGossip(nodeId: NodeId, sinceSeconds?: number): void;
  /** Asks a Lightning peer to send its gossip from this timestamp on (BOLT 7). The mesh needs no such request. */
  followGossip?(nodeId: NodeId, sinceSeconds: number): void;
  /**
   * Broadcasts a true message that did not come by broadcast. Messages that `onGossip` accepts are passed on without
   * this.
   */
  publishGossip(message: Uint8Array): Promise<void>;
  /** Passes the news on to the peers that hear gossip over their links, in the order of the calls. */
  tellGossip(news: GossipNews): void;
  /**
   * Whether the peer is linked over Lightning's own transport. It may then run any implementation, and even an honest
   * one may pass on messages whose signatures no longer fit.
   */
  isLightningPeer(nodeId: NodeId): boolean;
  /** Counts gossip that the peer must know to be false, like a rejected message. */
  distrustGossip(nodeId: NodeId): void;
  /**
   * Sends a query to a connected peer and yields its answers. Their number and time are limited, and a bad stream
   * throws `NetworkError`. `isAnswer` recognises the answers among other gossip on the same link.
   */
  requestSync(
    nodeId: NodeId,
    request: Uint8Array,
    isAnswer?: (message: Uint8Array) => boolean,
  ): AsyncIterable<Uint8Array>;
}
