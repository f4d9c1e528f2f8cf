import { repeat } from '../../../adapters/process/timers.ts';
import type { MeshClock } from '../simulated/clock.ts';
import { settled } from '../virtual-clock.ts';

/** Waiting passes in steps of this length, one for each as much real time. */
const STEP_MS = 250;
/** A clock that shows today's date may fall this far behind the system's before it catches up. */
const MAX_LAG_MS = 5_000;
/** In a mesh that never gets quiet, an answer is given this late at most (virtual time). */
const MAX_ANSWER_DELAY_MS = 5_000;
/** Work passes at once for this long after a call (virtual time). Endless work must not race through expiries. */
const MAX_RUSH_MS = 30_000;

export interface PaceOptions {
  /** If true, time passes always. Otherwise it passes only while somebody waits, so that a seed replays exactly. */
  readonly isToday: boolean;
  /** Called with what a timer throws. */
  readonly onError: (error: unknown) => void;
}

/** Returns the system's time, also while a test fakes `Date`. */
export const todayMs: () => number = Date.now;

/** Returns the time at which a clock that shows today's date goes on, after it has stood at `clockMs`. */
export const caughtUp = (clockMs: number): number => (todayMs() - clockMs > MAX_LAG_MS ? todayMs() : clockMs);

/**
 * Moves a mesh's clock, so that no test has to. Work passes at once: messages, turns, blocks. Waiting takes real time:
 * timeouts, retries, expiries. So an app can react to a held payment before it times out, and an idle mesh sleeps.
 *
 * Calls are answered when the mesh is quiet. So the next call finds the same state, however late it comes.
 */
export class Pace {
  readonly #clock: MeshClock;
  readonly #options: PaceOptions;
  readonly #endSteps = repeat(STEP_MS, () => this.#step());
  #answers: (() => void)[] = [];
  #answerByMs = Infinity;
  #rushUntilMs = 0;
  #stepUntilMs = 0;
  #waiters = 0;
  #isMoving = false;
  #isStopped = false;

  constructor(clock: MeshClock, options: PaceOptions) {
    this.#clock = clock;
    this.#options = options;
    clock.onWork = () => void this.#move();
    clock.beforeTimer = () => this.#answer();
  }

  /** Resolves when no work is left. */
  quiet(): Promise<void> {
    if (this.#isStopped) return Promise.resolve();
    this.#answerByMs = Math.min(this.#answerByMs, this.#clock.now() + MAX_ANSWER_DELAY_MS);
    this.rush();
    return new Promise((resolve) => this.#answers.push(resolve));
  }

  /** Notes that somebody waits for the mesh, until the result is called. */
  beginWaiting(): () => void {
    let isWaiting = true;
    this.#waiters += 1;
    this.rush();
    return () => {
      if (isWaiting) this.#waiters -= 1;
      isWaiting = false;
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#endSteps();
    for (const resolve of this.#answers.splice(0)) resolve();
  }

  /** Lets work pass at once from now on, and for `longerMs` more than after a call. */
  rush(longerMs = 0): void {
    this.#rushUntilMs = Math.max(this.#rushUntilMs, this.#clock.now() + MAX_RUSH_MS + longerMs);
    void this.#move();
  }

  #step(): void {
    const { isToday } = this.#options;
    if (this.#isMoving || this.#clock.isRunning || (!isToday && this.#waiters === 0)) return;
    const untilMs = this.#clock.now() + STEP_MS;
    this.#stepUntilMs = isToday ? caughtUp(untilMs) : untilMs;
    void this.#move();
  }

  /** Runs timers until nothing is left to do. It gives way to `clock.run`, which must end at its own limit. */
  async #move(): Promise<void> {
    if (this.#isMoving || this.#clock.isRunning) return;
    this.#isMoving = true;
    do await settled();
    while (!this.#isStopped && !this.#clock.isRunning && (this.#answer() || this.#runTimer()));
    this.#isMoving = false;
  }

  /** Returns whether a timer has run. */
  #runTimer(): boolean {
    const clock = this.#clock;
    const isRushing = !clock.isQuiet && clock.now() < this.#rushUntilMs;
    if (!isRushing && (clock.nextDueMs ?? Infinity) > this.#stepUntilMs) {
      clock.advance(Math.max(0, this.#stepUntilMs - clock.now()));
      return false;
    }
    try {
      clock.runNext();
    } catch (error) {
      this.#options.onError(error);
    }
    return true;
  }

  /** Returns whether answers were due. */
  #answer(): boolean {
    const clock = this.#clock;
    if (this.#answers.length === 0 || (!clock.isQuiet && clock.now() < this.#answerByMs)) return false;
    this.#answerByMs = Infinity;
    for (const resolve of this.#answers.splice(0)) resolve();
    return true;
  }
}
