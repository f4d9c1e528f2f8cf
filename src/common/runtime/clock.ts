/**
 * Every module gets the time from a `Clock` instead of reading the system clock. This lets a whole mesh of nodes run on
 * virtual time.
 */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number;
  /**
   * Calls `callback` once after `delayMs`. The returned function cancels the timer and may be called more than once.
   */
  setTimer(delayMs: number, callback: () => void): () => void;
}

/** The system's clock. Its timers do not keep the process alive. */
export const systemClock: Clock = {
  now: () => Date.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    // In a browser, `setTimeout` returns a plain number, which has no `unref`.
    if (typeof timer === 'object') timer.unref();
    return () => clearTimeout(timer);
  },
};

/**
 * The system's clock, with timers that keep the process alive. Use this clock when you await a timer, so that the
 * process does not exit before the timer fires.
 */
export const foregroundClock: Clock = {
  now: () => Date.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

/** Returns `size` random bytes. A real node uses a cryptographic source, and the simulation uses a seeded generator. */
export type RandomBytes = (size: number) => Uint8Array;
