/** These timers go on while a test fakes the global ones. */
import { clearInterval, setInterval } from 'node:timers';
import { setTimeout } from 'node:timers/promises';

export { setImmediate } from 'node:timers';

/** Calls back at intervals until the result is called. The timer does not keep the process alive. */
export function repeat(intervalMs: number, callback: () => void): () => void {
  const timer = setInterval(callback, intervalMs).unref();
  return () => clearInterval(timer);
}

/** Resolves after the delay, or as soon as the signal aborts. */
export const pause = (delayMs: number, signal?: AbortSignal): Promise<void> =>
  setTimeout(delayMs, undefined, { signal }).catch(() => {});
