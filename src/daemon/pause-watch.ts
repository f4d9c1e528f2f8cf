/** Measures the long pauses of this thread's event loop, and logs what ran during them. */
import { PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import { Histogram, Registry } from 'prom-client';
import type { Logger } from '../common/logging.ts';
import { setActivityMeter } from '../common/runtime/activity.ts';
import { ActivityTimes } from './activity-times.ts';

/** A pause is the busy time between two ticks, so it may include up to this much of other work. */
export const TICK_MS = 100;
const [MIN_COUNTED_MS, MIN_LOGGED_MS] = [250, 500];
const LOG_INTERVAL_MS = 60_000;
/** An activity is named if it took this share of the pause. */
const MIN_SHARE = 0.1;

/** The clocks of the thread. All of them only rise. */
export interface ThreadClocks {
  now(): number;
  /** The time for which the event loop has waited for events. */
  idleMs(): number;
  cpuMs(): number;
}

const threadClocks: ThreadClocks = {
  now: () => performance.now(),
  idleMs: () => performance.nodeTiming.idleTime,
  cpuMs() {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1_000;
  },
};

interface Reading {
  readonly atMs: number;
  readonly idleMs: number;
  readonly cpuMs: number;
}

export class PauseWatch {
  readonly #logger: Logger;
  readonly #clocks: ThreadClocks;
  readonly #times: ActivityTimes;
  readonly #registry = new Registry();
  readonly #pauses = new Histogram({
    name: 'runnel_event_loop_pause_seconds',
    help: 'Pauses of the event loop from 0.25 s on, by whether the thread was mostly working or waiting',
    labelNames: ['state'],
    buckets: [0.5, 1, 2.5, 5, 10, 30],
    registers: [this.#registry],
  });
  readonly #observer = new PerformanceObserver((list) => this.#collections.push(...list.getEntries()));
  #collections: PerformanceEntry[] = [];
  #timer: NodeJS.Timeout | undefined;
  #last: Reading = { atMs: 0, idleMs: 0, cpuMs: 0 };
  /** Node.js reports garbage collections late, so a pause is logged one tick after it has ended. */
  #logLater: (() => void) | undefined;
  /** The two states have separate limits, so that a suspension cannot hide a stall. */
  readonly #logged = { working: { atMs: -Infinity, numSkipped: 0 }, waiting: { atMs: -Infinity, numSkipped: 0 } };

  constructor(logger: Logger, clocks = threadClocks) {
    this.#logger = logger;
    this.#clocks = clocks;
    this.#times = new ActivityTimes(clocks.now);
    // Prometheus sees no increase in a series that begins with the first pause.
    for (const state of Object.keys(this.#logged)) this.#pauses.zero({ state });
  }

  start(): void {
    setActivityMeter(this.#times);
    this.#observer.observe({ type: 'gc' });
    this.#last = this.#read();
    this.#timer = setInterval(() => this.#tick(), TICK_MS).unref();
  }

  stop(): void {
    setActivityMeter(undefined);
    this.#observer.disconnect();
    clearInterval(this.#timer);
  }

  /** The metric in Prometheus' format. */
  metrics(): Promise<string> {
    return this.#registry.metrics();
  }

  #read(): Reading {
    const clocks = this.#clocks;
    return { atMs: clocks.now(), idleMs: clocks.idleMs(), cpuMs: clocks.cpuMs() };
  }

  #tick(): void {
    const [from, to] = [this.#last, this.#read()];
    this.#last = to;
    this.#logLater?.();
    this.#logLater = undefined;
    // A process that is suspended while it waits for events is idle, and so has no pause.
    const pauseMs = to.atMs - from.atMs - (to.idleMs - from.idleMs);
    if (pauseMs >= MIN_COUNTED_MS) this.#count(pauseMs, from, to);
    if (this.#logLater === undefined) this.#collections = [];
    this.#times.clear();
  }

  #count(pauseMs: number, from: Reading, to: Reading): void {
    const cpuMs = to.cpuMs - from.cpuMs;
    const state = cpuMs >= pauseMs / 2 ? 'working' : 'waiting';
    this.#pauses.observe({ state }, pauseMs / 1_000);
    if (pauseMs < MIN_LOGGED_MS) return;
    const { atMs, numSkipped } = this.#logged[state];
    if (to.atMs - atMs < LOG_INTERVAL_MS) return void this.#logged[state].numSkipped++;
    this.#logged[state] = { atMs: to.atMs, numSkipped: 0 };
    const fields = { pauseMs: Math.round(pauseMs), cpuMs: Math.round(cpuMs), ...(numSkipped > 0 && { numSkipped }) };
    const paused = `the event loop paused for ${fields.pauseMs} ms`;
    const totals = this.#times.totals();
    if (state === 'waiting') {
      // The whole wait may have fallen into one activity, so only the rest of its time is certainly its work.
      const [name, durationMs = 0] = totals[0] ?? [];
      const workedMs = Math.round(durationMs - (pauseMs - cpuMs));
      const also = workedMs >= MIN_COUNTED_MS ? `; ${name} worked for at least ${workedMs} ms of the pause` : '';
      const waited = 'the process was suspended, or waited for the disk or for a CPU';
      return this.#logger.info(fields, `${paused}: ${waited}${also}`);
    }
    const causes = totals
      .filter(([, durationMs]) => durationMs >= MIN_SHARE * pauseMs)
      .map(([name, durationMs]) => `${name} (${Math.round(durationMs)} ms)`);
    this.#logLater = () => {
      const gcMs = this.#collections
        .filter(({ startTime }) => startTime >= from.atMs && startTime < to.atMs)
        .reduce((sum, { duration }) => sum + duration, 0);
      const gc = gcMs >= MIN_SHARE * pauseMs ? `; garbage collection took ${Math.round(gcMs)} ms of the pause` : '';
      this.#logger.warn(fields, `${paused}: ${causes.join(', ') || 'no measured activity took a tenth of it'}${gc}`);
    };
  }
}
