/**
 * The real `setImmediate`, which keeps working when a test fakes the global timers. It is looked up at run time because
 * browsers load this file too.
 */
const realImmediate = globalThis.process?.getBuiltinModule?.('node:timers').setImmediate;

let waiting = 0;

/** Yields to the event loop. A browser worker has no other tasks to yield to, so there it resolves at once. */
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
