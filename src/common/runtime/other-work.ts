/**
 * The real `setImmediate` of Node.js, which keeps working when a test fakes the global timers. We look it up at run
 * time because browsers also load this file, and they cannot import `node:timers`.
 */
const realImmediate = globalThis.process?.getBuiltinModule?.('node:timers').setImmediate;

let waiting = 0;

/** Yields to the event loop. Resolves immediately in a browser worker, which has no other tasks to yield to. */
export function letOthersWork(): Promise<void> {
  if (!('setImmediate' in globalThis)) return Promise.resolve();
  waiting += 1;
  return new Promise((resolve) => {
    (realImmediate ?? globalThis.setImmediate)(() => {
      waiting -= 1;
      resolve();
    });
  });
}

/**
 * Returns true while a `letOthersWork` call is pending. To stay deterministic, the simulation fires no timer during
 * that time.
 */
export const isWorkWaiting = (): boolean => waiting > 0;
