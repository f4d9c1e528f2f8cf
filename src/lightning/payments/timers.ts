import type { Clock } from '../../common/runtime/clock.ts';

interface Timer {
  readonly atMs: number;
  readonly cancel: () => void;
}

/**
 * The longest single wait. A timer of the system fires at once if its delay exceeds 2^31 ms, so longer waits take
 * several timers.
 */
const LONGEST_WAIT_MS = 24 * 60 * 60_000;

/** Timers with names. Each runs its work in a turn of its own. */
export class Timers {
  readonly #clock: Clock;
  readonly #later: (work: () => void) => void;
  readonly #timers = new Map<string, Timer>();

  constructor(clock: Clock, later: (work: () => void) => void) {
    this.#clock = clock;
    this.#later = later;
  }

  /**
   * Runs `work` once at `atMs`, or soon if that time has passed. A timer that has the same name and time already stays
   * as it is.
   */
  set(name: string, atMs: number, work: () => void): void {
    if (this.#timers.get(name)?.atMs === atMs) return;
    this.cancel(name);
    this.#wait(name, atMs, work);
  }

  timeOf(name: string): number | undefined {
    return this.#timers.get(name)?.atMs;
  }

  cancel(name: string): void {
    this.#timers.get(name)?.cancel();
    this.#timers.delete(name);
  }

  clear(): void {
    for (const name of this.#timers.keys()) this.cancel(name);
  }

  #wait(name: string, atMs: number, work: () => void): void {
    const delayMs = Math.max(0, atMs - this.#clock.now());
    const cancel = this.#clock.setTimer(Math.min(delayMs, LONGEST_WAIT_MS), () => {
      if (this.#clock.now() < atMs) {
        this.#wait(name, atMs, work);
        return;
      }
      this.#timers.delete(name);
      this.#later(work);
    });
    this.#timers.set(name, { atMs, cancel });
  }
}
