import type { Connection, Libp2p } from '@libp2p/interface';
import { PING_PROTOCOL } from '@libp2p/ping';
import { CODE_IP6, type Multiaddr } from '@multiformats/multiaddr';
import type { NodeId } from '../../../../protocols/units.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { DEFAULT_RELAY_COUNT, type NetworkLimits } from '../../../lightning/network/limits.ts';
import type { NetworkHandlers, Reachability } from '../../../lightning/network/network.ts';
import { deadline } from '../../tcp/deadline.ts';
import { isNeighbour } from '../../tcp/inbound-rate.ts';
import type { NodeServices } from '../create-node.ts';
import { abortConnection } from '../disconnect.ts';
import { firstHostOf, isDirect, isPublic, isRelayed, relayOf, withoutPeer, type Relay } from '../multiaddrs.ts';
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
  /** Whether a peer in a private network may be a relay too, as in a mesh that has no public node. */
  readonly usesPrivateNetworks?: boolean;
}

export interface RelaysOptions {
  readonly settings: RelaySettings;
  readonly limits: NetworkLimits;
  readonly clock: Clock;
  readonly handlers: Pick<NetworkHandlers, 'isKept' | 'isSought'>;
  /** Whether the owner has said which addresses to announce. */
  readonly isAnnouncing: boolean;
  /** The nodes that the owner has named with their addresses. */
  readonly named: readonly KnownPeer[];
  readonly isLinked: (nodeId: NodeId) => boolean;
  /** Tries once to make a link with a peer that has none. */
  readonly link: (nodeId: NodeId, address?: string) => void;
  readonly onAddressesChanged: () => void;
  readonly stopping: AbortSignal;
}

/** The interval at which the relays in use are checked, and the missing ones are dialled. */
export const ROUND_MS = 5_000;
/** The peers behind a relay that is back are dialled in each round for this long, since they have to reserve first. */
const RETURN_MS = 3 * ROUND_MS;

/** Joins a node's two parts in relaying: it relays for its peers, and is itself reached through relays. */
export class Relays {
  readonly reservations: Reservations;
  readonly #server: RelayServer;
  readonly #node: Libp2p<NodeServices>;
  readonly #options: RelaysOptions;
  readonly #watch: RelayWatch;
  /** The relay that carried the last connection with each peer, or else the one at which the peer was first dialled. */
  readonly #lastRelays: BoundedMap<NodeId, Relay>;
  #cancelRound = (): void => {};

