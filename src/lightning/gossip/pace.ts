import type { Clock } from '../../common/runtime/clock.ts';

/** A rate of gossip messages: `burst` of them at once, and then one in each interval. */
export interface PaceLimit {
  readonly burst: number;
  readonly intervalMs: number;
}

/** The messages beyond the burst that may be charged in advance. A larger debt means that the clock was set back. */
const MAX_DEBT = 3;

/** Says when the next of a series of our gossip messages may leave, so that no node drops it for its rate. */
export class Pace {
  readonly #clock: Clock;
  readonly #limit: PaceLimit;
  /** From this time on, a whole burst is allowed again. */
  #restedAtMs: number;

  /**
   * `lastSentAtMs` is the time of an earlier run's last message. We do not know how many came before that one, and so
   * assume the worst: it took the end of the burst, and was charged twice.
   */
  constructor(clock: Clock, limit: PaceLimit, lastSentAtMs = -Infinity) {
    this.#clock = clock;
    this.#limit = limit;
    this.#restedAtMs = lastSentAtMs + (limit.burst + 1) * limit.intervalMs;
  }

  /** Returns 0 if a message may leave now. */
  waitMs(): number {
    const { burst, intervalMs } = this.#limit;
    return Math.max(0, this.#restMs() - (burst - 1) * intervalMs);
  }

  charge(messages: number): void {
    this.#restedAtMs = this.#clock.now() + this.#restMs() + messages * this.#limit.intervalMs;
  }

  #restMs(): number {
    const { burst, intervalMs } = this.#limit;
    const restMs = this.#restedAtMs - this.#clock.now();
    return restMs > (burst + MAX_DEBT) * intervalMs ? 0 : Math.max(0, restMs);
  }
}
