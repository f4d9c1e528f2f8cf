import type { Clock } from '../../common/runtime/clock.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { sleep } from '../../common/runtime/tasks.ts';

/** Each job costs some milliseconds of cryptography on the thread that also runs the channels. */
export const JOBS = { burst: 200, perSecond: 20 } as const;
export const MAX_WAITING = 200;

type Job = () => void | Promise<void>;

/** Runs jobs one at a time and at a limited rate. Lanes take turns, so that one which floods starves no other. */
export class WorkQueue {
  readonly #lanes = new Map<string, Job[]>();
  readonly #clock: Clock;
  readonly #rate: RateLimiter;
  readonly #signal: AbortSignal;
  readonly #onError: (error: unknown) => void;
  #isWorking = false;

  constructor(clock: Clock, signal: AbortSignal, onError: (error: unknown) => void) {
    this.#clock = clock;
    this.#rate = new RateLimiter(clock, JOBS, 1);
    this.#signal = signal;
    this.#onError = onError;
  }

  /** Returns false if the lane is full. */
  add(lane: string, job: Job, maxWaiting: number = MAX_WAITING): boolean {
    const jobs = this.#lanes.get(lane) ?? [];
    if (jobs.length >= maxWaiting) return false;
    jobs.push(job);
    this.#lanes.set(lane, jobs);
    if (!this.#isWorking) void this.#work();
    return true;
  }

  clear(lane: string): void {
    this.#lanes.delete(lane);
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    // A map's iterator also visits the entries that are added meanwhile.
    for (const [lane, jobs] of this.#lanes) {
      await letOthersWork();
      while (!this.#rate.take('')) await sleep(this.#clock, 1_000 / JOBS.perSecond);
      if (this.#signal.aborted) return;
      const job = jobs.shift();
      this.#lanes.delete(lane);
      if (jobs.length > 0) this.#lanes.set(lane, jobs);
      try {
        await job?.();
      } catch (error) {
        if (!this.#signal.aborted) this.#onError(error);
      }
    }
    this.#isWorking = false;
  }
}
