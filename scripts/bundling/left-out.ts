import type { Plugin } from 'esbuild';

/**
 * Fastify loads these packages for things that no bundled server uses. Each has the exports that are used while a server is
 * made, in which `refuse` stands for the functions that would do the work.
 */
const STAND_INS: Readonly<Record<string, string>> = {
  // They compile the JSON schemas of routes. The API checks its input and output with zod.
  '@fastify/ajv-compiler': '() => () => refuse',
  '@fastify/fast-json-stringify-compiler': '() => () => refuse',
  // It serves `app.inject`.
  'light-my-request': 'refuse',
  // It serves `wildcard: false` of @fastify/static.
  glob: '{ glob: refuse }',
};

/** Replaces packages that would only take a daemon's memory with modules that throw when they are used. */
export const leftOut: Plugin = {
  name: 'left-out',
  setup(bundler) {
    const filter = new RegExp(`^(${Object.keys(STAND_INS).join('|')})$`);
    bundler.onResolve({ filter }, ({ path, importer }) =>
      /node_modules.@?fastify/.test(importer) ? { path, namespace: 'left-out' } : undefined,
    );
    bundler.onLoad({ filter, namespace: 'left-out' }, ({ path }) => {
      const message = `${path} is not in the bundle: remove it from scripts/bundling/left-out.ts`;
      return {
        contents: `function refuse() { throw new Error(${JSON.stringify(message)}); } module.exports = ${STAND_INS[path]};`,
      };
    });
  },
};
