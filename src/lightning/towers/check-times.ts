import type { TowerCheck } from './tower-store.ts';

/** The delay before a tower is checked again after a failed check. After a successful check, the delay is a day. */
export const CHECK_AGAIN_MS = 3_600_000;

/** Returns the time until the next check of a tower. */
export function checkDelayMs(last: TowerCheck, nowMs: number): number {
  const intervalMs = last.failure === undefined ? 24 * CHECK_AGAIN_MS : CHECK_AGAIN_MS;
  // Cap the delay at one interval. `last.atMs` can be in the future if the system clock was wrong during the last
  // check.
  return Math.min(Math.max(last.atMs + intervalMs - nowMs, 0), intervalMs);
}
