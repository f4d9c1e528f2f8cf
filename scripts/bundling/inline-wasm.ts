import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import type { Plugin } from 'esbuild';
import { generatorTables } from './generator-tables.ts';

/** Returns code that declares `unpack`. The bytes are deflated first, since base64 would compress badly afterwards. */
const unpacking = (bytes: Uint8Array): string => `import { base64 } from '@scure/base';
  import { inflateSync } from 'fflate/browser';
  const packed = '${deflateRawSync(bytes).toString('base64')}';
  const unpack = () => inflateSync(base64.decode(packed), { out: new Uint8Array(${bytes.length}) });`;

/** Leaves out only bytes that equal the computed tables, so the module that runs is exactly the package's. */
function secp256k1Loader(folder: string): string {
  const [wasm, tables] = [readFileSync(join(folder, 'secp256k1.wasm')), generatorTables()];
  const offset = wasm.indexOf(tables);
  if (offset < 0) throw new Error('tiny-secp256k1 has other tables than before: adapt generator-tables.ts');
  return `import { generateInt32 } from ${JSON.stringify(join(folder, 'rand.browser.js'))};
    import { generatorTables } from './scripts/bundling/generator-tables.ts';
    ${unpacking(wasm.fill(0, offset, offset + tables.length))}
    const bytes = unpack();
    bytes.set(generatorTables(), ${offset});
    export default new WebAssembly.Instance(new WebAssembly.Module(bytes), { './rand.js': { generateInt32 } }).exports;`;
}

/** Puts WebAssembly inside the script, since a page that is opened from disk can fetch no file. */
export const inlineWasm: Plugin = {
  name: 'inline-wasm',
  setup(bundler) {
    bundler.onLoad({ filter: /\.wasm$/ }, ({ path }) => ({
      contents: `${unpacking(readFileSync(path))} export default unpack;`,
      resolveDir: '.',
    }));
    bundler.onLoad({ filter: /tiny-secp256k1.lib.wasm_loader\.browser\.js$/ }, ({ path }) => ({
      contents: secp256k1Loader(dirname(path)),
      resolveDir: '.',
    }));
  },
};
