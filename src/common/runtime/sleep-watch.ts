import type { Clock } from './clock.ts';

const LOOK_INTERVAL_MS = 10_000;
/**
 * The clock may be this far from where it is expected. A busy process is late by less, and within this time a ping
 * finds a dead link anyway.
 */
const JUMP_MS = 60_000;

export interface SleepWatchOptions {
  readonly clock: Clock;
  /** Returns the address that the machine has lost, if its network has changed since the last call. */
  readonly lostAddress?: (() => string | undefined) | undefined;
  readonly onWake: (reason: string) => void;
}

/**
 * Notices a sleep, a jump of the clock and a change of network. After each, connections may be dead without a sign.
 * Timers stand still while a machine sleeps, so a sleep shows as a jump of the clock between two looks.
 */
export class SleepWatch {
  readonly #options: SleepWatchOptions;
  /** This is undefined while the watch does not run. */
  #seenMs: number | undefined;
  #cancelTimer: () => void = () => {};

  constructor(options: SleepWatchOptions) {
    this.#options = options;
  }

  start(): void {
    this.#seenMs = this.#options.clock.now();
    this.#look();
  }

  stop(): void {
    this.#seenMs = undefined;
    this.#cancelTimer();
  }

  /** Looks at the clock, and returns whether it has jumped. A request may come before any timer, and must call this. */
  check(): boolean {
    if (this.#seenMs === undefined) return false;
    const { clock, onWake } = this.#options;
    const passedMs = clock.now() - this.#seenMs;
    this.#seenMs += passedMs;
    if (passedMs >= -JUMP_MS && passedMs <= LOOK_INTERVAL_MS + JUMP_MS) return false;
    const seconds = Math.round(Math.abs(passedMs) / 1_000);
    onWake(
      passedMs < 0
        ? `the clock was set back by ${seconds} s`
        : `this machine has slept, or its clock has jumped, for ${seconds} s`,
    );
    return true;
  }

  #look(): void {
    const { clock, lostAddress, onWake } = this.#options;
    this.#cancelTimer = clock.setTimer(LOOK_INTERVAL_MS, () => this.#look());
    const address = lostAddress?.();
    if (!this.check() && address !== undefined) onWake(`this machine has lost its address ${address}`);
  }
}
