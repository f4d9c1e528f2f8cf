import type { NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { hostOf } from '../../common/runtime/ip-address.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';

/** With two, the peers behind one proxy that get in after our restart make room for twice as many others. */
const HANDSHAKES_PER_PEER = 2;
/** A peer that reconnects faster than this has to share the limits of strangers. */
const RENEWALS: Rate = { burst: 4, perSecond: 1 / 10 };
const MAX_PEERS = 100_000;

/**
 * Reserves handshakes for peers with channels, outside of the limits for strangers. Until a handshake ends, only its
 * host is known. So a peer's handshakes are reserved at its last host, and only that host can use them up. All
 * peers of an onion service share one host, so an unknown peer among them can use up the handshakes of the others.
 */
export class ReservedHandshakes {
  readonly #hostOfPeer = new BoundedMap<NodeId, string>(MAX_PEERS);
  /** The number of handshakes that are left, by host and peer. */
  readonly #left = new BoundedMap<string, Map<NodeId, number>>(MAX_PEERS);
  readonly #renewals: RateLimiter;
  readonly #isKept: (nodeId: NodeId) => boolean;

  constructor(clock: Clock, isKept: (nodeId: NodeId) => boolean) {
    this.#renewals = new RateLimiter(clock, RENEWALS, MAX_PEERS);
    this.#isKept = isKept;
  }

  /** Call this when a connection with a peer begins or ends. It does nothing for a peer without a channel. */
  seen(nodeId: NodeId, address: string): void {
    this.#renew(nodeId, hostOf(address));
  }

  /** Call this for each dial. After a restart, the dialled address is all that is known about a peer's host. */
  dialled(nodeId: NodeId, address: string | undefined): void {
    const host = this.#hostOfPeer.get(nodeId) ?? (address === undefined ? undefined : hostOf(address));
    if (host !== undefined) this.#renew(nodeId, host);
  }

  /** Uses one of the host's handshakes, and returns false if it has none. */
  take(host: string): boolean {
    const [nodeId, left = 0] = this.#left.get(host)?.entries().next().value ?? [];
    if (nodeId !== undefined) this.#set(host, nodeId, left - 1);
    return nodeId !== undefined;
  }

  #renew(nodeId: NodeId, host: string): void {
    if (!this.#isKept(nodeId) || !this.#renewals.take(nodeId)) return;
    this.#set(this.#hostOfPeer.get(nodeId) ?? host, nodeId, 0);
    this.#hostOfPeer.set(nodeId, host);
    this.#set(host, nodeId, HANDSHAKES_PER_PEER);
  }

  #set(host: string, nodeId: NodeId, left: number): void {
    const peers = this.#left.get(host) ?? new Map<NodeId, number>();
    if (left > 0) peers.set(nodeId, left);
    else peers.delete(nodeId);
    if (peers.size > 0) this.#left.set(host, peers);
    else this.#left.delete(host);
  }
}
