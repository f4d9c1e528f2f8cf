import { hexOf } from '../../../protocols/hex.ts';
import type { OnionMessage } from '../../../protocols/onion/onion-message.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { knownNode } from '../gossip/known-node.ts';
import type { GossipStore } from '../gossip/store.ts';
import type { Network } from '../network/network.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import { MAX_WAITING_BYTES } from './limits.ts';

export interface SurroundingsOptions {
  readonly self: NodeId;
  readonly peers: Pick<PeerManager, 'isUp' | 'isWanted' | 'features' | 'list' | 'send'>;
  readonly network: Pick<Network, 'queuedBytes'>;
  readonly gossip: Pick<GossipStore, 'graph' | 'nodeAnnouncement' | 'nodeTimestamp'>;
  /** Returns whether the peer has a channel that is funded in a block, or trusted without one. */
  readonly hasChannel: (nodeId: NodeId) => boolean;
  /** Returns the peer of an own channel, by its announced short channel id or by an alias that this node gave it. */
  readonly peerOfChannel: (shortChannelId: bigint) => NodeId | undefined;
}

/** A node takes onion messages from these of its peers (BOLT 9, "Assigned Feature Flags"). */
type Senders = 'all' | 'withChannel' | 'none';

function sendersOf(features: Uint8Array): Senders {
  if (hasFeature(features, 'option_onion_messages_only_channels')) return 'withChannel';
  return hasFeature(features, 'option_onion_messages') ? 'all' : 'none';
}

/** The number of nodes of which the feature is kept in memory. */
const MAX_REMEMBERED = 50_000;

/** Knows the nodes around this one, as far as onion messages care, and hands messages to peers. */
export class Surroundings {
  readonly self: NodeId;
  readonly graph: ChannelGraph;
  readonly hasChannel: SurroundingsOptions['hasChannel'];
  readonly #options: SurroundingsOptions;
  /** A search asks about thousands of nodes, and their announcements are on disk. */
  readonly #announced = new BoundedMap<NodeId, { readonly timestamp: number; readonly senders: Senders }>(
    MAX_REMEMBERED,
  );

  constructor(options: SurroundingsOptions) {
    this.#options = options;
    this.self = options.self;
    this.graph = options.gossip.graph;
    this.hasChannel = options.hasChannel;
  }

  isConnected(nodeId: NodeId): boolean {
    return this.#options.peers.isUp(nodeId);
  }

  /** Returns whether a node takes onion messages at all, or undefined if it is neither connected nor announced. */
  takesMessages(nodeId: NodeId): boolean | undefined {
    const senders = this.#sendersOf(nodeId);
    return senders && senders !== 'none';
  }

  /** Returns whether a node takes onion messages only from peers with a channel, and this node is none of them. */
  demandsChannel(nodeId: NodeId): boolean {
    return this.#sendersOf(nodeId) === 'withChannel' && !this.hasChannel(nodeId);
  }

  #sendersOf(nodeId: NodeId): Senders | undefined {
    const { peers, gossip } = this.#options;
    if (peers.isUp(nodeId)) return sendersOf(peers.features(nodeId));
    const timestamp = gossip.nodeTimestamp(nodeId);
    // A node of a given graph has the time 0, and no announcement.
    if (timestamp === undefined || timestamp === 0) return undefined;
    const known = this.#announced.get(nodeId);
    if (known?.timestamp === timestamp) return known.senders;
    const features = knownNode(gossip, nodeId)?.message.features ?? new Uint8Array();
    const senders = sendersOf(features);
    this.#announced.set(nodeId, { timestamp, senders });
    return senders;
  }

  /** Returns the peers that accept our onion messages. Channel peers are included even while they are offline. */
  peers(): NodeId[] {
    const { peers } = this.#options;
    return peers
      .list()
      .filter(({ nodeId, isConnected, isApart }) => !isApart && (isConnected || peers.isWanted(nodeId)))
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => this.acceptsOurs(nodeId));
  }

  acceptsOurs(nodeId: NodeId): boolean {
    return this.takesMessages(nodeId) === true && !this.demandsChannel(nodeId);
  }

  /** Returns the node that a hop's data names as the next one. */
  nextNode(to: Uint8Array | bigint): NodeId | undefined {
    return typeof to === 'bigint' ? this.#options.peerOfChannel(to) : hexOf(to);
  }

  /** Sends a message to a peer. Returns false if the peer is offline, accepts no onion messages, or is too slow. */
  hand(nodeId: NodeId, message: OnionMessage): boolean {
    const { peers, network } = this.#options;
    if (!peers.isUp(nodeId) || this.takesMessages(nodeId) !== true) return false;
    if (network.queuedBytes(nodeId) > MAX_WAITING_BYTES) return false;
    peers.send(nodeId, [encodeMessage(message)]);
    return true;
  }
}
