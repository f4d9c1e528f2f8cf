import type { Connection, Stream } from '@libp2p/interface';
import { CHANNEL_PROTOCOL } from '../../../protocols/ids.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { NetworkError, messageOf } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import type { NetworkHandlers } from '../../lightning/network/network.ts';
import { Budget } from '../tcp/budget.ts';
import { FrameCodec } from '../tcp/framing.ts';
import { decodeAnswer, decodeHello, encodeAnswer, encodeHello } from '../tcp/link-handshake.ts';
import { PeerLink } from '../tcp/peer-link.ts';
import { abortConnection } from './disconnect.ts';
import { relayOf, withoutPeer } from './multiaddrs.ts';
import { nodeIdOf } from './node-ids.ts';
import { StreamPipe } from './stream-pipe.ts';

export interface LinkTableOptions {
  readonly nodeId: NodeId;
  readonly handlers: NetworkHandlers;
  readonly limits: NetworkLimits;
  readonly clock: Clock;
  /** Ends all connections to the peer. If `gently`, what was sent leaves first. */
  disconnectPeer(nodeId: NodeId, gently: boolean): Promise<void>;
}

/**
 * Sequences follow the sender's clock, and a hello times out sooner than this. A hello that seems older has not crossed
 * ours: the peer has restarted with its clock set back.
 */
const MAX_CROSSING_MICROSECONDS = 60_000_000n;

/** The link that a pair uses. */
interface Established {
  readonly link: PeerLink;
  readonly connection: Connection;
  /** The peer's highest sequence so far. A hello with a lower one was sent before the peer accepted this link. */
  readonly peerSequence: bigint;
}

interface Peer {
  up?: Established;
  /** Our own stream to the peer, from its opening until the peer's answer. */
  own?: { link?: PeerLink };
  /** A link that we closed and whose end has not been reported yet. */
  leaving?: { readonly reason: string };
  readonly waiting: Set<PromiseWithResolvers<void>>;
}

/**
 * Makes sure that each pair of nodes has one link, the same one at both ends.
 *
 * Either node may open a channel stream and say hello on it. The other one accepts or refuses. If two hellos cross,
 * both ends decide alike: the one of the lower node id wins.
 *
 * If a node gets a hello while it has a link, the peer has lost that link. The exception is a hello that the peer sent
 * before it accepted the link: it crossed ours and came late, which its sequence shows. A link is reported up once it
 * is accepted, and down before the next one is up.
 */
export class LinkTable {
  readonly #options: LinkTableOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #budget: Budget;
  #lastSequence = 0n;
  #stopped = false;

  constructor(options: LinkTableOptions) {
    this.#options = options;
    this.#budget = new Budget(options.limits);
  }

  /** Returns the connection of the link to a peer, or undefined if there is no link. */
  connection(nodeId: NodeId): Connection | undefined {
    return this.#peers.get(nodeId)?.up?.connection;
  }

