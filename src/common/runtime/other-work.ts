let waiting = 0;

/** Resolves once the other tasks of a process have had their turn. A browser's worker has none, and goes on at once. */
export function letOthersWork(): Promise<void> {
  if (!('setImmediate' in globalThis)) return Promise.resolve();
  waiting += 1;
  return new Promise((resolve) => {
    globalThis.setImmediate(() => {
      waiting -= 1;
      resolve();
    });
  });
}

/** Tells whether work waits in `letOthersWork`. A simulation that is to be repeatable runs no timer meanwhile. */
export const isWorkWaiting = (): boolean => waiting > 0;
