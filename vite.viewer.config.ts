/** Builds the viewer of audit files (src/web/viewer/web) into one script and one style sheet in dist/viewer. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { defineConfig, type Plugin } from 'vite';
import { recordedInputs } from './scripts/bundling/bundled-packages.ts';

// Test runners set another value, with which a package that they build would get the code for development.
process.env.NODE_ENV = 'production';

/**
 * Gives the worker libsecp256k1 as WebAssembly that is inside its script. A page that is opened from disk can neither
 * fetch a file nor start a worker that is a module, so nothing may be awaited at the top.
 */
function inlineSecp256k1(): Plugin {
  return {
    name: 'inline-secp256k1',
    enforce: 'pre',
    load(id) {
      if (!id.endsWith('tiny-secp256k1/lib/wasm_loader.browser.js')) return undefined;
      const base64 = readFileSync(join(dirname(id), 'secp256k1.wasm'), 'base64');
      return `import { generateInt32 } from './rand.browser.js';
        const module = new WebAssembly.Module(Uint8Array.from(atob('${base64}'), (each) => each.charCodeAt(0)));
        export default new WebAssembly.Instance(module, { './rand.js': { generateInt32 } }).exports;`;
    },
  };
}

export default defineConfig({
  publicDir: false,
  esbuild: { jsx: 'automatic', jsxImportSource: 'preact' },
  plugins: [recordedInputs('viewer')],
  worker: { plugins: () => [inlineSecp256k1(), recordedInputs('viewer-worker')] },
  build: {
    outDir: 'dist/viewer',
    target: 'es2022',
    license: { fileName: 'LICENSES.txt' },
    reportCompressedSize: false,
    lib: {
      entry: 'src/web/viewer/web/main.tsx',
      formats: ['iife'],
      name: 'viewer',
      fileName: () => 'viewer.js',
      cssFileName: 'viewer',
    },
    rollupOptions: {
      // This warning depends on the speed of the machine, so it must not fail the build.
      checks: { bundlerTimings: false },
      // A warning may mean that a module of Node.js has got into the page. Comments of zod change nothing in the result.
      onwarn({ code, message }) {
        if (code !== 'INVALID_ANNOTATION' && code !== 'CIRCULAR_DEPENDENCY') throw new Error(message);
      },
    },
  },
});
