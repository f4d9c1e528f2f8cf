import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';

const KEY_CLASSES = /@libp2p.crypto.dist.src.keys.secp256k1.secp256k1\.js$/;

/** Makes libp2p check keys with the node's own secp256k1 library. */
export const keyChecks: Plugin = {
  name: 'key-checks',
  setup(bundler) {
    bundler.onResolve({ filter: /^\.\/utils\.js$/ }, ({ importer }) =>
      KEY_CLASSES.test(importer) ? { path: resolve('dist/src/adapters/libp2p/patches/key-checks.js') } : undefined,
    );
  },
};
