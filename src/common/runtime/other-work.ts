/** Resolves once the other tasks of a process have had their turn. A browser's worker has none, and goes on at once. */
export const letOthersWork = (): Promise<void> =>
  new Promise((resolve) => ('setImmediate' in globalThis ? void globalThis.setImmediate(resolve) : resolve()));
