import { currentActivity, during } from './activity.ts';

/**
 * The real `setImmediate` of Node.js. Unlike the global function, it keeps working when a test fakes the timers. We
 * look it up at run time, because this file also runs in browsers, where `node:timers` cannot be imported.
 */
const realImmediate = globalThis.process?.getBuiltinModule?.('node:timers').setImmediate;

let waiting = 0;

/** Yields to the event loop. Resolves immediately in a browser worker, which has no other tasks to yield to. */
export function letOthersWork(): Promise<void> {
  if (!('setImmediate' in globalThis)) return Promise.resolve();
  const activity = currentActivity();
  waiting += 1;
  return new Promise((resolve) => {
    (realImmediate ?? globalThis.setImmediate)(() => {
      waiting -= 1;
      during(activity, resolve);
    });
  });
}

/**
 * Returns true while a `letOthersWork` call is pending. The simulation waits for such calls to finish before it fires
 * the next timer, which keeps simulation runs deterministic.
 */
export const isWorkWaiting = (): boolean => waiting > 0;