  /** Returns the connections of all links. */
  connections(): readonly Connection[] {
    return [...this.#peers.values()].flatMap(({ up }) => up?.connection ?? []);
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    this.#peers.get(nodeId)?.up?.link.send(messages);
  }

  queuedBytes(nodeId: NodeId): number {
    return this.#peers.get(nodeId)?.up?.link.queuedBytes ?? 0;
  }

  /** Takes a channel stream that a peer has opened. */
  accept(nodeId: NodeId, stream: Stream, connection: Connection): void {
    const { clock, limits } = this.#options;
    const link = this.#newLink(nodeId, stream);
    const cancel = clock.setTimer(limits.handshakeTimeoutMs, () => link.abort('no hello in time'));
    link.onEnd = cancel;
    link.onMessage = (hello) => {
      cancel();
      link.onEnd = () => {};
      this.#onHello(nodeId, link, connection, hello);
    };
  }

  /**
   * Makes a link to a peer over a connection to it. Resolves when the pair has a link, whoever opened it.
   * @throws NetworkError `stream_failed`, with `lost` in its details if the connection did not last
   */
  async open(nodeId: NodeId, connection: Connection, signal: AbortSignal): Promise<void> {
    if (this.#stopped) throw new NetworkError('network_stopped', 'the network is stopped');
    const peer = this.#peer(nodeId);
    if (peer.up !== undefined) return;
    const waiting = Promise.withResolvers<void>();
    const onAbort = (): void => waiting.reject(noLink(nodeId, 'no answer in time', false));
    signal.addEventListener('abort', onAbort);
    peer.waiting.add(waiting);
    if (peer.own === undefined) void this.#sayHello(nodeId, peer, connection, signal);
    try {
      await waiting.promise;
    } finally {
      signal.removeEventListener('abort', onAbort);
      peer.waiting.delete(waiting);
      this.#forget(nodeId, peer);
    }
  }

  /** Flushes all queued messages, disconnects, and reports the disconnection with the given reason. */
  async close(nodeId: NodeId, reason: string): Promise<void> {
    const peer = this.#peers.get(nodeId);
    const up = peer?.up;
    if (peer === undefined || up === undefined) return;
    delete peer.up;
    peer.leaving = { reason };
    const closed = up.link.close();
    // The end is reported later, since handlers never run inside a call to the network.
    await Promise.resolve();
    this.#reportLeft(nodeId, peer);
    await closed;
    this.#forget(nodeId, peer);
    if (peer.up === undefined) await this.#options.disconnectPeer(nodeId, true);
  }

  /** Closes all links and accepts no more. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const [nodeId, peer] of this.#peers) this.#failWaiting(nodeId, peer, 'the network is stopped');
    await Promise.all([...this.#peers.keys()].map((nodeId) => this.close(nodeId, 'stopped')));
  }

  #newLink(nodeId: NodeId, stream: Stream): PeerLink {
    const { limits, handlers } = this.#options;
    return new PeerLink(new StreamPipe(stream), new FrameCodec(), {
      maxQueuedBytes: limits.maxQueuedBytes,
      budget: this.#budget,
      isKept: () => handlers.isKept(nodeId),
      inbound: stream.direction === 'inbound',
      onMessage: () => {},
      onEnd: () => {},
    });
  }

  async #sayHello(nodeId: NodeId, peer: Peer, connection: Connection, signal: AbortSignal): Promise<void> {
    const own: Peer['own'] = {};
    peer.own = own;
    try {
      const stream = await connection.newStream(CHANNEL_PROTOCOL, { signal });
      if (peer.own !== own) {
        stream.abort(new Error('the pair has a link'));
        return;
      }
      const link = this.#newLink(nodeId, stream);
      own.link = link;
      link.onMessage = (answer) => this.#onAnswer(nodeId, peer, link, connection, answer);
      link.onEnd = (code, detail) => {
        this.#failWaiting(nodeId, peer, `${code}: ${detail}`, code === 'connection_lost');
      };
      signal.addEventListener('abort', () => {
        if (peer.own === own) this.#failWaiting(nodeId, peer, 'no answer in time');
      });
      link.send([encodeHello(this.#nextSequence())]);
    } catch (error) {
      const otherwiseFine = error instanceof Error && error.name === 'UnsupportedProtocolError';
      // A connection that accepts no streams is useless, and would block a new one.
      if (!otherwiseFine) abortConnection(connection, 'it takes no streams');
      if (peer.own === own) this.#failWaiting(nodeId, peer, messageOf(error), !otherwiseFine);
    }
  }

  #onHello(nodeId: NodeId, link: PeerLink, connection: Connection, hello: Uint8Array): void {
    let sequence: bigint;
    try {
      sequence = decodeHello(hello);
    } catch {
      abortConnection(connection, 'not a hello');
      return;
    }
    const peer = this.#peer(nodeId);
    const age = peer.up === undefined ? -1n : peer.up.peerSequence - sequence;
    const overtaken = age >= 0n && age <= MAX_CROSSING_MICROSECONDS;
    const crossedAndLost = peer.own?.link !== undefined && this.#options.nodeId < nodeId;
    if (this.#stopped || overtaken || crossedAndLost) {
      link.send([encodeAnswer({ taken: false, sequence: this.#nextSequence() })]);
      void link.close();
      this.#forget(nodeId, peer);
      return;
    }
    if (peer.up !== undefined) this.#replace(nodeId, peer, peer.up, connection);
    link.send([encodeAnswer({ taken: true, sequence: this.#nextSequence() })]);
    this.#takeUp(nodeId, peer, { link, connection, peerSequence: sequence });
  }

  #onAnswer(nodeId: NodeId, peer: Peer, link: PeerLink, connection: Connection, bytes: Uint8Array): void {
    if (peer.own?.link !== link) return;
    let answer: { readonly taken: boolean; readonly sequence: bigint };
    try {
      answer = decodeAnswer(bytes);
    } catch (error) {
      this.#failWaiting(nodeId, peer, messageOf(error));
      abortConnection(connection, 'not an answer');
      return;
    }
    if (answer.taken) {
      this.#takeUp(nodeId, peer, { link, connection, peerSequence: answer.sequence });
    } else {
      // The peer's own hello has crossed ours and won, so the callers now wait for the peer's link.
      delete peer.own;
      link.onEnd = () => {};
      void link.close();
    }
  }

  #takeUp(nodeId: NodeId, peer: Peer, established: Established): void {
    const { handlers } = this.#options;
    const { link, connection } = established;
    this.#reportLeft(nodeId, peer);
    const own = peer.own?.link;
    delete peer.own;
    if (own !== link) own?.abort('the pair has another link');
    peer.up = established;
    link.onMessage = (message) => handlers.onMessage(nodeId, message);
    link.onEnd = (code, detail) => this.#onLinkEnd(nodeId, peer, established, code, detail);
    for (const waiting of peer.waiting) waiting.resolve();
    const address = withoutPeer(connection.remoteAddr).toString();
    const through = relayOf(connection.remoteAddr);
    const relay = through && nodeIdOf(through.peerId);
    handlers.onPeerConnected(nodeId, {
      inbound: connection.direction === 'inbound',
      address,
      ...(relay !== undefined && { relay }),
    });
  }

  #onLinkEnd(nodeId: NodeId, peer: Peer, established: Established, code: string, detail: string): void {
    if (peer.up !== established) return;
    delete peer.up;
    if (code === 'closed_by_peer' || code === 'connection_lost') {
      // A peer that has come back may have another connection. Only the old one is closed.
      abortConnection(established.connection, code);
    } else {
      void this.#options.disconnectPeer(nodeId, false);
    }
    this.#options.handlers.onPeerDisconnected(nodeId, `${code}: ${detail}`);
    this.#forget(nodeId, peer);
  }

  /** Replaces a link that the peer has lost. */
  #replace(nodeId: NodeId, peer: Peer, old: Established, connection: Connection): void {
    delete peer.up;
    old.link.abort('the peer opened another connection');
    if (old.connection !== connection) abortConnection(old.connection, 'the peer opened another connection');
    this.#options.handlers.onPeerDisconnected(nodeId, 'connection_lost: the peer opened another connection');
  }

  #reportLeft(nodeId: NodeId, peer: Peer): void {
    const { leaving } = peer;
    if (leaving === undefined) return;
    delete peer.leaving;
    this.#options.handlers.onPeerDisconnected(nodeId, leaving.reason);
  }

