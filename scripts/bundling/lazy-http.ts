import type { Plugin } from 'esbuild';

/**
 * Loads `node:http` with `require`. An `import` reads all its exports, and that of `WebSocket` loads
 * undici, which takes a tenth of the time of a command.
 */
export const lazyHttp: Plugin = {
  name: 'lazy-http',
  setup(bundler) {
    const [filter, namespace] = [/^(node:)?http$/, 'lazy-http'];
    bundler.onResolve({ filter }, ({ kind }) =>
      kind === 'import-statement' ? { path: 'http', namespace, sideEffects: false } : undefined,
    );
    bundler.onLoad({ filter, namespace }, () => ({ contents: "module.exports = require('node:http');" }));
  },
};
