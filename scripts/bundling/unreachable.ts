import type { Plugin } from 'esbuild';

/**
 * The playground imports these modules, but never runs them. Each has the exports that are imported, and the build fails if
 * one is missing. `refuse` stands for a function or class that would do the work.
 */
const STAND_INS: Readonly<Record<string, string>> = {
  // The playground's nodes read their chain by RPC, so none is a light node.
  'src/devnet/testing/simulated/light-backend.ts':
    'export { refuse as bitcoinPeersOf, refuse as lightChainIn, refuse as watchAbsence }; export const RELAY_MS = 0;',
  // The playground reaches no Nostr relay, so it has no wallet app to serve.
  'src/features/nwc/service.ts': 'export { refuse as NwcService };',
  // The page's Content-Security-Policy forbids generated code. zod's compiler then returns each schema as it is.
  'node_modules/zod/v4/core/compile.js': `export const compile = (schema) => schema; export const INVALID = Symbol();
    export { refuse as withParser, refuse as ZodCompileAsyncError, refuse as ZodCompileUnsupportedError };`,
};

/** Keeps code out of the playground that could never run there. */
export const unreachable: Plugin = {
  name: 'unreachable',
  setup(bundler) {
    for (const [file, exports] of Object.entries(STAND_INS)) {
      const message = `${file} is not in the playground: remove it from scripts/bundling/unreachable.ts`;
      const contents = `function refuse() { throw new Error(${JSON.stringify(message)}); } ${exports}`;
      bundler.onLoad({ filter: new RegExp(`${file.replaceAll('/', '.')}$`) }, () => ({ contents }));
    }
  },
};
