import type { Tasks } from '../../../common/runtime/tasks.ts';
import type { LivePayment } from './live-payment.ts';

/**
 * The maximum number of queued payments, which bounds their memory use. This limit is higher than the limit on
 * concurrent calls in one API stream.
 */
export const MAX_QUEUED = 5_000;

/**
 * The retry interval of payments that are waiting for gossip sync. The interval grows with the number of waiting
 * payments, because each unsuccessful route search is expensive.
 */
const GRAPH_WAIT = { minMs: 1_000, perPaymentMs: 200 };

/**
 * Queues payments that cannot be sent yet. Some payments wait for a route to appear, for example during gossip sync.
 * Others wait for a free HTLC slot in one of our channels. Free slots go to the payments in order of arrival.
 */
export class PaymentQueue {
  readonly #timers: Tasks;
  readonly #onTimeUp: (payment: LivePayment, shortChannelId: bigint) => void;
  /** The waiting payments, by short channel id. Channels without waiting payments have no entry. */
  readonly #byChannel = new Map<bigint, Set<LivePayment>>();
  readonly #forGraph = new Set<LivePayment>();

  constructor(timers: Tasks, onTimeUp: (payment: LivePayment, shortChannelId: bigint) => void) {
    this.#timers = timers;
    this.#onTimeUp = onTimeUp;
  }

  get hasRoom(): boolean {
    return [...this.#byChannel.values()].reduce((sum, { size }) => sum + size, 0) < MAX_QUEUED;
  }

  /** Returns the short channel ids of all channels that have waiting payments. */
  channels(): bigint[] {
    return [...this.#byChannel.keys()];
  }

  add(shortChannelId: bigint, payment: LivePayment): void {
    this.#byChannel.set(shortChannelId, (this.#byChannel.get(shortChannelId) ?? new Set()).add(payment));
    this.#timers.at(payment.key, payment.actor.data.deadlineMs, () => {
      if (this.#remove(shortChannelId, payment)) this.#onTimeUp(payment, shortChannelId);
    });
  }

  /**
   * Makes the payment wait for gossip sync. Calls `search` once the retry interval has passed or the payment's deadline
   * is reached, whichever comes first.
   */
  addForGraph(payment: LivePayment, nowMs: number, search: () => void): void {
    const waitMs = Math.max(GRAPH_WAIT.minMs, GRAPH_WAIT.perPaymentMs * this.#forGraph.add(payment).size);
    this.#timers.at(payment.key, Math.min(nowMs + waitMs, payment.actor.data.deadlineMs), () => {
      if (this.#forGraph.delete(payment)) search();
    });
  }

  /**
   * Finds a channel that has a free HTLC slot again, and dequeues the payment that has waited longest for that channel.
   */
  takeNext(fullChannels: readonly bigint[]): LivePayment | undefined {
    for (const [shortChannelId, [payment]] of this.#byChannel) {
      if (payment === undefined || fullChannels.includes(shortChannelId)) continue;
      this.#timers.cancel(payment.key);
      this.#remove(shortChannelId, payment);
      return payment;
    }
    return undefined;
  }

  /** Forgets a payment, whatever it waits for. */
  drop(payment: LivePayment): void {
    this.#timers.cancel(payment.key);
    this.#forGraph.delete(payment);
    for (const shortChannelId of this.channels()) this.#remove(shortChannelId, payment);
  }

  clear(): void {
    this.#timers.clear();
    this.#byChannel.clear();
    this.#forGraph.clear();
  }

  /** Returns false if the payment was no longer queued for this channel. */
  #remove(shortChannelId: bigint, payment: LivePayment): boolean {
    const waiting = this.#byChannel.get(shortChannelId);
    if (waiting?.delete(payment) !== true) return false;
    if (waiting.size === 0) this.#byChannel.delete(shortChannelId);
    return true;
  }
}
