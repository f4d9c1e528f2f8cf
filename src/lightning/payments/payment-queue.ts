import type { LivePayment } from './live-payment.ts';
import type { Timers } from './timers.ts';

/** Each waiting payment is an actor in memory. One stream of calls cannot have this many under way. */
export const MAX_QUEUED = 5_000;

/** Holds the payments that wait for a full channel, in the order of their arrival. */
export class PaymentQueue {
  readonly #timers: Timers;
  readonly #onTimeUp: (payment: LivePayment, shortChannelId: bigint) => void;
  /** The keys are short channel ids. A channel for which no payment waits has no entry. */
  readonly #byChannel = new Map<bigint, Set<LivePayment>>();

  constructor(timers: Timers, onTimeUp: (payment: LivePayment, shortChannelId: bigint) => void) {
    this.#timers = timers;
    this.#onTimeUp = onTimeUp;
  }

  get hasRoom(): boolean {
    return [...this.#byChannel.values()].reduce((sum, { size }) => sum + size, 0) < MAX_QUEUED;
  }

  /** Returns the short channel ids of the channels for which payments wait. */
  channels(): bigint[] {
    return [...this.#byChannel.keys()];
  }

  add(shortChannelId: bigint, payment: LivePayment): void {
    this.#byChannel.set(shortChannelId, (this.#byChannel.get(shortChannelId) ?? new Set()).add(payment));
    this.#timers.set(payment.key, payment.actor.data.deadlineMs, () => {
      if (this.#remove(shortChannelId, payment)) this.#onTimeUp(payment, shortChannelId);
    });
  }

  /** Takes out the first payment of a channel that is not among the full ones. */
  takeNext(fullChannels: readonly bigint[]): LivePayment | undefined {
    for (const [shortChannelId, [payment]] of this.#byChannel) {
      if (payment === undefined || fullChannels.includes(shortChannelId)) continue;
      this.#timers.cancel(payment.key);
      this.#remove(shortChannelId, payment);
      return payment;
    }
    return undefined;
  }

  clear(): void {
    this.#timers.clear();
    this.#byChannel.clear();
  }

  /** Returns false if the payment did not wait for this channel any more. */
  #remove(shortChannelId: bigint, payment: LivePayment): boolean {
    const waiting = this.#byChannel.get(shortChannelId);
    if (waiting?.delete(payment) !== true) return false;
    if (waiting.size === 0) this.#byChannel.delete(shortChannelId);
    return true;
  }
}
