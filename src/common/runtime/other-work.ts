/** This one goes on while a test fakes the global timers. Pages share this file, so it cannot import Node's module. */
const realImmediate = globalThis.process?.getBuiltinModule?.('node:timers').setImmediate;

let waiting = 0;

/** Resolves once the other tasks of a process have had their turn. A browser's worker has none, and goes on at once. */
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

/** Tells whether work waits in `letOthersWork`. A simulation that is to be repeatable runs no timer meanwhile. */
export const isWorkWaiting = (): boolean => waiting > 0;
