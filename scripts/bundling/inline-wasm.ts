import { readFileSync } from 'node:fs';
import { deflateRawSync } from 'node:zlib';
import type { Plugin } from 'esbuild';

/** Returns a module whose default export unpacks the bytes. They are deflated, since base64 would compress badly. */
const packed = (bytes: Uint8Array): string => `import { base64 } from '@scure/base';
  import { inflateSync } from 'fflate/browser';
  const packed = '${deflateRawSync(bytes, { level: 9 }).toString('base64')}';
  export default () => inflateSync(base64.decode(packed), { out: new Uint8Array(${bytes.length}) });`;

/** The package's own loader expects the bundler to instantiate the WebAssembly. */
const SECP256K1_LOADER = `import { generateInt32 } from './rand.browser.js';
  import unpack from './secp256k1.wasm';
  export default new WebAssembly.Instance(new WebAssembly.Module(unpack()), { './rand.js': { generateInt32 } }).exports;`;

/** Puts WebAssembly inside the script, since a page that is opened from disk can fetch no file. */
export const inlineWasm: Plugin = {
  name: 'inline-wasm',
  setup(bundler) {
    bundler.onLoad({ filter: /\.wasm$/ }, ({ path }) => ({ contents: packed(readFileSync(path)), resolveDir: '.' }));
    bundler.onLoad({ filter: /tiny-secp256k1.lib.wasm_loader\.browser\.js$/ }, () => ({ contents: SECP256K1_LOADER }));
  },
};
