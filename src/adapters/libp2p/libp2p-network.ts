import { setMaxListeners } from 'node:events';
import type { Connection, IdentifyResult, Libp2p, PrivateKey, Stream } from '@libp2p/interface';
import { hexOf } from '../../../protocols/hex.ts';
import { CHANNEL_PROTOCOL, GOSSIP_SYNC_PROTOCOL, gossipTopic } from '../../../protocols/ids.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import { MisbehavingPeers } from '../../lightning/network/misbehaving-peers.ts';
import type { Network, NetworkHandlers, Reachability } from '../../lightning/network/network.ts';
import { deadline } from '../tcp/deadline.ts';
import { listenError } from '../tcp/listen.ts';
import { ReservedHandshakes } from '../tcp/reserved-handshakes.ts';
import { configuredAddress, createNode, nodeKey } from './create-node.ts';
import type { NodeServices } from './create-node.ts';
import { DhtRefresh } from './dht-refresh.ts';
import { addressOf, dialPeer } from './dial-peer.ts';
import { disconnectPeer } from './disconnect.ts';
import { GossipTopic } from './gossip-topic.ts';
import { closeIdleConnections } from './idle-connections.ts';
import { LinkTable } from './link-table.ts';
import { LookupRate, LOOKUPS_OF_ALL } from './lookup-rate.ts';
import { sourceOf, withoutPeer } from './multiaddrs.ts';
import { limitsOf, type Libp2pNetworkOptions } from './network-options.ts';
import { nodeIdOf, peerIdOf } from './node-ids.ts';
import { Relays, type KnownPeer } from './relay/relays.ts';
import { restoreGossip } from './restore-gossip.ts';
import { saidAddress } from './said-address.ts';
import { answerSync, requestSync } from './sync-stream.ts';

export type { Libp2pNetworkOptions };

/** The interval at which lost bootstrap nodes are dialled again and lost gossip streams are opened again. */
const UPKEEP_INTERVAL_MS = 10_000;
/** One stream is in use. A peer that has lost it may open a second one. */
const MAX_CHANNEL_STREAMS = 2;
const MAX_SYNC_STREAMS_PER_PEER = 2;
/** The number of attempts within one connect, if the connection ends before the link is up. */
const MAX_LINK_ATTEMPTS = 3;

/**
 * Makes the mesh over libp2p. Its peer ids are the node ids, and its channel streams carry BOLT messages.
 * @throws NetworkError `invalid_config` if the key is not valid
 */
export function createLibp2pNetwork(options: Libp2pNetworkOptions): Network {
  return new Libp2pNetwork(options);
}

/** The parts that exist between start and stop. */
interface Running {
  readonly node: Libp2p<NodeServices>;
  readonly links: LinkTable;
  readonly gossip: GossipTopic;
  readonly relays: Relays;
  readonly reserved: ReservedHandshakes;
  readonly handlers: NetworkHandlers;
}

class Libp2pNetwork implements Network {
  readonly nodeId: NodeId;
  readonly #options: Libp2pNetworkOptions;
  readonly #privateKey: PrivateKey;
  readonly #limits: NetworkLimits;
  readonly #clock: Clock;
  readonly #tasks: Tasks;
  readonly #lookups: LookupRate;
  /** Limits the dials of `canDial` that fail. A token that may only read can cause them. */
  readonly #vainDials: RateLimiter;
  /** The entry points that are being dialled. */
  readonly #entering = new Set<string>();
  #running: Running | undefined;
  #started = false;
  #syncStreams = 0;
  /** The address at which the peer of a connection says that it can be dialled. */
  readonly #said = new WeakMap<Connection, string>();
  readonly #misbehavingPeers: MisbehavingPeers;

