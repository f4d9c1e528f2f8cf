import { during } from './activity.ts';
import type { Clock } from './clock.ts';

type Work = () => void;

/**
 * The method `Tasks.at` splits a long wait into steps of at most this length. A single timer would not work, because
 * `setTimeout` fires immediately if its delay exceeds 2^31 ms.
 */
const LONGEST_WAIT_MS = 24 * 60 * 60_000;

/** Owns the timers of one component. `stop` cancels all pending timers, and any timer set afterwards is ignored. */
export class Tasks {
  readonly #clock: Clock;
  readonly #run: (work: Work) => void;
  readonly #timers = new Map<string | symbol, { readonly atMs: number; readonly cancel: () => void }>();
  readonly #stopping = new AbortController();
  readonly #onStop = new Set<() => void>();

  /**
   * When a timer fires, we pass its callback to `run` instead of calling it directly. A component can use `run` to
   * execute its timer callbacks inside a turn.
   */
  constructor(clock: Clock, run: (work: Work) => void = (work) => work()) {
    this.#clock = clock;
    this.#run = run;
  }

  /** A signal that is aborted when `stop` is called, with the reason passed to `stop`. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  get isStopped(): boolean {
    return this.signal.aborted;
  }

  /** Returns a child instance with its own namespace for timers. The child stops when this instance stops. */
  child(): Tasks {
    const child = new Tasks(this.#clock, this.#run);
    if (this.isStopped) child.stop(this.signal.reason);
    else this.#onStop.add(() => child.stop(this.signal.reason));
    return child;
  }

  /**
   * Schedules `work` to run after `delayMs`, replacing any timer with the same `name`. Returns a cancel function. If
   * this timer is later replaced by another timer with the same `name`, the cancel function cancels the new timer.
   */
  after(delayMs: number, work: Work, name: string | symbol = Symbol()): () => void {
    this.#set(name, this.#clock.now() + delayMs, delayMs, work, () => this.#run(work));
    return () => this.cancel(name);
  }

  /**
   * Schedules `work` to run at `atMs`, or as soon as possible if that time has passed. Does nothing if a timer with the
   * same `name` is already set for the same time.
   */
  at(name: string, atMs: number, work: Work): void {
    if (this.timeOf(name) === atMs) return;
    const delayMs = Math.min(Math.max(0, atMs - this.#clock.now()), LONGEST_WAIT_MS);
    const onDue = (): void => (this.#clock.now() < atMs ? this.at(name, atMs, work) : this.#run(work));
    this.#set(name, atMs, delayMs, work, onDue);
  }

  /**
   * Runs `work` repeatedly, waiting `intervalMs` between the end of one run and the start of the next. `work` must
   * catch its own errors.
   */
  repeat(intervalMs: number, work: () => void | Promise<void>): void {
    const again = (): void => this.repeat(intervalMs, work);
    const once = (): void => {
      const running = work();
      if (running instanceof Promise) void running.then(again);
      else again();
    };
    this.#set(Symbol(), this.#clock.now() + intervalMs, intervalMs, work, () => this.#run(once));
  }

  /** Resolves after `delayMs`, or earlier if `stop` is called. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.isStopped) return resolve();
      this.#onStop.add(resolve);
      this.after(delayMs, () => {
        this.#onStop.delete(resolve);
        resolve();
      });
    });
  }

  /** Returns the due time of the timer called `name`, or undefined if there is no such timer. */
  timeOf(name: string | symbol): number | undefined {
    return this.#timers.get(name)?.atMs;
  }

  cancel(name: string | symbol): void {
    this.#timers.get(name)?.cancel();
    this.#timers.delete(name);
  }

  /** Cancels all timers. Unlike `stop`, this method still allows new timers to be set afterwards. */
  clear(): void {
    for (const name of this.#timers.keys()) this.cancel(name);
  }

  stop(reason?: unknown): void {
    this.clear();
    this.#stopping.abort(reason);
    for (const end of this.#onStop) end();
    this.#onStop.clear();
  }

  #set(name: string | symbol, atMs: number, delayMs: number, work: Work, onDue: () => void): void {
    if (this.isStopped) return;
    this.cancel(name);
    const cancel = this.#clock.setTimer(delayMs, () => {
      this.#timers.delete(name);
      during(work, onDue);
    });
    this.#timers.set(name, { atMs, cancel });
  }
}

/** Resolves after `delayMs`, or as soon as `signal` aborts. Use this in code that has no `Tasks` instance. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancel = clock.setTimer(delayMs, end);
    signal?.addEventListener('abort', end);
  });
}

/**
 * Computes an exponential backoff: doubles `wait` as many times as `doublings` says, but never returns more than
 * `longest`.
 */
export const backoff = (wait: number, longest: number, doublings = 1): number =>
  Math.min(wait * 2 ** doublings, longest);
