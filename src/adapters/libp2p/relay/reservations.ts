import type { Connection, Libp2p } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import { encodeReserve, grantsUnlimited, HOP_PROTOCOL } from '../../../../protocols/circuit-relay.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { backoff } from '../../../common/runtime/tasks.ts';
import { deadline } from '../../tcp/deadline.ts';
import { knownAddresses } from '../dial-peer.ts';
import { isDirect, isPublic, withoutPeer, type Relay } from '../multiaddrs.ts';
import { nodeIdOf, peerIdOf } from '../node-ids.ts';
import { exchange } from './exchange.ts';

export interface ReservationsOptions {
  readonly clock: Clock;
  /** The number of relays to have. */
  readonly count: number;
  /** The relays that the owner has chosen. They are asked wherever they are, also by a public node. */
  readonly chosen: readonly NodeId[];
  readonly timeoutMs: number;
  readonly isPublic: () => boolean;
  /** Whether others can probably reach a peer that this node has dialled at this address. */
  readonly suitsRelay: (address: Multiaddr) => boolean;
  /** Whether a peer may be asked. A stranger is not, since a relay sees who dials this node and can keep them away. */
  readonly mayAsk: (nodeId: NodeId) => boolean;
  readonly isKept: (nodeId: NodeId) => boolean;
  readonly stopping: AbortSignal;
  /** A relay was gained or lost. */
  readonly onChange: (relay: NodeId, isGain: boolean) => void;
}

/** A peer that refuses is asked again after a wait that doubles. Its channel may confirm meanwhile. */
const FIRST_WAIT_MS = 2_500;
const LONGEST_WAIT_MS = 30_000;
const RENEWAL_MS = 30_000;

/** A time that is further away than the whole wait shows that the clock was set back. */
const isDue = (clock: Clock, atMs: number, waitMs: number): boolean =>
  clock.now() >= atMs || atMs - clock.now() > waitMs;
const MAX_ADDRESSES_PER_RELAY = 3;
const MAX_CANDIDATES = 8;

interface Refusal {
  readonly waitMs: number;
  readonly untilMs: number;
  /** Whether the peer had a confirmed channel. A refusal before that says nothing about the time after. */
  readonly wasKept: boolean;
}

interface Held {
  readonly connection: Connection;
  /** This node's addresses at the relay. */
  readonly addresses: readonly Multiaddr[];
  readonly renewAtMs: number;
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
  readonly #refusals = new WeakMap<Connection, Refusal>();
  /** The connections that this node has dialled to addresses that suit a relay. */
  readonly #toReachableHosts = new WeakSet<Connection>();
  /** The peers that may be relays, with the addresses at which they were last dialled. */
  readonly #candidates = new BoundedMap<NodeId, Multiaddr>(MAX_CANDIDATES);

