import { currentActivity, during } from './activity.ts';

/**
 * Work whose length depends on the number of channels is written as a generator. It yields after each small step, such
 * as loading one channel or signing one transaction, at a point where other code may run.
 */
export type Steps<Result = void> = Generator<void, Result, void>;

export const STEPS_PER_SLICE = 50;

/** Follows work that costs as much as `count` ordinary steps, each of about 0.1 ms. By default, it ends the slice. */
export function* countedAs(count: number = STEPS_PER_SLICE): Steps {
  for (let step = 0; step < count; step++) yield;
}

/** Decoding a stored channel, or building the view of a close, counts as so many steps. */
export const STEPS_PER_STORED_CHANNEL = 5;

/**
 * Runs the steps, and lets the event loop run after each slice. Work that fits into one slice runs synchronously. If
 * `signal` is aborted during a pause, this skips the remaining steps and rejects with the signal's reason.
 */
export async function inSlices<Result>(
  steps: Steps<Result>,
  schedule: (run: () => void) => void,
  signal?: AbortSignal,
): Promise<Result> {
  const activity = currentActivity();
  for (let count = 1; ; count++) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (count % STEPS_PER_SLICE !== 0) continue;
    await new Promise<void>((resolve) => schedule(() => during(activity, resolve)));
    signal?.throwIfAborted();
  }
}

/** Runs all steps without a pause. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
