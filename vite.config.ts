/**
 * Builds the dashboard (src/web/dashboard) into dist/dashboard. With `--mode demo`, builds the pages of `runnel
 * demo` (src/web/demo) into dist/demo.
 */
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';
import { API_METHODS, apiMethodsModule } from './scripts/bundling/api-methods.ts';
import { recordedInputs } from './scripts/bundling/bundled-packages.ts';

function apiMethods(): Plugin {
  return {
    name: 'api-methods',
    resolveId: (id) => (id === API_METHODS ? `\0${API_METHODS}` : undefined),
    load: (id) => (id === `\0${API_METHODS}` ? apiMethodsModule() : undefined),
  };
}

/** Each asset once more, compressed, as the server gives it to browsers. */
function compressed(): Plugin {
  return {
    name: 'compressed',
    writeBundle({ dir = '' }) {
      const assets = join(dir, 'assets');
      for (const name of readdirSync(assets)) {
        const quality = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };
        writeFileSync(join(assets, `${name}.br`), brotliCompressSync(readFileSync(join(assets, name)), quality));
      }
    },
  };
}

export default defineConfig(({ mode }) => ({
  root: mode === 'demo' ? 'src/web/demo' : 'src/web/dashboard',
  publicDir: false,
  plugins: [apiMethods(), compressed(), recordedInputs(mode === 'demo' ? 'demo' : 'dashboard')],
  esbuild: { jsx: 'automatic', jsxImportSource: 'preact' },
  build: {
    outDir: mode === 'demo' ? '../../../dist/demo' : '../../../dist/dashboard',
    emptyOutDir: true,
    license: { fileName: 'LICENSES.txt' },
    target: 'es2022',
    // The page's policy forbids anything that stands in the page itself.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
    rollupOptions: {
      ...(mode === 'demo' && { input: ['checkout', 'shop', 'radio'].map((name) => `src/web/demo/${name}.html`) }),
      // A slow machine would otherwise print a profile of the build on a user's first run.
      checks: { bundlerTimings: false },
      onwarn(warning, warn) {
        // Comments of zod that the bundler cannot use change nothing in the result.
        if (warning.code !== 'INVALID_ANNOTATION') warn(warning);
      },
    },
  },
}));