  #failWaiting(nodeId: NodeId, peer: Peer, reason: string, lost = false): void {
    const link = peer.own?.link;
    delete peer.own;
    link?.abort(reason);
    for (const waiting of peer.waiting) waiting.reject(noLink(nodeId, reason, lost));
    this.#forget(nodeId, peer);
  }

  #nextSequence(): bigint {
    const now = BigInt(Math.floor(this.#options.clock.now())) * 1_000n;
    this.#lastSequence = now > this.#lastSequence ? now : this.#lastSequence + 1n;
    return this.#lastSequence;
  }

  #peer(nodeId: NodeId): Peer {
    let peer = this.#peers.get(nodeId);
    if (peer === undefined) {
      peer = { waiting: new Set() };
      this.#peers.set(nodeId, peer);
    }
    return peer;
  }

  #forget(nodeId: NodeId, peer: Peer): void {
    const idle = peer.up === undefined && peer.own === undefined && peer.leaving === undefined;
    if (idle && peer.waiting.size === 0 && this.#peers.get(nodeId) === peer) this.#peers.delete(nodeId);
  }
}

function noLink(nodeId: NodeId, reason: string, lost: boolean): NetworkError {
  return new NetworkError('stream_failed', `no connection to ${nodeId}: ${reason}`, { nodeId, reason, lost });
}
