import type { Connection, Libp2p } from '@libp2p/interface';
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import { encodeReserve, grantsUnlimited, HOP_PROTOCOL } from '../../../../protocols/circuit-relay.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { deadline } from '../../tcp/deadline.ts';
import { knownAddresses } from '../dial-peer.ts';
import { isDirect, isPublic, isRelayed, withoutPeer } from '../multiaddrs.ts';
import { nodeIdOf } from '../node-ids.ts';
import { exchange } from './exchange.ts';

export interface ReservationsOptions {
  readonly clock: Clock;
  /** The number of relays to have. */
  readonly count: number;
  /** The relays that the owner has chosen. They are asked wherever they are, also by a public node. */
  readonly chosen: readonly NodeId[];
  readonly timeoutMs: number;
  readonly isPublic: () => boolean;
  /** Whether a peer may be asked. A stranger is not, since a relay sees who dials this node and can keep them away. */
  readonly mayAsk: (nodeId: NodeId) => boolean;
  /** Asks for a new connection to a relay that has none. */
  readonly redial: (nodeId: NodeId) => void;
  /** A relay was gained or lost. */
  readonly onChange: (isGain: boolean) => void;
}

/**
 * The interval at which reservations are renewed and missing ones are asked for. A renewal also keeps the NAT's mapping
 * alive, and finds out that the relay's machine has restarted without closing the connection.
 */
const ROUND_MS = 5_000;
/** A peer that refuses is asked again after a wait that doubles up to this. Its channel may confirm meanwhile. */
const LONGEST_WAIT_MS = 30_000;
const MAX_ADDRESSES_PER_RELAY = 3;
const MAX_MISSED_RELAYS = 8;

interface Held {
  readonly connection: Connection;
  /** This node's addresses at the relay. */
  readonly addresses: readonly Multiaddr[];
}

/**
 * Keeps this node's reservations at relays. libp2p's own keeper reserves at any stranger, does not come back to a relay
 * that has restarted, and fails the start while a configured relay is down.
 */
export class Reservations {
  readonly #node: Libp2p;
  readonly #options: ReservationsOptions;
  readonly #held = new Map<NodeId, Held>();
  /** The peers whose answer is awaited. */
  readonly #asked = new Set<NodeId>();
  readonly #refusals = new WeakMap<Connection, { readonly waitMs: number; readonly untilMs: number }>();
  /** The peers that are dialled in each round while relays are missing, unless they are connected. */
  readonly #missed = new BoundedMap<NodeId, true>(MAX_MISSED_RELAYS);
  readonly #stopping = new AbortController();
  #cancelRound = (): void => {};

  constructor(node: Libp2p, options: ReservationsOptions) {
    this.#node = node;
    this.#options = options;
  }

