import { randomBytes } from 'node:crypto';
import type { Libp2p, PeerId } from '@libp2p/interface';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import { deadline } from '../tcp/deadline.ts';
import type { NodeServices } from './create-node.ts';
import { forgetContact } from './patches/dht-upkeep.ts';

/** The wait after the start, after a change of address, and after a refresh that nobody has answered. */
const SOON_MS = 5 * 60_000;
const LOOKUP_MS = 60_000;
const TIMER = 'refresh';

/**
 * Keeps this node findable and its routing table alive. A lookup of its own id tells its neighbours in the DHT where it
 * is, and a lookup of a random key finds contacts elsewhere.
 *
 * kad-dht's own refresh drops a dead contact only from a full bucket. In a mesh whose nodes come and go, all twenty
 * contacts with which a lookup begins would be dead in the end.
 */
export class DhtRefresh {
  readonly #node: Libp2p<NodeServices>;
  readonly #clock: Clock;
  readonly #tasks: Tasks;
  readonly #intervalMs: number;

  constructor(node: Libp2p<NodeServices>, clock: Clock, tasks: Tasks, intervalMs: number) {
    this.#node = node;
    this.#clock = clock;
    this.#tasks = tasks;
    this.#intervalMs = intervalMs;
  }

  soon(): void {
    this.#within(Math.min(SOON_MS, this.#intervalMs));
  }

  #within(delayMs: number): void {
    if ((this.#tasks.timeOf(TIMER) ?? Infinity) > this.#clock.now() + delayMs)
      this.#tasks.after(delayMs, () => void this.#refresh(), TIMER);
  }

  async #refresh(): Promise<void> {
    const isAnswered = await this.#lookUp(this.#node.peerId.toMultihash().bytes);
    if (!isAnswered) return this.soon();
    await this.#lookUp(randomBytes(32));
    this.#within(this.#intervalMs);
  }

  /** Returns whether any contact has answered. If none has, this node may be offline, and keeps them all. */
  async #lookUp(key: Uint8Array): Promise<boolean> {
    const { dht } = this.#node.services;
    const { signal, clear } = deadline(this.#clock, LOOKUP_MS, this.#tasks.signal);
    const failed: PeerId[] = [];
    let isAnswered = false;
    try {
      for await (const event of dht.getClosestPeers(key, { signal })) {
        if (event.name === 'PEER_RESPONSE') isAnswered = true;
        else if (event.name === 'QUERY_ERROR') failed.push(event.from);
      }
    } catch {
      // The time is up. The answers and failures until then still count.
    } finally {
      clear();
    }
    if (!isAnswered || this.#tasks.isStopped) return false;
    const gone = failed.filter((peerId) => this.#node.getConnections(peerId).length === 0);
    await Promise.allSettled(gone.map((peerId) => forgetContact(dht, peerId)));
    return true;
  }
}