  constructor(node: Libp2p<NodeServices>, options: RelaysOptions) {
    const { settings, limits, clock, handlers, named, stopping } = options;
    const isKept = (nodeId: NodeId): boolean => handlers.isKept(nodeId);
    this.#node = node;
    this.#options = options;
    this.#lastRelays = new BoundedMap(limits.maxKnownPeers);
    this.#server = new RelayServer(node, { limits, clock, isKept, listed: settings.for ?? [] });
    this.#watch = new RelayWatch(node, { clock, timeoutMs: limits.pingTimeoutMs, stopping });
    this.reservations = new Reservations(node, {
      clock,
      count: settings.count ?? DEFAULT_RELAY_COUNT,
      chosen: (settings.via ?? []).map(({ nodeId }) => nodeId),
      timeoutMs: limits.pingTimeoutMs,
      isPublic: () => this.#isPublic(),
      suitsRelay: (address) =>
        isPublic(address) || (settings.usesPrivateNetworks === true && isNeighbour(firstHostOf(address))),
      mayAsk: (nodeId) => (isKept(nodeId) && this.#isSought(nodeId)) || named.some((peer) => peer.nodeId === nodeId),
      isKept,
      stopping,
      onChange: (relay, isGain) => this.#onChange(relay, isGain),
    });
    node.addEventListener('connection:close', ({ detail }) => this.#note(detail));
  }

  /** Call this before the node starts, since peers may come at once. */
  async serve(): Promise<void> {
    if (this.#options.settings.disabled !== true) await this.#server.start();
  }

  start(): void {
    this.reservations.start();
    this.#options.stopping.addEventListener('abort', () => this.#cancelRound());
    this.#round();
  }

  reachability(): Reachability {
    const { relays } = this.reservations;
    const hasOnion = this.#node.getMultiaddrs().some((address) => onionTargetOf(address) !== undefined);
    const status = this.#isPublic() ? 'direct' : relays.length > 0 ? 'relayed' : hasOnion ? 'onion' : 'local';
    return { status, relays, relaying: this.#server.use };
  }

  /** Whether this node has a reservation at the peer, or the peer has one here. */
  hasReservation(nodeId: NodeId): boolean {
    return this.reservations.isRelay(nodeId) || this.#server.hasReservation(nodeId);
  }

  /** Returns the relay to try last for a peer: the connection through it has ended, and it may be to blame. */
  lastRelayTo(nodeId: NodeId): string | undefined {
    return this.#lastRelays.get(nodeId)?.peerId;
  }

  /** Notes where this node dials a peer: the peer may be a relay, or behind one. */
  noteDial(nodeId: NodeId, address: Multiaddr): void {
    const relay = relayOf(address);
    if (relay === undefined) this.reservations.noteDial(nodeId, withoutPeer(address));
    else if (!this.#lastRelays.has(nodeId)) this.#lastRelays.set(nodeId, relay);
  }

  /** The peer's chart dials too, but after a long outage only once a minute, and its dials may hang for as long. */
  #round(): void {
    const { clock, isLinked, link } = this.#options;
    this.#server.sweep();
    this.reservations.upkeep();
    const connections = this.#node.getConnections();
    const carriers = new Set(
      connections.filter((each) => !each.direct).map(({ remoteAddr }) => relayOf(remoteAddr)?.peerId),
    );
    // A relay may itself be connected through another relay, which is of no use here.
    const direct = new Map<string, Connection>();
    for (const connection of connections.filter((each) => each.direct)) {
      const peerId = connection.remotePeer.toString();
      direct.set(peerId, connection);
      if (carriers.has(peerId) || this.reservations.isRelay(nodeIdOf(peerId) ?? '')) this.#watch.check(connection);
    }
    for (const relay of this.reservations.missing()) if (!direct.has(relay.peerId)) this.#watch.dial(relay);
    for (const nodeId of this.#lastRelays.keys()) {
      const relay = this.#lastRelays.get(nodeId);
      if (relay === undefined || isLinked(nodeId) || !this.#isSought(nodeId)) continue;
      const connection = direct.get(relay.peerId);
      if (connection === undefined) this.#watch.dial(relay);
      else if (clock.now() - connection.timeline.open < RETURN_MS)
        link(nodeId, `${relay.address.toString()}/p2p/${relay.peerId}/p2p-circuit`);
    }
    this.#cancelRound = clock.setTimer(ROUND_MS, () => this.#round());
  }

  #isSought(nodeId: NodeId): boolean {
    return this.#options.handlers.isSought?.(nodeId) === true;
  }

  #note({ remotePeer, remoteAddr }: Connection): void {
    const [nodeId, relay] = [nodeIdOf(remotePeer.toString()), relayOf(remoteAddr)];
    if (nodeId !== undefined && relay !== undefined) this.#lastRelays.set(nodeId, relay);
  }

  /** An IPv6 address counts only on the owner's word: home routers let nobody in, and many peers have no IPv6. */
  #isPublic(): boolean {
    const counts = (address: Multiaddr): boolean =>
      this.#options.isAnnouncing || address.getComponents()[0]?.code !== CODE_IP6;
    return this.#node.getMultiaddrs().some((address) => !isRelayed(address) && isPublic(address) && counts(address));
  }

  #onChange(relay: NodeId, isGain: boolean): void {
    // The peers learn the new addresses, and tell them to whoever asks the DHT.
    void this.#node.services.identifyPush.push();
    this.#options.onAddressesChanged();
    // This also replaces a link over BOLT 8, whose address would lead to no reservation after the next start.
    if (isGain && this.#isSought(relay)) this.#options.link(relay);
  }
}

/**
 * TCP asks a silent host again after 1, 3 and 7 seconds, and then ever more rarely. A new dial finds a relay sooner than
 * an old one would.
 */
export const RELAY_DIAL_MS = 9_000;

export interface RelayWatchOptions {
  readonly clock: Clock;
  /** The time in which a relay has to answer on its connection. */
  readonly timeoutMs: number;
  readonly stopping: AbortSignal;
}

/** Finds out within seconds that a relay is gone, and that it is back. A machine that is switched off tells neither. */
class RelayWatch {
  readonly #node: Libp2p<NodeServices>;
  readonly #options: RelayWatchOptions;
  /** The connections that are being checked, and the peer ids that are being dialled. */
  readonly #busy = new Set<Connection | string>();

  constructor(node: Libp2p<NodeServices>, options: RelayWatchOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Ends a connection whose other end is silent, and with it its circuits. This also keeps a NAT's mapping alive. */
  check(connection: Connection): void {
    this.#once(connection, this.#options.timeoutMs, async (signal) => {
      try {
        (await connection.newStream(PING_PROTOCOL, { signal })).abort(new Error('the answer has come'));
      } finally {
        if (signal.aborted && !this.#options.stopping.aborted) abortConnection(connection, 'the relay is silent');
      }
    });
  }

  /** Dials beneath libp2p's queue, where a dial would only join an older one to the same peer. */
  dial({ peerId, address }: Relay): void {
    if (!isDirect(address) || peerId === this.#node.peerId.toString()) return;
    this.#once(peerId, RELAY_DIAL_MS, (signal) =>
      this.#node.services.transports.dial(address.encapsulate(`/p2p/${peerId}`), { signal }),
    );
  }

  #once(subject: Connection | string, timeoutMs: number, action: (signal: AbortSignal) => Promise<unknown>): void {
    if (this.#busy.has(subject)) return;
    this.#busy.add(subject);
    const { signal, clear } = deadline(this.#options.clock, timeoutMs, this.#options.stopping);
    // After a failure the next round tries again.
    const end = (): void => {
      clear();
      this.#busy.delete(subject);
    };
    action(signal).then(end, end);
  }
}
