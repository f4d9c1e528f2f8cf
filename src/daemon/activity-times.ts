import type { Activity, ActivityMeter } from '../common/runtime/activity.ts';

const MAX_SOURCE_LENGTH = 80;

/**
 * Measures how long each activity runs. This is on the payment path, so it only appends to two lists. Names and sums
 * are computed after a long pause.
 */
export class ActivityTimes implements ActivityMeter {
  current: Activity | undefined;
  readonly #now: () => number;
  #activities: Activity[] = [];
  #durationsMs: number[] = [];
  #sinceMs = 0;
  #depth = 0;
  /** The number of outermost activities in the present callback of the event loop. */
  #numOutermost = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * The promise jobs that follow an activity count for it too, since an `async` function does its work there. If the same
   * callback of the event loop has run several activities, we cannot tell whose jobs they are, so they count for none.
   */
  during<Result>(activity: Activity, work: () => Result): Result {
    const outer = this.current;
    // A tick that a promise job queues runs after all promise jobs.
    if (this.#depth++ === 0 && this.#numOutermost++ === 0) queueMicrotask(this.#afterPromiseJobs);
    this.#switchTo(activity);
    try {
      return work();
    } finally {
      if (--this.#depth > 0) this.#switchTo(outer);
      else if (this.#numOutermost > 1 && activity !== outer) this.#switchTo(undefined);
    }
  }

  /** Returns the time of each activity since the last `clear`, longest first. */
  totals(): [name: string, durationMs: number][] {
    const totals = new Map<Activity, number>();
    for (const [index, activity] of this.#activities.entries())
      totals.set(activity, (totals.get(activity) ?? 0) + (this.#durationsMs[index] ?? 0));
    const named = new Map<string, number>();
    for (const [activity, durationMs] of totals) {
      const name = nameOf(activity);
      named.set(name, (named.get(name) ?? 0) + durationMs);
    }
    return [...named].sort((a, b) => b[1] - a[1]);
  }

  clear(): void {
    this.#activities = [];
    this.#durationsMs = [];
  }

  readonly #afterPromiseJobs = (): void => process.nextTick(this.#endCallback);

  readonly #endCallback = (): void => {
    this.#numOutermost = 0;
    this.#switchTo(undefined);
  };

  #switchTo(next: Activity | undefined): void {
    const nowMs = this.#now();
    if (this.current !== undefined) {
      this.#activities.push(this.current);
      this.#durationsMs.push(nowMs - this.#sinceMs);
    }
    this.current = next;
    this.#sinceMs = nowMs;
  }
}

const nameOf = (activity: Activity): string =>
  typeof activity === 'string'
    ? activity
    : `timer ${activity.name || String(activity).replace(/\s+/g, ' ').slice(0, MAX_SOURCE_LENGTH)}`;
