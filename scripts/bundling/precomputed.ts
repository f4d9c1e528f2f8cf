import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'esbuild';

/** The exports of these modules are JSON that never changes, but their imports take long to load. */
const WHOLE = resolve('dist/src/cli/topics.js');
/** Each export of these is a large table, of which a command needs few entries or none. So each entry gets a file. */
const BY_ENTRY = ['dist/src/cli/schemas/methods.js', 'dist/src/cli/completion/outline.js'].map((path) => resolve(path));

const READ_TABLE = `
  const { readFileSync } = process.getBuiltinModule('node:fs');
  function table(name, keys) {
    const entries = {}, read = {};
    const parse = (key) => JSON.parse(readFileSync(\`\${import.meta.dirname}/\${name}/\${key}.json\`, 'utf8'));
    for (const key of keys) Object.defineProperty(entries, key, { enumerable: true, get: () => (read[key] ??= parse(key)) });
    return entries;
  }`;

/** Runs these modules now, and bundles only what they export. `out` is the folder of the bundle. */
export const precomputed = (out: string): Plugin => ({
  name: 'precomputed',
  setup(bundler) {
    bundler.onLoad({ filter: /(topics|outline|methods)\.js$/ }, async ({ path }) => {
      if (path !== WHOLE && !BY_ENTRY.includes(path)) return undefined;
      const exports = Object.entries<object>(await import(pathToFileURL(path).href));
      const lines = exports.map(([name, value]) => {
        if (path === WHOLE) return `export const ${name} = JSON.parse(${JSON.stringify(JSON.stringify(value))});`;
        mkdirSync(join(out, name), { recursive: true });
        for (const [key, entry] of Object.entries(value))
          writeFileSync(join(out, name, `${key}.json`), JSON.stringify(entry));
        return `export const ${name} = table('${name}', ${JSON.stringify(Object.keys(value))});`;
      });
      return { contents: [path === WHOLE ? '' : READ_TABLE, ...lines].join('\n') };
    });
  },
});