  get relays(): NodeId[] {
    return [...this.#held.keys()];
  }

  get addresses(): Multiaddr[] {
    return [...this.#held.values()].flatMap(({ addresses }) => addresses);
  }

  /** Whether a peer may bring circuits. A relay may do so a moment before its answer has been read. */
  isRelay(nodeId: NodeId): boolean {
    return this.#held.has(nodeId) || this.#asked.has(nodeId);
  }

  start(): void {
    for (const nodeId of this.#options.chosen) this.#missed.set(nodeId, true);
    this.#node.addEventListener('peer:identify', ({ detail: { connection } }) => this.#seek([connection]));
    this.#node.addEventListener('connection:close', ({ detail: connection }) => {
      for (const [nodeId, held] of this.#held) if (held.connection === connection) this.#lose(nodeId);
    });
    this.#round();
  }

  stop(): void {
    this.#stopping.abort();
    this.#cancelRound();
  }

  /** Notes that a peer did not answer at an address. If that is public, the peer may be a relay that is down. */
  noteUnreachable(nodeId: NodeId, text: string): void {
    const address = withoutPeer(multiaddr(text));
    if (isDirect(address) && isPublic(address) && this.#options.mayAsk(nodeId)) this.#missed.set(nodeId, true);
  }

  #round(): void {
    const { clock, count, chosen, mayAsk, redial } = this.#options;
    for (const [nodeId, { connection }] of this.#held) {
      if (!mayAsk(nodeId)) this.#lose(nodeId);
      else if (!this.#asked.has(nodeId)) void this.#ask(nodeId, connection);
    }
    if (this.#held.size < count) {
      const connections = this.#node.getConnections();
      const connected = new Set(connections.map(({ remotePeer }) => nodeIdOf(remotePeer.toString())));
      const isPublicNode = this.#options.isPublic();
      for (const nodeId of this.#missed.keys()) {
        if (!connected.has(nodeId) && mayAsk(nodeId) && (!isPublicNode || chosen.includes(nodeId))) redial(nodeId);
      }
      this.#seek(connections);
    }
    this.#cancelRound = clock.setTimer(ROUND_MS, () => this.#round());
  }

  /** Asks as many of the connections' peers as relays are missing. Those that have refused least often come first. */
  #seek(connections: readonly Connection[]): void {
    const { clock, count, chosen, mayAsk } = this.#options;
    const waitOf = (connection: Connection): number => this.#refusals.get(connection)?.waitMs ?? 0;
    for (const connection of connections.toSorted((a, b) => waitOf(a) - waitOf(b))) {
      if (this.#stopping.signal.aborted || new Set([...this.#held.keys(), ...this.#asked]).size >= count) return;
      const { remotePeer, remoteAddr, direction, status } = connection;
      const nodeId = nodeIdOf(remotePeer.toString());
      if (nodeId === undefined || this.isRelay(nodeId) || status !== 'open' || isRelayed(remoteAddr)) continue;
      if (clock.now() < (this.#refusals.get(connection)?.untilMs ?? 0)) continue;
      // Only a dial shows that a peer is public. The address that a peer comes from may be that of its NAT.
      const isProven = direction === 'outbound' && isPublic(remoteAddr);
      if (chosen.includes(nodeId) || (isProven && mayAsk(nodeId) && !this.#options.isPublic())) {
        void this.#ask(nodeId, connection);
      }
    }
  }

  async #ask(nodeId: NodeId, connection: Connection): Promise<void> {
    this.#asked.add(nodeId);
    const addresses = await this.#reserve(connection);
    this.#asked.delete(nodeId);
    if (this.#stopping.signal.aborted) return;
    if (addresses !== undefined && connection.status === 'open') {
      const isNew = !this.#held.has(nodeId);
      this.#refusals.delete(connection);
      this.#held.set(nodeId, { connection, addresses });
      this.#missed.set(nodeId, true);
      if (isNew) this.#options.onChange(true);
      return;
    }
    const waitMs = Math.min(2 * (this.#refusals.get(connection)?.waitMs ?? ROUND_MS / 4), LONGEST_WAIT_MS);
    this.#refusals.set(connection, { waitMs, untilMs: this.#options.clock.now() + waitMs });
    this.#lose(nodeId);
    this.#seek(this.#node.getConnections());
  }

  /** Returns this node's addresses at a relay, or undefined if the relay refuses, stalls or answers nonsense. */
  async #reserve(connection: Connection): Promise<Multiaddr[] | undefined> {
    const { signal, clear } = deadline(this.#options.clock, this.#options.timeoutMs, this.#stopping.signal);
    try {
      const { stream, answer } = await exchange(connection, HOP_PROTOCOL, encodeReserve(), signal);
      // A relay could keep a stream open that is only closed.
      stream.abort(new Error('the answer has come'));
      return grantsUnlimited(answer) ? await this.#addressesAt(connection) : undefined;
    } catch {
      return undefined;
    } finally {
      clear();
    }
  }

  /** The address that this node has dialled comes first, since it is the only one that is known to work. */
  async #addressesAt({ remotePeer, remoteAddr, direction }: Connection): Promise<Multiaddr[]> {
    const said = (await knownAddresses(this.#node, remotePeer)).map(withoutPeer).filter(isDirect);
    const all = direction === 'outbound' ? [withoutPeer(remoteAddr), ...said.filter(isPublic)] : said;
    return all
      .filter((address, index) => all.findIndex((other) => other.equals(address)) === index)
      .slice(0, MAX_ADDRESSES_PER_RELAY)
      .map((address) => address.encapsulate(`/p2p/${remotePeer.toString()}/p2p-circuit`));
  }

  #lose(nodeId: NodeId): void {
    if (this.#held.delete(nodeId) && !this.#stopping.signal.aborted) this.#options.onChange(false);
  }
}
