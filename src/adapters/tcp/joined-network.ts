import type { NodeId } from '../../../protocols/units.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { GossipNews, Network, NetworkHandlers, Reachability } from '../../lightning/network/network.ts';

/**
 * Joins the mesh and the Lightning Network into one network. A peer has one link, over either of the two. Gossip that
 * one network brings and that is found to be true is passed on to the other.
 *
 * Addresses are multiaddrs (for the mesh) or `host:port` (for Lightning). A peer that can be reached over both is
 * linked over the mesh. At both ends a link of the mesh replaces one of Lightning, and never the other way round, so
 * both ends keep the same link.
 */
export function joinNetworks(mesh: Network, lightning: Network): Network {
  return new JoinedNetwork(mesh, lightning);
}

class JoinedNetwork implements Network {
  readonly nodeId: NodeId;
  readonly #mesh: Network;
  readonly #lightning: Network;
  /** The network over which each peer is linked. */
  readonly #linked = new Map<NodeId, Network>();

  constructor(mesh: Network, lightning: Network) {
    this.#mesh = mesh;
    this.#lightning = lightning;
    this.nodeId = mesh.nodeId;
  }

  async start(handlers: NetworkHandlers): Promise<void> {
    await this.#mesh.start(this.#handlersOf(this.#mesh, handlers));
    try {
      await this.#lightning.start(this.#handlersOf(this.#lightning, handlers));
    } catch (error) {
      await this.#mesh.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#mesh.stop(), this.#lightning.stop()]);
  }

  listenAddresses(): readonly string[] {
    return [...this.#mesh.listenAddresses(), ...this.#lightning.listenAddresses()];
  }

  reachability(): Reachability | undefined {
    return this.#mesh.reachability?.();
  }

  async connect(nodeId: NodeId, address?: string): Promise<void> {
    if (this.#linked.has(nodeId)) return;
    try {
      await this.#dial(nodeId, address);
    } catch (error) {
      // The peer may have connected meanwhile, over the other network.
      if (!this.#linked.has(nodeId)) throw error;
    }
  }

  /** Lightning comes first, since an announced address saves a lookup in the DHT. */
  async canDial(nodeId: NodeId): Promise<boolean> {
    return (await this.#lightning.canDial(nodeId)) || this.#mesh.canDial(nodeId);
  }

  async disconnect(nodeId: NodeId, reason: string): Promise<void> {
    await this.#linked.get(nodeId)?.disconnect(nodeId, reason);
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    this.#linked.get(nodeId)?.send(nodeId, messages);
  }

  queuedBytes(nodeId: NodeId): number {
    return this.#linked.get(nodeId)?.queuedBytes(nodeId) ?? 0;
  }

  startGossip(nodeId: NodeId, sinceSeconds?: number): void {
    this.#linked.get(nodeId)?.startGossip(nodeId, sinceSeconds);
  }

  followGossip(nodeId: NodeId, sinceSeconds: number): void {
    this.#linked.get(nodeId)?.followGossip?.(nodeId, sinceSeconds);
  }

  async publishGossip(message: Uint8Array): Promise<void> {
    await Promise.all([this.#mesh.publishGossip(message), this.#lightning.publishGossip(message)]);
  }

  tellGossip(news: GossipNews): void {
    for (const network of [this.#mesh, this.#lightning]) network.tellGossip(news);
  }

  isLightningPeer(nodeId: NodeId): boolean {
    return this.#linked.get(nodeId)?.isLightningPeer(nodeId) ?? false;
  }

  distrustGossip(nodeId: NodeId): void {
    // A peer without a link may have sent the gossip over either network.
    const network = this.#linked.get(nodeId);
    for (const one of network === undefined ? [this.#mesh, this.#lightning] : [network]) one.distrustGossip(nodeId);
  }

  async *requestSync(
    nodeId: NodeId,
    request: Uint8Array,
    isAnswer?: (message: Uint8Array) => boolean,
  ): AsyncIterable<Uint8Array> {
    const network = this.#linked.get(nodeId);
    if (network === undefined) throw new NetworkError('not_connected', `no connection to ${nodeId}`, { nodeId });
    yield* network.requestSync(nodeId, request, isAnswer);
  }

  async #dial(nodeId: NodeId, address: string | undefined): Promise<void> {
    if (address !== undefined) return (address.startsWith('/') ? this.#mesh : this.#lightning).connect(nodeId, address);
    try {
      await this.#mesh.connect(nodeId);
    } catch (error) {
      try {
        await this.#lightning.connect(nodeId);
      } catch (other) {
        throw other instanceof NetworkError && other.code === 'peer_unknown_address' ? error : other;
      }
    }
  }

  /**
   * A peer may be linked over both networks for a moment. The node hears of one link only, since it keeps one
   * connection per peer.
   */
  #handlersOf(network: Network, handlers: NetworkHandlers): NetworkHandlers {
    const isHeard = (nodeId: NodeId): boolean => this.#linked.get(nodeId) === network;
    return {
      ...handlers,
      onPeerConnected: (nodeId, info) => {
        const other = this.#linked.get(nodeId);
        if (other !== undefined && network === this.#lightning) {
          void network.disconnect(nodeId, 'the peer is connected over the mesh');
          return;
        }
        this.#linked.set(nodeId, network);
        if (other !== undefined) {
          void other.disconnect(nodeId, 'the peer is connected over the mesh');
          handlers.onPeerDisconnected(nodeId, 'connection_lost: the peer came over the mesh');
        }
        handlers.onPeerConnected(nodeId, info);
      },
      onPeerDisconnected: (nodeId, reason) => {
        if (!isHeard(nodeId)) return;
        this.#linked.delete(nodeId);
        handlers.onPeerDisconnected(nodeId, reason);
      },
      onPeerAddress: (nodeId, address) => (isHeard(nodeId) ? handlers.onPeerAddress(nodeId, address) : undefined),
      onMessage: (nodeId, message) => (isHeard(nodeId) ? handlers.onMessage(nodeId, message) : undefined),
    };
  }
}
