import type { Hangup } from '../common/hangup.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { ApiError } from './api-error.ts';
import { endsLeadership, type NodeEvents } from './events.ts';

/** The hashes of this many ended payments are kept, which is far more than end while one begins. */
const MAX_RECENT_ENDS = 4_096;

/** A call waits this much longer than the node tries to pay, since the failure still has to come back. */
export const PAY_GRACE_MS = 1_000;

/** The part of a payment or a probe that this file needs. */
export interface Underway {
  readonly paymentHash: string;
  readonly status: string;
}

interface Wait<Result> {
  /** Starts the payment or probe. */
  readonly begin: () => Promise<Result>;
  /** Returns the present state of the payment or probe. */
  readonly look: (begun: Result) => Promise<Result>;
  /** Ends the wait although the payment is in flight. It is asked after each change of the payment. */
  readonly isOver?: (present: Result) => boolean;
  readonly timeoutMs: number;
  readonly hangup: Hangup;
}

/**
 * Holds the calls that started a payment or a probe. Each call is answered when the payment or probe ends, the time is
 * up, the caller has disconnected or the server closes. The answer has what is known by then. One subscription to
 * events serves all calls.
 */
export class PaymentWaiters {
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #watching = new Set<(paymentHash: string) => void>();
  readonly #unsubscribe: () => void;
  readonly #clock: Clock;
  /** These payments and probes have ended lately. A full set is replaced, by which a call sees that it missed some. */
  #recentEnds = new Set<string>();
  /** Counts how often this daemon has stopped leading. It then hears of no payment's end. */
  #leadershipsLost = 0;
  #closed = false;

  constructor(events: NodeEvents, clock: Clock) {
    this.#clock = clock;
    this.#unsubscribe = events.subscribe((event) => {
      if (endsLeadership(event)) {
        this.#leadershipsLost++;
        this.#wakeAll();
      }
      if (event.type === 'payment') for (const watch of this.#watching) watch(event.paymentHash);
      if ((event.type !== 'payment' && event.type !== 'probe') || event.status === 'inFlight') return;
      if (this.#recentEnds.size >= MAX_RECENT_ENDS) this.#recentEnds = new Set();
      this.#recentEnds.add(event.paymentHash);
      this.#wake(event.paymentHash);
    });
  }

  /** Returns the payment or probe after its end, or in its present state when the time is up or the caller is gone. */
  async settled<Result extends Underway>({ begin, look, isOver, timeoutMs, hangup }: Wait<Result>): Promise<Result> {
    const ends = this.#recentEnds;
    const leadershipsLost = this.#leadershipsLost;
    // The time counts from the call, since the invoice of an offer may take long to come.
    const deadlineMs = this.#clock.now() + timeoutMs;
    const begun = await begin();
    if (begun.status !== 'inFlight' || this.#closed || hangup.hasHappened) return begun;
    const { paymentHash } = begun;
    // An error would tell the caller that nothing is paid.
    const present = (): Promise<Result> => look(begun).catch(() => begun);
    let stop = (): void => {};
    const woken = new Promise<void>((resolve) => {
      stop = resolve;
    });
    const waiters = this.#waiting.get(paymentHash) ?? new Set();
    this.#waiting.set(paymentHash, waiters.add(stop));
    const cancelTimer = this.#clock.setTimer(Math.max(0, deadlineMs - this.#clock.now()), stop);
    hangup.listeners.add(stop);
    const watch = (changed: string): void => {
      if (changed === paymentHash) void present().then((now) => isOver?.(now) === true && stop());
    };
    if (isOver !== undefined) {
      this.#watching.add(watch);
      watch(paymentHash);
    }
    try {
      // The payment may have ended before this call was registered. A recent end may also be that of an earlier try.
      if (ends !== this.#recentEnds || ends.has(paymentHash)) {
        const now = await present();
        if (now.status !== 'inFlight') return now;
      }
      if (leadershipsLost === this.#leadershipsLost) await woken;
      if (leadershipsLost !== this.#leadershipsLost) throw lostWhileInFlight(paymentHash);
      return hangup.hasHappened ? begun : await present();
    } finally {
      cancelTimer();
      this.#watching.delete(watch);
      hangup.listeners.delete(stop);
      waiters.delete(stop);
      if (waiters.size === 0 && this.#waiting.get(paymentHash) === waiters) this.#waiting.delete(paymentHash);
    }
  }

  /** Ends the waiting, so that every call is answered now. */
  close(): void {
    this.#closed = true;
    this.#unsubscribe();
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const paymentHash of this.#waiting.keys()) this.#wake(paymentHash);
  }

  #wake(paymentHash: string): void {
    for (const stop of this.#waiting.get(paymentHash) ?? []) stop();
  }
}

const lostWhileInFlight = (paymentHash: string): ApiError =>
  new ApiError('unavailable', 'leadership_lost', 'this daemon lost leadership while the payment was in flight', {
    details: { paymentHash },
    hint: `the next leader continues the payment; run \`runnel payment ${paymentHash}\` there to see the outcome`,
  });
