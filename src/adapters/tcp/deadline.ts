import { setMaxListeners } from 'node:events';
import type { Clock } from '../../common/runtime/clock.ts';

export interface Deadline {
  readonly signal: AbortSignal;
  /** Releases the timer and the parent signal. Must be called once the awaited event has happened. */
  clear(): void;
}

/**
 * Returns a signal that aborts after `delayMs`, or with its parent. Unlike `AbortSignal.timeout`, it follows `clock`,
 * and its timer can be released early.
 */
export function deadline(clock: Clock, delayMs: number, parent?: AbortSignal): Deadline {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  const end = (): void => controller.abort(parent?.reason ?? new Error(`not done within ${delayMs} ms`));
  const cancel = clock.setTimer(delayMs, end);
  parent?.addEventListener('abort', end);
  if (parent?.aborted === true) end();
  return {
    signal: controller.signal,
    clear() {
      cancel();
      parent?.removeEventListener('abort', end);
    },
  };
}
