import type { Clock } from './clock.ts';

const POLL_INTERVAL_MS = 10_000;
/**
 * We ignore clock jumps shorter than this, because they need not indicate a system sleep. A busy process runs its
 * timers late, which also looks like a short jump. Missing a short sleep does little harm, because pings detect a dead
 * connection within about a minute anyway.
 */
const JUMP_MS = 60_000;

export interface SleepWatchOptions {
  readonly clock: Clock;
  /**
   * Detects a network change. If one of this host's IP addresses has disappeared since the last call, returns that
   * address.
   */
  readonly lostAddress?: (() => string | undefined) | undefined;
  readonly onWake: (reason: string) => void;
}

/**
 * Detects a system sleep, a clock jump or a network change, each of which may silently kill connections. We read the
 * clock periodically. While the computer sleeps, timers pause but the clock keeps running, so a sleep appears as a
 * clock jump between two readings.
 */
export class SleepWatch {
  readonly #options: SleepWatchOptions;
  /** The clock's time at the last check. Undefined before `start` and after `stop`. */
  #seenMs: number | undefined;
  #cancelTimer: () => void = () => {};

  constructor(options: SleepWatchOptions) {
    this.#options = options;
  }

  start(): void {
    this.#seenMs = this.#options.clock.now();
    this.#poll();
  }

  stop(): void {
    this.#seenMs = undefined;
    this.#cancelTimer();
  }

  /**
   * Calls `onWake` and returns true if the clock has jumped. Request handlers must call this method themselves, because
   * a request that arrives just after a system sleep may be handled before the polling timer fires.
   */
  check(): boolean {
    if (this.#seenMs === undefined) return false;
    const { clock, onWake } = this.#options;
    const passedMs = clock.now() - this.#seenMs;
    this.#seenMs += passedMs;
    if (passedMs >= -JUMP_MS && passedMs <= POLL_INTERVAL_MS + JUMP_MS) return false;
    const seconds = Math.round(Math.abs(passedMs) / 1_000);
    onWake(
      passedMs < 0
        ? `the clock was set back by ${seconds} s`
        : `this machine has slept, or its clock has jumped, for ${seconds} s`,
    );
    return true;
  }

  #poll(): void {
    const { clock, lostAddress, onWake } = this.#options;
    this.#cancelTimer = clock.setTimer(POLL_INTERVAL_MS, () => this.#poll());
    const address = lostAddress?.();
    if (!this.check() && address !== undefined) onWake(`this machine has lost its address ${address}`);
  }
}
