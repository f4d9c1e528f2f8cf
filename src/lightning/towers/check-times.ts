import type { TowerCheck } from './tower-store.ts';

/** A tower is checked again a day after a check that passed, and this long after one that failed. */
export const CHECK_AGAIN_MS = 3_600_000;

/** Returns the time until the next check of a tower. */
export function checkDelayMs(last: TowerCheck, nowMs: number): number {
  const intervalMs = last.failure === undefined ? 24 * CHECK_AGAIN_MS : CHECK_AGAIN_MS;
  // A clock that was wrong must not put the check off for longer than its interval.
  return Math.min(Math.max(last.atMs + intervalMs - nowMs, 0), intervalMs);
}
