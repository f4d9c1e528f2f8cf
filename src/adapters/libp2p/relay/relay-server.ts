import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { toString } from 'uint8arrays';
import {
  acceptsCircuit,
  decodeHopRequest,
  encodeHopStatus,
  encodeStopConnect,
  HOP_PROTOCOL,
  relayStatus,
  STOP_PROTOCOL,
  type RelayStatus,
} from '../../../../protocols/circuit-relay.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { hostOf } from '../../../common/runtime/ip-address.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import type { NetworkLimits } from '../../../lightning/network/limits.ts';
import type { RelayUse } from '../../../lightning/network/network.ts';
import { Budget } from '../../tcp/budget.ts';
import { deadline } from '../../tcp/deadline.ts';
import { makeRoom, type Guest } from '../../tcp/places.ts';
import { firstHostOf, isRelayed } from '../multiaddrs.ts';
import { nodeIdOf } from '../node-ids.ts';
import { Circuit, Pace } from './circuit.ts';
import { exchange, readMessage, sendMessage } from './exchange.ts';

export interface RelayServerOptions {
  readonly limits: NetworkLimits;
  readonly clock: Clock;
  readonly isKept: (nodeId: NodeId) => boolean;
  /** The peers without a channel for which the owner wants to relay. */
  readonly listed: readonly NodeId[];
}

const RESERVATION_MS = 3_600_000;
const MAX_RATE_KEYS = 4_096;
const MAX_TOLD_ADDRESSES = 8;

/** A peer that can be dialled through this node. */
interface Reserved {
  readonly connection: Connection;
  expiresAtMs: number;
  readonly pace: Pace;
  /** The circuits to the peer, also those that it has not accepted yet, in the order in which they came. */
  readonly callers: Set<Caller>;
}

/** A request for a circuit, with the stream and the connection that it came on. */
interface Call {
  readonly from: Guest;
  readonly to: NodeId;
  readonly stream: Stream;
  readonly connection: Connection;
}

interface Caller extends Guest {
  end(): void;
}

/**
 * Passes connections on to this node's channel peers and to the peers that the owner lists ("Circuit Relay v2").
 *
 * libp2p's own relay either cuts a circuit after a number of bytes, which no channel survives, or reads without any
 * limit and keeps in memory what the other end does not take.
 */
export class RelayServer {
  readonly #node: Libp2p;
  readonly #options: RelayServerOptions;
  readonly #reserved = new Map<NodeId, Reserved>();
  readonly #pace: Pace;
  readonly #budget: Budget;
  readonly #callsOfHost: RateLimiter;
  readonly #callsOfStrangers: RateLimiter;
  #relayedBytes = 0;
  #refusals = 0;