  constructor(node: Libp2p, options: ReservationsOptions) {
    this.#node = node;
    this.#options = options;
    node.addEventListener('connection:open', ({ detail: connection }) => {
      if (connection.direction === 'outbound' && options.suitsRelay(connection.remoteAddr))
        this.#toReachableHosts.add(connection);
    });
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
    this.#node.addEventListener('peer:identify', ({ detail: { connection } }) => this.#seek([connection]));
    this.#node.addEventListener('connection:close', ({ detail: connection }) => {
      for (const [nodeId, held] of this.#held) if (held.connection === connection) this.#lose(nodeId);
    });
  }

  /** Notes where this node dials a peer. */
  noteDial(nodeId: NodeId, address: Multiaddr): void {
    if (isDirect(address) && this.#mayAskAt(nodeId, address)) this.#candidates.set(nodeId, address);
  }

  /** Returns the peers to be connected with, because this node has too few relays. */
  missing(): Relay[] {
    if (this.#held.size >= this.#options.count) return [];
    return [...this.#candidates.keys()].flatMap((nodeId) => {
      const address = this.#candidates.get(nodeId);
      return address && this.#mayAskAt(nodeId, address) ? [{ peerId: peerIdOf(nodeId).toString(), address }] : [];
    });
  }

  /** Renews the reservations that are due, and asks for those that are missing. */
  upkeep(): void {
    const { clock, mayAsk } = this.#options;
    for (const [nodeId, { connection, renewAtMs }] of this.#held) {
      if (!mayAsk(nodeId)) this.#lose(nodeId);
      else if (isDue(clock, renewAtMs, RENEWAL_MS) && !this.#asked.has(nodeId)) void this.#ask(nodeId, connection);
    }
    this.#seek(this.#node.getConnections());
  }

  /** Only a dial shows that a peer is public. The address that a peer comes from may be that of its NAT. */
  #mayAskAt(nodeId: NodeId, dialled: Multiaddr | undefined): boolean {
    const { chosen, mayAsk, suitsRelay } = this.#options;
    if (chosen.includes(nodeId)) return true;
    return dialled !== undefined && suitsRelay(dialled) && mayAsk(nodeId) && !this.#options.isPublic();
  }

  /** Sorts out most connections cheaply, since a hub has thousands and looks at them in each round. */
  #possibleRelays(connections: readonly Connection[]): Connection[] {
    const { chosen, count } = this.#options;
    if (this.#held.size >= count) return [];
    let needsRelay: boolean | undefined;
    return connections.filter((connection) => {
      if (chosen.length > 0 && chosen.includes(nodeIdOf(connection.remotePeer.toString()) ?? '')) return true;
      return this.#toReachableHosts.has(connection) && (needsRelay ??= !this.#options.isPublic());
    });
  }

  /** Asks as many of the connections' peers as relays are missing. Those that have refused least often come first. */
  #seek(connections: readonly Connection[]): void {
    const { clock, count, isKept, stopping } = this.#options;
    const waitOf = (connection: Connection): number => this.#refusals.get(connection)?.waitMs ?? 0;
    for (const connection of this.#possibleRelays(connections).toSorted((a, b) => waitOf(a) - waitOf(b))) {
      if (stopping.aborted || new Set([...this.#held.keys(), ...this.#asked]).size >= count) return;
      const { remotePeer, remoteAddr, direction, status } = connection;
      const nodeId = nodeIdOf(remotePeer.toString());
      if (nodeId === undefined || this.isRelay(nodeId) || status !== 'open' || !connection.direct) continue;
      if (this.#refusals.get(connection)?.wasKept === false && isKept(nodeId)) this.#refusals.delete(connection);
      if (!isDue(clock, this.#refusals.get(connection)?.untilMs ?? 0, waitOf(connection))) continue;
      if (this.#mayAskAt(nodeId, direction === 'outbound' ? remoteAddr : undefined)) void this.#ask(nodeId, connection);
    }
  }

  async #ask(nodeId: NodeId, connection: Connection): Promise<void> {
    const { clock, isKept, stopping, onChange } = this.#options;
    const wasKept = isKept(nodeId);
    this.#asked.add(nodeId);
    const addresses = await this.#reserve(connection);
    this.#asked.delete(nodeId);
    if (stopping.aborted) return;
    if (addresses !== undefined && connection.status === 'open') {
      const isNew = !this.#held.has(nodeId);
      this.#refusals.delete(connection);
      this.#held.set(nodeId, { connection, addresses, renewAtMs: clock.now() + RENEWAL_MS });
      if (connection.direction === 'outbound') this.noteDial(nodeId, withoutPeer(connection.remoteAddr));
      if (isNew) onChange(nodeId, true);
      return;
    }
    const waitMs = backoff(this.#refusals.get(connection)?.waitMs ?? FIRST_WAIT_MS / 2, LONGEST_WAIT_MS);
    this.#refusals.set(connection, { waitMs, untilMs: clock.now() + waitMs, wasKept });
    this.#lose(nodeId);
    this.#seek(this.#node.getConnections());
  }

  /** Returns this node's addresses at a relay, or undefined if the relay refuses, stalls or answers nonsense. */
  async #reserve(connection: Connection): Promise<Multiaddr[] | undefined> {
    const { signal, clear } = deadline(this.#options.clock, this.#options.timeoutMs, this.#options.stopping);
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
    if (this.#held.delete(nodeId) && !this.#options.stopping.aborted) this.#options.onChange(nodeId, false);
  }
}
