/** These timers go on while a test fakes the global ones. */
import { clearInterval, clearTimeout, setInterval, setTimeout } from 'node:timers';
import type { Clock } from '../../common/runtime/clock.ts';

export { setImmediate } from 'node:timers';

/** Calls back at intervals until the result is called. The timer does not keep the process alive. */
export function repeat(intervalMs: number, callback: () => void): () => void {
  const timer = setInterval(callback, intervalMs).unref();
  return () => clearInterval(timer);
}

/** Its timers keep the process alive. */
export const unfakedClock: Clock = {
  now: Date.now,
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};
