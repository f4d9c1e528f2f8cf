import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';

export const BITCORE_BUILTINS = resolve('src/adapters/bitcore/builtins.browser.ts');

/** The interpreter calls only these functions of lodash. */
const LODASH = ['each', 'extend', 'isFunction', 'isNumber', 'isObject', 'isString', 'isUndefined'];

/** The keys are what bitcore-lib and its users import, and the values what they get in a bundle. */
const MODULES: Partial<Record<string, string>> = {
  'bitcore-lib': `module.exports = {
    Script: require('bitcore-lib/lib/script'),
    crypto: { BN: require('bitcore-lib/lib/crypto/bn'), Signature: require('bitcore-lib/lib/crypto/signature') },
  };`,
  lodash: LODASH.map((name) => `exports.${name} = require('lodash/${name}');`).join('\n'),
  assert: `module.exports = (isTrue, message) => { if (!isTrue) throw new Error(message); };`,
  crypto: `export { createHash } from ${JSON.stringify(BITCORE_BUILTINS)};`,
};

/** The interpreter needs these only for signatures, which src/adapters/bitcore checks itself, and for Taproot. */
const UNUSED = /^\.\.\/(address|publickey|transaction|crypto\/taggedhash)\b/;
const LEFT_OUT = `module.exports = function () { throw new Error('this part of bitcore-lib is not bundled'); };`;

/** Bundles the opcode interpreter of bitcore-lib, without the keys, addresses and transactions of that package. */
export const bitcoreInterpreter: Plugin = {
  name: 'bitcore-interpreter',
  setup(bundler) {
    const namespace = 'bitcore';
    for (const filter of [/^(bitcore-lib|assert|crypto|lodash)$/, UNUSED]) {
      bundler.onResolve({ filter }, ({ path, importer }) =>
        path === 'bitcore-lib' || /node_modules.bitcore-lib.lib/.test(importer) ? { path, namespace } : undefined,
      );
    }
    bundler.onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents: MODULES[path] ?? LEFT_OUT,
      resolveDir: '.',
    }));
  },
};