  constructor(node: Libp2p, options: RelayServerOptions) {
    const { clock, limits } = options;
    this.#node = node;
    this.#options = options;
    this.#pace = new Pace(clock, limits.relayBytesPerSecond, () => this.use.circuits);
    this.#budget = new Budget({
      maxHeldForKept: limits.maxHeldInCircuits,
      maxHeldForStrangers: limits.maxHeldInCircuits,
    });
    this.#callsOfHost = new RateLimiter(clock, limits.circuitsPerHost, MAX_RATE_KEYS);
    this.#callsOfStrangers = new RateLimiter(clock, limits.circuitsOfStrangers, MAX_RATE_KEYS);
  }

  async start(): Promise<void> {
    await this.#node.handle(HOP_PROTOCOL, (stream, connection) => this.#onRequest(stream, connection), {
      // One more stream renews the peer's own reservation.
      maxInboundStreams: this.#options.limits.maxCircuitsPerPeer + 1,
    });
  }

  get use(): RelayUse {
    const circuits = [...this.#reserved.values()].reduce((sum, { callers }) => sum + callers.size, 0);
    return { reservations: this.#reserved.size, circuits, bytes: this.#relayedBytes, refusals: this.#refusals };
  }

  hasReservation(nodeId: NodeId): boolean {
    return this.#reserved.has(nodeId);
  }

  /** Ends the reservations that have expired, or whose peer has left or no longer has a channel. */
  sweep(): void {
    for (const [nodeId, { connection, expiresAtMs }] of this.#reserved) {
      const isValid = connection.status === 'open' && this.#options.clock.now() < expiresAtMs;
      if (!isValid || !this.#serves(nodeId)) this.#release(nodeId);
    }
  }

  #serves(nodeId: NodeId): boolean {
    return this.#options.listed.includes(nodeId) || this.#options.isKept(nodeId);
  }

  #release(nodeId: NodeId): void {
    for (const caller of this.#reserved.get(nodeId)?.callers ?? []) caller.end();
    this.#reserved.delete(nodeId);
  }

  /** libp2p resets the stream if this throws. */
  async #onRequest(stream: Stream, connection: Connection): Promise<void> {
    const { clock, limits } = this.#options;
    const { signal, clear } = deadline(clock, limits.handshakeTimeoutMs);
    try {
      const request = decodeHopRequest(await readMessage(stream, signal));
      const nodeId = nodeIdOf(connection.remotePeer.toString());
      let refusal: RelayStatus | undefined = relayStatus.unexpectedMessage;
      // "Hop Protocol": a relay takes no requests that come through another relay.
      if (nodeId === undefined || isRelayed(connection.remoteAddr)) refusal = relayStatus.permissionDenied;
      else if (request.type === 'reserve') refusal = this.#reserve(nodeId, stream, connection);
      else if (request.type === 'connect') {
        const from = { nodeId, host: hostOf(firstHostOf(connection.remoteAddr)) };
        const to = nodeIdOf(toString(request.peer, 'base58btc')) ?? '';
        refusal = await this.#connect({ from, to, stream, connection }, signal);
        if (refusal === undefined) return;
      }
      if (refusal !== undefined) {
        this.#refusals += 1;
        sendMessage(stream, encodeHopStatus(refusal));
      }
      await stream.close({ signal });
    } finally {
      clear();
    }
  }

  /** Grants or renews a reservation, or returns why not. */
  #reserve(nodeId: NodeId, stream: Stream, connection: Connection): RelayStatus | undefined {
    const { clock, limits } = this.#options;
    if (!this.#serves(nodeId)) return relayStatus.permissionDenied;
    const expiresAtMs = clock.now() + RESERVATION_MS;
    const earlier = this.#reserved.get(nodeId);
    if (earlier?.connection === connection) {
      earlier.expiresAtMs = expiresAtMs;
    } else {
      // A peer that reserves over a new connection has lost the old one, though this node may not know it yet.
      this.#release(nodeId);
      if (this.#reserved.size >= limits.maxReservations) this.sweep();
      if (this.#reserved.size >= limits.maxReservations) return relayStatus.reservationRefused;
      const circuits = (): number => this.#reserved.get(nodeId)?.callers.size ?? 1;
      const pace = earlier?.pace ?? new Pace(clock, limits.relayBytesPerSecond / 2, circuits);
      this.#reserved.set(nodeId, { connection, expiresAtMs, pace, callers: new Set() });
    }
    const own = this.#node.getMultiaddrs().filter((address) => !isRelayed(address));
    const addresses = own.slice(0, MAX_TOLD_ADDRESSES).map(({ bytes }) => bytes);
    const expiresAtSeconds = Math.floor(expiresAtMs / 1_000);
    sendMessage(stream, encodeHopStatus(relayStatus.ok, { expiresAtSeconds, addresses }));
    return undefined;
  }

  /** Makes a circuit, or returns why not. */
  async #connect({ from, to, stream, connection }: Call, signal: AbortSignal): Promise<RelayStatus | undefined> {
    const reserved = this.#reserved.get(to);
    if (reserved?.connection.status !== 'open' || !this.#serves(to)) return relayStatus.noReservation;
    if (!this.#makeRoom(from, to, reserved)) return relayStatus.resourceLimitExceeded;
    const leave = (): void => void reserved.callers.delete(caller);
    const caller: Caller = {
      ...from,
      end() {
        leave();
        stream.abort(new Error('the relay has ended the circuit'));
      },
    };
    reserved.callers.add(caller);
    let far: Stream | undefined;
    try {
      const request = encodeStopConnect(connection.remotePeer.toMultihash().bytes);
      const reply = await exchange(reserved.connection, STOP_PROTOCOL, request, signal);
      far = reply.stream;
      if (!acceptsCircuit(reply.answer)) throw new Error('the peer has refused the circuit');
      sendMessage(stream, encodeHopStatus(relayStatus.ok));
    } catch {
      leave();
      far?.abort(new Error('the circuit has failed'));
      return relayStatus.connectionFailed;
    }
    const spend = (bytes: number): number => {
      this.#relayedBytes += bytes;
      return Math.max(this.#pace.spend(bytes), reserved.pace.spend(bytes));
    };
    const isKept = (): boolean => this.#serves(from.nodeId);
    new Circuit(stream, far, { clock: this.#options.clock, budget: this.#budget, isKept, spend, onEnd: leave }).start();
    return undefined;
  }

  /** Whether a peer may have one more circuit. If all places are taken, a stranger may have to leave for it. */
  #makeRoom(from: Guest, to: NodeId, { callers }: Reserved): boolean {
    const { maxCircuitsPerPeer, maxConnectionsPerPeer } = this.#options.limits;
    const isAllowed = this.#serves(from.nodeId)
      ? this.#callsOfHost.take(`${from.nodeId} ${to}`)
      : this.#callsOfHost.take(`${from.host} ${to}`) && this.#callsOfStrangers.take(to);
    const all = [...callers];
    if (!isAllowed || all.filter(({ nodeId }) => nodeId === from.nodeId).length >= maxConnectionsPerPeer) return false;
    if (all.length < maxCircuitsPerPeer) return true;
    const { leaves } = makeRoom(all, from, (nodeId) => this.#serves(nodeId));
    all.findLast(({ nodeId }) => nodeId === leaves)?.end();
    return leaves !== undefined;
  }
}
