import type { SlotKind } from '../../../../machines/channel/commitments/balances.ts';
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

const SLOT_KINDS: readonly SlotKind[] = ['any', 'output'];

/**
 * Queues payments that cannot be sent yet. Some payments wait for a route to appear, for example during gossip sync.
 * Others wait for a free HTLC slot in one of our channels. Free slots go to the payments in order of arrival.
 * Each kind of slot has its own queue, so that dust payments do not wait behind larger ones.
 */
export class PaymentQueue {
  readonly #timers: Tasks;
  readonly #onTimeUp: (payment: LivePayment, shortChannelId: bigint) => void;
  /** The waiting payments, by short channel id. Channels without waiting payments have no entry. */
  readonly #byChannel: Record<SlotKind, Map<bigint, Set<LivePayment>>> = { any: new Map(), output: new Map() };
  readonly #forGraph = new Set<LivePayment>();

  constructor(timers: Tasks, onTimeUp: (payment: LivePayment, shortChannelId: bigint) => void) {
    this.#timers = timers;
    this.#onTimeUp = onTimeUp;
  }

  get size(): number {
    const { any, output } = this.#byChannel;
    return [...any.values(), ...output.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** Returns the short channel ids of all channels in which payments wait for this kind of slot. */
  channels(slot: SlotKind): bigint[] {
    return [...this.#byChannel[slot].keys()];
  }

  add(shortChannelId: bigint, payment: LivePayment, slot: SlotKind = 'any'): void {
    const queues = this.#byChannel[slot];
    queues.set(shortChannelId, (queues.get(shortChannelId) ?? new Set()).add(payment));
    this.#timers.at(payment.key, payment.actor.data.deadlineMs, () => {
      if (this.#remove(slot, shortChannelId, payment)) this.#onTimeUp(payment, shortChannelId);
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
  takeNext(fullChannels: (slot: SlotKind) => readonly bigint[]): LivePayment | undefined {
    for (const slot of SLOT_KINDS) {
      const full = this.#byChannel[slot].size > 0 ? fullChannels(slot) : [];
      for (const [shortChannelId, [payment]] of this.#byChannel[slot]) {
        if (payment === undefined || full.includes(shortChannelId)) continue;
        this.#timers.cancel(payment.key);
        this.#remove(slot, shortChannelId, payment);
        return payment;
      }
    }
    return undefined;
  }

  /** Forgets a payment, whatever it waits for. */
  drop(payment: LivePayment): void {
    this.#timers.cancel(payment.key);
    this.#forGraph.delete(payment);
    for (const slot of SLOT_KINDS) for (const id of this.channels(slot)) this.#remove(slot, id, payment);
  }

  clear(): void {
    this.#timers.clear();
    for (const slot of SLOT_KINDS) this.#byChannel[slot].clear();
    this.#forGraph.clear();
  }

  /** Returns false if the payment was no longer queued for this channel. */
  #remove(slot: SlotKind, shortChannelId: bigint, payment: LivePayment): boolean {
    const waiting = this.#byChannel[slot].get(shortChannelId);
    if (waiting?.delete(payment) !== true) return false;
    if (waiting.size === 0) this.#byChannel[slot].delete(shortChannelId);
    return true;
  }
}
