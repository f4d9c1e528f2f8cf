import { fromHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import { defaultNetworkLimits, type NetworkLimits } from '../../lightning/network/limits.ts';
import { MisbehavingPeers } from '../../lightning/network/misbehaving-peers.ts';
import type { GossipNews, Network, NetworkHandlers } from '../../lightning/network/network.ts';
import { Dialer, TOR_HANDSHAKE_MS } from '../tcp/dialer.ts';
import { isNeighbour } from '../tcp/inbound-rate.ts';
import { LightningGossip } from './lightning-gossip.ts';
import { LightningLinks } from './lightning-links.ts';

const LOCAL_DIAL_MS = 1_000;

export interface LightningNetworkOptions {
  readonly nodeId: NodeId;
  /** The node key. */
  readonly key: StaticKey;
  /** The addresses to listen on, as `host:port`. Port 0 takes any free one. */
  readonly listen: readonly string[];
  readonly chainHash: Uint8Array;
  /** Returns the addresses that a peer announces, as `host:port`. They are used if no address is given. */
  readonly findAddresses: (nodeId: NodeId) => Iterable<string> | AsyncIterable<string>;
  readonly limits?: Partial<NetworkLimits>;
  readonly clock?: Clock;
  /** Default: one that dials directly. */
  readonly dialer?: Dialer;
}

interface Running {
  readonly links: LightningLinks;
  readonly gossip: LightningGossip;
  readonly handlers: NetworkHandlers;
}

/** The Lightning Network: links over TCP (BOLT 8), and gossip over them (BOLT 7). */
export class LightningNetwork implements Network {
  readonly nodeId: NodeId;
  readonly #options: LightningNetworkOptions;
  readonly #listen: readonly NodeAddress[];
  readonly #clock: Clock;
  readonly #misbehavingPeers: MisbehavingPeers;
  #running: Running | undefined;
  #started = false;

  /** @throws NetworkError `invalid_config` if an address to listen on is not valid */
  constructor(options: LightningNetworkOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.#clock = options.clock ?? systemClock;
    // The call is deferred, since handlers never run inside a call to the network.
    this.#misbehavingPeers = new MisbehavingPeers({
      clock: this.#clock,
      onDistrusted: (nodeId) => queueMicrotask(() => this.#onDistrusted(nodeId)),
    });
    this.#listen = options.listen.map((text) => {
      const address = fromHostPort(text);
      if (address !== undefined) return address;
      throw new NetworkError('invalid_config', `expected host:port such as 0.0.0.0:9735, got "${text}"`, {
        address: text,
      });
    });
  }

  async start(handlers: NetworkHandlers): Promise<void> {
    if (this.#started) throw new NetworkError('network_stopped', 'a network starts once');
    this.#started = true;
    const { nodeId, key, chainHash, dialer = new Dialer() } = this.#options;
    const clock = this.#clock;
    const limits = {
      ...defaultNetworkLimits,
      ...(dialer.hasTor && { handshakeTimeoutMs: TOR_HANDSHAKE_MS }),
      ...this.#options.limits,
    };
    const gossip = new LightningGossip({
      self: nodeId,
      chainHash,
      clock,
      limits,
      misbehavingPeers: this.#misbehavingPeers,
      handlers,
    });
    const links = new LightningLinks({
      nodeId,
      key,
      limits,
      clock,
      dialer,
      isRefused: (peer) => this.#misbehavingPeers.isRefused(peer),
      handlers: {
        onPeerConnected: (peer, info) => handlers.onPeerConnected(peer, info),
        onPeerDisconnected: (peer, reason) => {
          gossip.end(peer);
          handlers.onPeerDisconnected(peer, reason);
        },
        isKept: (peer) => handlers.isKept(peer),
        onMessage: (peer, message) => (gossip.take(peer, message) ? undefined : handlers.onMessage(peer, message)),
      },
    });
    // Peers may come before the start is complete, and are answered.
    this.#running = { links, gossip, handlers };
    await links.listen(this.#listen);
  }

  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    running?.gossip.stop();
    await running?.links.stop();
  }

  listenAddresses(): readonly string[] {
    return this.#running?.links.listenAddresses() ?? [];
  }

  /** Connects to the peer at the address, or at one that the peer announces if none is given. */
  async connect(nodeId: NodeId, address?: string): Promise<void> {
    const { links } = this.#require();
    if (nodeId === this.nodeId) throw new NetworkError('peer_is_self', `${nodeId} is this node itself`);
    if (links.isLinked(nodeId)) return;
    // A peer that this node dials is wanted for more than its gossip, so its lies no longer keep it out.
    this.#misbehavingPeers.refuse(nodeId, false);
    if (address !== undefined) return links.connect(nodeId, address);
    let failure: unknown;
    for await (const candidate of this.#options.findAddresses(nodeId)) {
      try {
        return await links.connect(nodeId, candidate);
      } catch (error) {
        // That this node has no Tor for an onion address matters only if the peer has no other.
        if (failure === undefined || !(error instanceof NetworkError && error.code === 'invalid_address'))
          failure = error;
      }
    }
    throw failure ?? new NetworkError('peer_unknown_address', `no address of ${nodeId} is known`, { nodeId });
  }

  /** Tries only the addresses of this machine's own network, where a dial is quick and reveals nothing. */
  async canDial(nodeId: NodeId): Promise<boolean> {
    const { findAddresses, dialer = new Dialer() } = this.#options;
    const isOpen = (address: NodeAddress): Promise<boolean> =>
      dialer.dial(address, { signal: AbortSignal.timeout(LOCAL_DIAL_MS) }).then(
        (socket) => Boolean(socket.destroy()),
        () => false,
      );
    try {
      for await (const candidate of findAddresses(nodeId)) {
        const address = fromHostPort(candidate);
        if (address === undefined) continue;
        const isLocal = isThisMachine(address.host) || isNeighbour(address.host);
        if (isLocal ? await isOpen(address) : address.type !== 'tor_v3' || dialer.hasTor) return true;
      }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
    }
    return false;
  }

  async disconnect(nodeId: NodeId, reason: string): Promise<void> {
    await this.#running?.links.close(nodeId, reason);
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    this.#running?.links.send(nodeId, messages);
  }

  queuedBytes(nodeId: NodeId): number {
    return this.#running?.links.link(nodeId)?.queuedBytes ?? 0;
  }

  startGossip(nodeId: NodeId, sinceSeconds?: number): void {
    const link = this.#running?.links.link(nodeId);
    if (link !== undefined) this.#running?.gossip.start(nodeId, link, sinceSeconds);
  }

  followGossip(nodeId: NodeId, sinceSeconds: number): void {
    this.#running?.gossip.follow(nodeId, sinceSeconds);
  }

  /** Lightning has no broadcast: peers are told over their links. */
  publishGossip(): Promise<void> {
    return Promise.resolve();
  }

  /** While the network does not run, nobody is connected, and the news are dropped. */
  tellGossip(news: GossipNews): void {
    this.#running?.gossip.tell(news);
  }

  isLightningPeer(): boolean {
    return true;
  }

  distrustGossip(nodeId: NodeId): void {
    this.#running?.gossip.distrust(nodeId);
  }

  async *requestSync(
    nodeId: NodeId,
    request: Uint8Array,
    isAnswer?: (message: Uint8Array) => boolean,
  ): AsyncIterable<Uint8Array> {
    yield* this.#require().gossip.ask(nodeId, request, isAnswer);
  }

  #onDistrusted(nodeId: NodeId): void {
    const running = this.#running;
    if (running === undefined || running.handlers.onGossipDistrusted(nodeId)) return;
    this.#misbehavingPeers.refuse(nodeId, true);
    void running.links.close(nodeId, 'its gossip is invalid');
  }

  #require(): Running {
    if (this.#running === undefined) throw new NetworkError('network_stopped', 'the network is not running');
    return this.#running;
  }
}
