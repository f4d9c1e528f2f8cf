import type { Clock } from '../../../common/runtime/clock.ts';

const WINDOW_MS = 10_000;
const BUDGET_MS = 1_000;

/**
 * Limits diagnoses to about a tenth of the node's time. They run within turns, so a burst of failing payments on a
 * large graph would otherwise delay blocks and peers.
 */
export class TimeBudget {
  readonly #clock: Pick<Clock, 'now'>;
  #sinceMs = -Infinity;
  #spentMs = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Returns undefined, without running `work`, if the budget is used up. */
  spend<Result>(work: () => Result): Result | undefined {
    const startMs = this.#clock.now();
    if (Math.abs(startMs - this.#sinceMs) >= WINDOW_MS) [this.#sinceMs, this.#spentMs] = [startMs, 0];
    if (this.#spentMs >= BUDGET_MS) return undefined;
    const result = work();
    this.#spentMs += this.#clock.now() - startMs;
    return result;
  }
}
