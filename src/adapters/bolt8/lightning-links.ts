import { setMaxListeners } from 'node:events';
import type { Server, Socket } from 'node:net';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { fromHostPort, toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { hostOf } from '../../common/runtime/ip-address.ts';
import { messageOf, NetworkError } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import type { NetworkHandlers } from '../../lightning/network/network.ts';
import { Budget } from '../tcp/budget.ts';
import { deadline } from '../tcp/deadline.ts';
import type { Dialer } from '../tcp/dialer.ts';
import { InboundRate } from '../tcp/inbound-rate.ts';
import { PeerLink, type LinkEndCode } from '../tcp/peer-link.ts';
import { Places, type Guest } from '../tcp/places.ts';
import { ReservedHandshakes } from '../tcp/reserved-handshakes.ts';
import { Strangers } from '../tcp/strangers.ts';
import { accept, dial, type SecureSocket } from './secure-socket.ts';
import { addressOf, openServer } from './tcp-server.ts';

export interface LightningLinksOptions {
  readonly nodeId: NodeId;
  readonly key: StaticKey;
  readonly limits: NetworkLimits;
  readonly clock: Clock;
  readonly dialer: Dialer;
  /** Whether connections from this peer are refused. */
  readonly isRefused: (nodeId: NodeId) => boolean;
  readonly handlers: Pick<NetworkHandlers, 'onPeerConnected' | 'onPeerDisconnected' | 'onMessage' | 'isKept'>;
}

interface Link {
  readonly link: PeerLink;
  readonly inbound: boolean;
  readonly guest: Guest;
  /** The peer's IP address, or the name that was dialled. */
  readonly source: string;
  readonly sinceMs: number;
}

/**
 * The links of BOLT 8 over TCP, one per peer. This class listens and dials, and decides which of two connections of a
 * pair stays.
 *
 * If a peer that has a link connects again, it has lost that link, and the new connection replaces it. If both dialled
 * at the same moment, the connection that the lower node id dialled stays, at both ends.
 */
export class LightningLinks {
  readonly #options: LightningLinksOptions;
  readonly #links = new Map<NodeId, Link>();
  /** The links that this side has ended and not reported yet, with the reason. */
  readonly #leaving = new Map<NodeId, string>();
  readonly #dials = new Map<NodeId, Promise<void>>();
  readonly #servers: Server[] = [];
  readonly #strangers: Strangers;
  readonly #reserved: ReservedHandshakes;
  readonly #places: Places;
  readonly #budget: Budget;
  readonly #stopping = new AbortController();

  constructor(options: LightningLinksOptions) {
    const { clock, limits } = options;
    this.#options = options;
    const isKept = (nodeId: NodeId): boolean => options.handlers.isKept(nodeId);
    this.#reserved = new ReservedHandshakes(clock, isKept);
    this.#strangers = new Strangers(new InboundRate(clock, limits), limits.maxHandshakes, this.#reserved);
    this.#places = new Places(limits.maxConnections, isKept);
    this.#budget = new Budget(limits);
    setMaxListeners(0, this.#stopping.signal);
  }

  /** @throws NetworkError `listen_failed` */
  async listen(addresses: readonly NodeAddress[]): Promise<void> {
    for (const address of addresses) {
      try {
        this.#servers.push(await openServer(address, (socket) => void this.#onSocket(socket), addresses));
      } catch (error) {
        await this.stop();
        throw error;
      }
    }
  }

  /** Returns the addresses listened on, with the actual port instead of port 0. */
  listenAddresses(): readonly string[] {
    return this.#servers.flatMap((server) => addressOf(server) ?? []).map(toHostPort);
  }

  isLinked(nodeId: NodeId): boolean {
    return this.#links.has(nodeId);
  }

  /** Returns the link to a peer, if there is one. */
  link(nodeId: NodeId): PeerLink | undefined {
    return this.#links.get(nodeId)?.link;
  }

  /**
   * Resolves once the pair has a link, whoever dialled.
   * @throws NetworkError `invalid_address`, `peer_unreachable`, `peer_identity_mismatch`, `network_stopped`
   */
  connect(nodeId: NodeId, address: string): Promise<void> {
    if (this.#links.has(nodeId)) return Promise.resolve();
    const running = this.#dials.get(nodeId) ?? this.#dial(nodeId, address).finally(() => this.#dials.delete(nodeId));
    this.#dials.set(nodeId, running);
    return running;
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    this.#links.get(nodeId)?.link.send(messages);
  }

  /** Flushes all queued messages, disconnects, and reports the disconnection with the given reason. */
  async close(nodeId: NodeId, reason: string): Promise<void> {
    const standing = this.#links.get(nodeId);
    if (standing === undefined) return;
    this.#remove(nodeId);
    this.#leaving.set(nodeId, reason);
    const closed = standing.link.close();
    // The end is reported later, since handlers never run inside a call to the network.
    await Promise.resolve();
    this.#reportLeft(nodeId);
    await closed;
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new NetworkError('network_stopped', 'the network is stopped'));
    this.#strangers.end();
    await Promise.all([...this.#links.keys()].map((nodeId) => this.close(nodeId, 'stopped')));
    for (const server of this.#servers.splice(0)) server.close();
  }

  async #dial(nodeId: NodeId, text: string): Promise<void> {
    const address = fromHostPort(text);
    if (address === undefined || address.port === 0) {
      throw new NetworkError('invalid_address', `expected host:port such as 203.0.113.5:9735, got "${text}"`, {
        address: text,
      });
    }
    const publicKey = publicKeyOf(nodeId);
    this.#reserved.dialled(nodeId, address.host);
    const { key, limits, dialer } = this.#options;
    // A dial through Tor may take so long that the peer has connected meanwhile. The peer would then give up its link
    // for this connection, while this side keeps that link, and both would be lost.
    const unlessLinked: Dialer['dial'] = async (target, options) => {
      const socket = await dialer.dial(target, options);
      if (!this.#links.has(nodeId)) return socket;
      socket.destroy();
      throw new Error('the peer has connected meanwhile');
    };
    try {
      const socket = await this.#inTime(dialer.timeFor(address.host, limits.connectTimeoutMs), (signal) =>
        dial(nodeId, publicKey, address, { key, signal, dialer: { dial: unlessLinked } }),
      );
      this.#take(socket, false, toHostPort(address));
    } catch (error) {
      if (!this.#links.has(nodeId)) throw error;
    }
    if (!this.#links.has(nodeId))
      throw new NetworkError('stream_failed', `no connection to ${nodeId}: it closed immediately`, { nodeId });
  }

  async #onSocket(socket: Socket): Promise<void> {
    socket.on('error', () => {});
    const { remoteAddress: host = '', remotePort: port = 0 } = socket;
    const { key, limits } = this.#options;
    if (this.#stopping.signal.aborted || !this.#strangers.comes(socket, host)) {
      socket.destroy();
      return;
    }
    // BOLT 8: a peer that fails the handshake gets no answer. Nobody at this node could act on the error either.
    const secure = await this.#inTime(limits.handshakeTimeoutMs, (signal) => accept(socket, { key, signal })).catch(
      () => undefined,
    );
    this.#strangers.leaves(socket);
    if (secure !== undefined)
      this.#take(secure, true, toHostPort({ type: host.includes(':') ? 'ipv6' : 'ipv4', host, port }));
  }

  #take({ nodeId, pipe, codec }: SecureSocket, inbound: boolean, address: string): void {
    const { handlers, limits, clock, nodeId: self, isRefused } = this.#options;
    const standing = this.#links.get(nodeId);
    const source = fromHostPort(address)?.host ?? '';
    const guest = { nodeId, host: hostOf(source) };
    const isUnwanted = this.#stopping.signal.aborted || nodeId === self || isRefused(nodeId);
    if (isUnwanted || (standing !== undefined && !this.#replaces(nodeId, inbound, standing))) {
      pipe.abort();
      return;
    }
    if (standing !== undefined) {
      this.#remove(nodeId);
      standing.link.abort('the peer made another connection');
      handlers.onPeerDisconnected(nodeId, 'connection_lost: the peer made another connection');
    }
    const displace = (): void => void this.close(nodeId, 'its connection slot was needed for another peer');
    if (inbound && !this.#places.comes(guest, displace)) {
      pipe.abort();
      return;
    }
    this.#reserved.seen(nodeId, source);
    this.#reportLeft(nodeId);
    const link = new PeerLink(pipe, codec, {
      maxQueuedBytes: limits.maxQueuedBytes,
      budget: this.#budget,
      isKept: () => handlers.isKept(nodeId),
      inbound,
      onMessage: (message) => handlers.onMessage(nodeId, message),
      onEnd: (code, detail) => this.#onLinkEnd(nodeId, link, code, detail),
    });
    this.#links.set(nodeId, { link, inbound, guest, source, sinceMs: clock.now() });
    handlers.onPeerConnected(nodeId, { inbound, address });
  }

  #remove(nodeId: NodeId): void {
    const standing = this.#links.get(nodeId);
    if (standing === undefined) return;
    this.#links.delete(nodeId);
    this.#places.leaves(standing.guest);
    this.#reserved.seen(nodeId, standing.source);
  }

  #replaces(nodeId: NodeId, inbound: boolean, standing: Link): boolean {
    const { clock, limits, nodeId: self } = this.#options;
    const crossed = standing.inbound !== inbound && Math.abs(clock.now() - standing.sinceMs) < limits.connectTimeoutMs;
    return crossed ? inbound === nodeId < self : inbound;
  }

  #reportLeft(nodeId: NodeId): void {
    const reason = this.#leaving.get(nodeId);
    if (reason === undefined) return;
    this.#leaving.delete(nodeId);
    this.#options.handlers.onPeerDisconnected(nodeId, reason);
  }

  #onLinkEnd(nodeId: NodeId, link: PeerLink, code: LinkEndCode, detail: string): void {
    if (this.#links.get(nodeId)?.link !== link) return;
    this.#remove(nodeId);
    this.#options.handlers.onPeerDisconnected(nodeId, `${code}: ${detail}`);
  }

  async #inTime<T>(delayMs: number, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const limit = deadline(afterReading(this.#options.clock), delayMs, this.#stopping.signal);
    try {
      return await action(limit.signal);
    } catch (error) {
      throw error instanceof Error ? error : new Error(messageOf(error));
    } finally {
      limit.clear();
    }
  }
}

/**
 * Returns a clock whose timers end only after the sockets were read once more. Timers come first in the event loop, so a
 * process that was busy would give up a handshake whose last act has long arrived.
 */
function afterReading(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    setTimer(delayMs, callback) {
      let last: NodeJS.Immediate | undefined;
      const cancel = clock.setTimer(delayMs, () => (last = setImmediate(callback)));
      return () => {
        cancel();
        clearImmediate(last);
      };
    },
  };
}

/** @throws NetworkError `invalid_address` if the node id is not a public key in lower-case hex */
function publicKeyOf(nodeId: NodeId): Uint8Array {
  const publicKey = /^[0-9a-f]{66}$/.test(nodeId) ? bytesOf(nodeId) : new Uint8Array();
  if (secp256k1.isPublicKey(publicKey)) return publicKey;
  throw new NetworkError(
    'invalid_address',
    `expected a node id (the 66 lower-case hex digits of a point of the curve), got "${nodeId}": a digit may be wrong`,
    { nodeId },
  );
}