  constructor(options: Libp2pNetworkOptions) {
    this.#options = options;
    this.#privateKey = nodeKey(options.privateKey);
    this.nodeId = hexOf(this.#privateKey.publicKey.raw);
    this.#limits = limitsOf(options);
    this.#clock = options.clock ?? systemClock;
    this.#tasks = new Tasks(this.#clock);
    this.#lookups = new LookupRate(this.#clock);
    this.#vainDials = new RateLimiter(this.#clock, LOOKUPS_OF_ALL, 1);
    // The call is deferred, since handlers never run inside a call to the network.
    this.#misbehavingPeers = new MisbehavingPeers({
      clock: this.#clock,
      onDistrusted: (nodeId) => queueMicrotask(() => this.#onDistrusted(nodeId)),
    });
    setMaxListeners(0, this.#tasks.signal);
  }

  async start(handlers: NetworkHandlers): Promise<void> {
    if (this.#started) throw new NetworkError('network_stopped', 'a network starts once');
    this.#started = true;
    for (const { nodeId, address } of this.#named) {
      peerIdOf(nodeId, 'invalid_config');
      configuredAddress(address);
    }
    const { listen, announce = [], chainHash } = this.#options;
    const limits = this.#limits;
    const topic = gossipTopic(chainHash);
    const isKept = (nodeId: NodeId): boolean => handlers.isKept(nodeId);
    const reserved = new ReservedHandshakes(this.#clock, isKept);
    const node: Libp2p<NodeServices> = await createNode({
      privateKey: this.#privateKey,
      listen,
      announce,
      topic,
      limits,
      misbehavingPeers: this.#misbehavingPeers,
      isKept,
      reserved,
      reservations: () => relays.reservations,
      clock: this.#clock,
      dialer: this.#options.dialer,
      onion: this.#options.onion,
    });
    node.addEventListener('transport:listening', ({ detail }) => {
      for (const address of detail.getAddrs()) this.#options.onListening?.(address.toString());
    });
    const refresh = new DhtRefresh(node, this.#clock, this.#tasks.child(), limits.dhtRefreshMs);
    const relays: Relays = new Relays(node, {
      // In Tor's strict mode a node tells no address but its onion service's.
      settings: this.#options.dialer?.isStrict === true ? { disabled: true, count: 0 } : (this.#options.relay ?? {}),
      limits,
      clock: this.#clock,
      handlers,
      isAnnouncing: announce.length > 0,
      named: this.#named,
      isLinked: (nodeId) => links.connection(nodeId) !== undefined,
      // The peer's chart goes on trying if this fails.
      link: (nodeId, address) => void this.connect(nodeId, address).catch(() => {}),
      onAddressesChanged: () => refresh.soon(),
      stopping: this.#tasks.signal,
    });
    await relays.serve();
    const links: LinkTable = new LinkTable({
      nodeId: this.nodeId,
      handlers: {
        ...handlers,
        onPeerConnected: (nodeId, info) => {
          this.#lookups.connected(nodeId);
          handlers.onPeerConnected(nodeId, info);
          this.#tellAddress(running, nodeId);
        },
      },
      limits,
      clock: this.#clock,
      disconnectPeer: (nodeId, gently) => disconnectPeer(node, nodeId, gently),
    });
    const gossip = new GossipTopic({
      pubsub: node.services.pubsub,
      topic,
      limits,
      misbehavingPeers: this.#misbehavingPeers,
      isKept,
      onGossip: (message, from) => handlers.onGossip(message, from),
    });
    const running: Running = { node, links, gossip, relays, reserved, handlers };
    const named = new Set(this.#named.map(({ nodeId }) => nodeId));
    const isNeeded = (nodeId: NodeId): boolean =>
      links.connection(nodeId) !== undefined || named.has(nodeId) || relays.hasReservation(nodeId);
    closeIdleConnections(node, { tasks: this.#tasks.child(), topic, idleMs: limits.idleConnectionMs, isNeeded });
    // The peer's address may come before the link or after it.
    node.addEventListener('peer:identify', ({ detail }: CustomEvent<IdentifyResult>) => {
      const [nodeId, address] = [nodeIdOf(detail.peerId.toString()), saidAddress(detail)];
      if (nodeId === undefined || address === undefined) return;
      this.#said.set(detail.connection, address);
      this.#tellAddress(running, nodeId);
    });
    await node.handle(CHANNEL_PROTOCOL, (stream, connection) => this.#acceptLink(running, stream, connection), {
      maxInboundStreams: MAX_CHANNEL_STREAMS,
      maxOutboundStreams: MAX_CHANNEL_STREAMS,
    });
    await node.handle(GOSSIP_SYNC_PROTOCOL, (stream, connection) => this.#acceptSync(running, stream, connection), {
      maxInboundStreams: MAX_SYNC_STREAMS_PER_PEER,
      maxOutboundStreams: MAX_SYNC_STREAMS_PER_PEER,
    });
    // Peers may come before the start is complete, and are answered.
    this.#running = running;
    try {
      await node.start();
    } catch (error) {
      this.#running = undefined;
      throw listenError(listen, error);
    }
    if (this.#tasks.isStopped) {
      await node.stop();
      throw new NetworkError('network_stopped', 'the network was stopped while it started');
    }
    gossip.start();
    relays.start();
    refresh.soon();
    this.#upkeep(running);
  }

  async stop(): Promise<void> {
    const running = this.#running;
    this.#tasks.stop();
    if (running === undefined) return;
    this.#running = undefined;
    await running.links.stop();
    await running.node.stop();
  }

  listenAddresses(): readonly string[] {
    const addresses = this.#running?.node.getMultiaddrs() ?? [];
    return [...new Set(addresses.map((address) => withoutPeer(address).toString()))];
  }

  reachability(): Reachability | undefined {
    return this.#running?.relays.reachability();
  }

  async connect(nodeId: NodeId, address?: string): Promise<void> {
    const running = this.#require();
    const { node, links } = running;
    if (nodeId === this.nodeId) throw new NetworkError('peer_is_self', `${nodeId} is this node itself`);
    const peerId = peerIdOf(nodeId);
    if (links.connection(nodeId) !== undefined) return;
    // A peer that this node dials is wanted for more than its gossip, so its lies no longer keep it out.
    this.#misbehavingPeers.refuse(nodeId, false);
    await this.#inTime(async (signal) => {
      for (let attempt = 1; ; attempt++) {
        // The list is copied, since libp2p adds new connections to its own.
        const standing = [...node.getConnections(peerId)];
        const connection = await this.#dial(running, nodeId, address, signal);
        try {
          return await links.open(nodeId, connection, signal);
        } catch (error) {
          // An existing connection may have been about to close, for example because the peer had just disconnected.
          // Then a new one is dialled. If a new connection was lost, the peer refused it.
          const lost = error instanceof NetworkError && error.details['lost'] === true && standing.includes(connection);
          if (!lost || signal.aborted || attempt === MAX_LINK_ATTEMPTS) throw error;
        }
      }
    });
  }

  /** Really dials, since the DHT remembers the addresses of nodes that have stopped. The idle connection closes later. */
  async canDial(nodeId: NodeId): Promise<boolean> {
    const [node, peerId] = [this.#running?.node, peerIdOf(nodeId)];
    // With nobody to ask, as is usual on mainnet, the DHT would wait for a first contact until the lookup times out.
    if (node === undefined || node.getConnections().length === 0) return false;
    if (node.getConnections(peerId).length > 0) return true;
    if (!this.#vainDials.take('')) return false;
    const { lookupTimeoutMs } = this.#limits;
    const { signal, clear } = deadline(this.#clock, lookupTimeoutMs, this.#tasks.signal);
    try {
      await dialPeer(node, peerId, { mayLookUp: () => true, signal, lookupTimeoutMs, clock: this.#clock });
      this.#vainDials.giveBack('', 1);
      return true;
    } catch {
      return false;
    } finally {
      clear();
    }
  }

  async disconnect(nodeId: NodeId, reason: string): Promise<void> {
    await this.#running?.links.close(nodeId, reason);
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    this.#running?.links.send(nodeId, messages);
  }

  queuedBytes(nodeId: NodeId): number {
    return this.#running?.links.queuedBytes(nodeId) ?? 0;
  }

  /** gossipsub has started by itself. */
  startGossip(): void {}

  async publishGossip(message: Uint8Array): Promise<void> {
    await this.#require().gossip.publish(message);
  }

  /** Broadcasts reach all peers. */
  tellGossip(): void {}

  /** All peers are Runnel nodes, which pass messages on unchanged. */
  isLightningPeer(): boolean {
    return false;
  }

  distrustGossip(nodeId: NodeId): void {
    this.#misbehavingPeers.recordInvalid(nodeId);
  }

  async *requestSync(nodeId: NodeId, request: Uint8Array): AsyncIterable<Uint8Array> {
    const connection = this.#require().links.connection(nodeId);
    if (connection === undefined) throw new NetworkError('not_connected', `no connection to ${nodeId}`, { nodeId });
    yield* requestSync(connection, request, this.#clock, this.#limits);
  }

  #require(): Running {
    if (this.#running === undefined) throw new NetworkError('network_stopped', 'the network is not running');
    return this.#running;
  }

  #acceptLink({ links }: Running, stream: Stream, connection: Connection): void {
    const nodeId = nodeIdOf(connection.remotePeer.toString());
    if (nodeId === undefined) stream.abort(new Error('not a node'));
    else links.accept(nodeId, stream, connection);
  }

  #acceptSync({ links, handlers }: Running, stream: Stream, connection: Connection): void {
    const nodeId = nodeIdOf(connection.remotePeer.toString());
    if (nodeId === undefined || links.connection(nodeId) === undefined) {
      stream.abort(new Error('only connected Lightning peers may sync'));
    } else if (this.#syncStreams >= this.#limits.maxSyncStreams * (handlers.isKept(nodeId) ? 2 : 1)) {
      // Strangers cannot take the places of peers with channels.
      stream.abort(new Error('too many are syncing'));
    } else {
      this.#syncStreams += 1;
      const answer = (request: Uint8Array): AsyncIterable<Uint8Array> => handlers.onSyncRequest(nodeId, request);
      void answerSync(stream, answer, this.#clock, this.#limits).then(() => {
        this.#syncStreams -= 1;
      });
    }
  }

  #upkeep(running: Running): void {
    const { node, links } = running;
    for (const peer of this.#named) this.#dialNamed(running, peer);
    for (const peer of this.#options.entryPoints?.() ?? []) void this.#dialEntryPoint(running, peer);
    for (const { remotePeer } of links.connections()) void restoreGossip(node, remotePeer);
    this.#tasks.after(UPKEEP_INTERVAL_MS, () => this.#upkeep(running));
  }

  /** The nodes that the owner has named with their addresses. This node stays connected to them. */
  get #named(): KnownPeer[] {
    return [...(this.#options.bootstrap ?? []), ...(this.#options.relay?.via ?? [])];
  }

  /** A bootstrap peer gets a link, since the graph is synced only over links. A relay needs just a connection. */
  #dialNamed(running: Running, peer: KnownPeer): void {
    const { nodeId, address } = peer;
    if (nodeId === this.nodeId || this.#misbehavingPeers.isRefused(nodeId)) return;
    const needsLink = this.#options.bootstrap?.includes(peer) === true && running.handlers.mayLink?.(nodeId) !== false;
    const dial = (signal: AbortSignal): Promise<Connection> => this.#dial(running, nodeId, address, signal);
    (needsLink ? this.connect(nodeId, address) : this.#inTime(dial)).catch(() => {
      // The next round tries again.
    });
  }

  /**
   * Dials beneath libp2p's queue, which joins all dials to one peer. Otherwise an invitation could name a channel peer at
   * a silent address, and the dials to its true address would wait behind that one.
   */
  async #dialEntryPoint({ node, links, handlers }: Running, { nodeId, address }: KnownPeer): Promise<void> {
    const key = `${nodeId}@${address}`;
    const isUnwanted =
      nodeId === this.nodeId || this.#misbehavingPeers.isRefused(nodeId) || handlers.mayLink?.(nodeId) === false;
    if (isUnwanted || links.connection(nodeId) !== undefined || this.#entering.has(key)) return;
    this.#entering.add(key);
    try {
      const peerId = peerIdOf(nodeId);
      const target = addressOf(peerId, address).encapsulate(`/p2p/${peerId.toString()}`);
      if (node.getConnections(peerId).length === 0)
        await this.#inTime((signal) => node.services.transports.dial(target, { signal }));
      await this.connect(nodeId);
    } catch {
      // The next round tries again.
    } finally {
      this.#entering.delete(key);
    }
  }

  /** Reports where a peer that dialled us can be dialled itself, once the peer has a link and has said so. */
  #tellAddress({ links, handlers }: Running, nodeId: NodeId): void {
    const connection = links.connection(nodeId);
    const address = connection?.direction === 'inbound' ? this.#said.get(connection) : undefined;
    if (address !== undefined) handlers.onPeerAddress(nodeId, address);
  }

  #onDistrusted(nodeId: NodeId): void {
    if (this.#running === undefined) return;
    const { node, links, handlers } = this.#running;
    if (handlers.onGossipDistrusted(nodeId)) return;
    this.#misbehavingPeers.refuse(nodeId, true);
    if (links.connection(nodeId) === undefined) void disconnectPeer(node, nodeId, false);
    else void links.close(nodeId, 'its gossip is invalid');
  }

  async #dial(
    { node, relays, reserved, handlers }: Running,
    nodeId: NodeId,
    address: string | undefined,
    signal: AbortSignal,
  ): Promise<Connection> {
    const { lookupTimeoutMs } = this.#limits;
    const lastRelay = relays.lastRelayTo(nodeId);
    const peerId = peerIdOf(nodeId);
    const given = address === undefined ? undefined : addressOf(peerId, address);
    if (given !== undefined) relays.noteDial(nodeId, given);
    reserved.dialled(nodeId, given && sourceOf(given));
    const mayLookUp = (): boolean =>
      handlers.isRedialled?.(nodeId) !== true || this.#lookups.take(nodeId, handlers.isSought?.(nodeId) === true);
    return dialPeer(node, peerId, { given, mayLookUp, lastRelay, signal, lookupTimeoutMs, clock: this.#clock });
  }

  /** Runs an action that needs a connection. It ends when the time for a connect is over, or when the network stops. */
  async #inTime<T>(action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const limit = deadline(this.#clock, this.#limits.connectTimeoutMs, this.#tasks.signal);
    try {
      return await action(limit.signal);
    } finally {
      limit.clear();
    }
  }
}
