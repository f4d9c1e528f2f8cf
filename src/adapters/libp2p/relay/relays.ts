import type { Connection, Libp2p } from '@libp2p/interface';
import { CODE_IP6, type Multiaddr } from '@multiformats/multiaddr';
import type { NodeId } from '../../../../protocols/units.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { DEFAULT_RELAY_COUNT, type NetworkLimits } from '../../../lightning/network/limits.ts';
import type { NetworkHandlers, Reachability } from '../../../lightning/network/network.ts';
import type { NodeServices } from '../create-node.ts';
import { isPublic, isRelayed, relayOf } from '../multiaddrs.ts';
import { nodeIdOf } from '../node-ids.ts';
import { onionTargetOf } from '../tor-addresses.ts';
import { RelayServer } from './relay-server.ts';
import { Reservations } from './reservations.ts';

export interface KnownPeer {
  readonly nodeId: NodeId;
  readonly address: string;
}

export interface RelaySettings {
  /** Whether this node relays for nobody. */
  readonly disabled?: boolean;
  /** The peers without a channel for which this node relays too. */
  readonly for?: readonly NodeId[];
  /** The relays that this node asks, wherever they are, also if it has a public address. */
  readonly via?: readonly KnownPeer[];
  /** The number of relays at which this node reserves. */
  readonly count?: number;
}

export interface RelaysOptions {
  readonly settings: RelaySettings;
  readonly limits: NetworkLimits;
  readonly clock: Clock;
  readonly handlers: Pick<NetworkHandlers, 'isKept' | 'onPeerMayBeBack'>;
  /** Whether the owner has said which addresses to announce. */
  readonly isAnnouncing: boolean;
  /** The nodes that the owner has named with their addresses, and a way to dial one of them. */
  readonly named: readonly KnownPeer[];
  readonly dialNamed: (peer: KnownPeer) => void;
}

/** Joins a node's two parts in relaying: it relays for its peers, and is itself reached through relays. */
export class Relays {
  readonly reservations: Reservations;
  readonly #server: RelayServer;
  readonly #node: Libp2p<NodeServices>;
  readonly #options: RelaysOptions;
  /** The peer id of the relay that carried the last connection with each peer. */
  readonly #lastRelays: BoundedMap<NodeId, string>;

  constructor(node: Libp2p<NodeServices>, options: RelaysOptions) {
    const { settings, limits, clock, handlers, named } = options;
    const isKept = (nodeId: NodeId): boolean => handlers.isKept(nodeId);
    this.#node = node;
    this.#options = options;
    this.#lastRelays = new BoundedMap(limits.maxKnownPeers);
    this.#server = new RelayServer(node, { limits, clock, isKept, listed: settings.for ?? [] });
    this.reservations = new Reservations(node, {
      clock,
      count: settings.count ?? DEFAULT_RELAY_COUNT,
      chosen: (settings.via ?? []).map(({ nodeId }) => nodeId),
      timeoutMs: limits.pingTimeoutMs,
      isPublic: () => this.#isPublic(),
      mayAsk: (nodeId) => isKept(nodeId) || named.some((peer) => peer.nodeId === nodeId),
      redial: (nodeId) => this.#redial(nodeId),
      onChange: (isGain) => this.#onChange(isGain),
    });
    node.addEventListener('connection:close', ({ detail }) => this.#note(detail));
  }

  /** Call this before the node starts, since peers may come at once. */
  async serve(): Promise<void> {
    if (this.#options.settings.disabled !== true) await this.#server.start();
  }

  upkeep(): void {
    this.#server.sweep();
  }

  reachability(): Reachability {
    const { relays } = this.reservations;
    const hasOnion = this.#node.getMultiaddrs().some((address) => onionTargetOf(address) !== undefined);
    const status = this.#isPublic() ? 'direct' : relays.length > 0 ? 'relayed' : hasOnion ? 'onion' : 'local';
    return { status, relays, relaying: this.#server.use };
  }

  /** Returns the relay to try last for a peer: the connection through it has ended, and it may be to blame. */
  lastRelayTo(nodeId: NodeId): string | undefined {
    return this.#lastRelays.get(nodeId);
  }

  #note({ remotePeer, remoteAddr }: Connection): void {
    const [nodeId, relay] = [nodeIdOf(remotePeer.toString()), relayOf(remoteAddr)];
    if (nodeId !== undefined && relay !== undefined) this.#lastRelays.set(nodeId, relay.peerId);
  }

  /** An IPv6 address counts only on the owner's word: home routers let nobody in, and many peers have no IPv6. */
  #isPublic(): boolean {
    const counts = (address: Multiaddr): boolean =>
      this.#options.isAnnouncing || address.getComponents()[0]?.code !== CODE_IP6;
    return this.#node.getMultiaddrs().some((address) => !isRelayed(address) && isPublic(address) && counts(address));
  }

  #redial(nodeId: NodeId): void {
    const { named, dialNamed, handlers } = this.#options;
    for (const peer of named) if (peer.nodeId === nodeId) dialNamed(peer);
    handlers.onPeerMayBeBack?.(nodeId);
  }

  #onChange(isGain: boolean): void {
    // The peers learn the new addresses, and tell them to whoever asks the DHT.
    void this.#node.services.identifyPush.push();
    if (isGain) for (const nodeId of this.#lastRelays.keys()) this.#options.handlers.onPeerMayBeBack?.(nodeId);
  }
}
