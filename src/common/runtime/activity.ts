/**
 * Names the work that is running, so that a long pause of the event loop can be traced to its cause. A thread has one
 * event loop, so all of its nodes share one meter. Without a meter, nothing is measured.
 */

/**
 * A name such as `API call channels`, or a timer's callback, which is named by its source text. Activities are logged,
 * so a name must contain no value from a request or a message.
 */
export type Activity = string | (() => unknown);

export interface ActivityMeter {
  readonly current: Activity | undefined;
  during<Result>(activity: Activity, work: () => Result): Result;
}

let meter: ActivityMeter | undefined;

export function setActivityMeter(next: ActivityMeter | undefined): void {
  meter = next;
}

/** Code that defers work reads the activity here, and passes it to `during` when the work runs. */
export const currentActivity = (): Activity | undefined => meter?.current;

/** Runs `work`, and counts its time for `activity`. The time of a nested activity counts only for the nested one. */
export const during = <Result>(activity: Activity | undefined, work: () => Result): Result =>
  meter === undefined || activity === undefined ? work() : meter.during(activity, work);
