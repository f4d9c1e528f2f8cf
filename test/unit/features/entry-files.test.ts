/** Lint sees one import at a time. These tests follow all that a program loads at its start. */
// @module-tag long
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, it } from 'vitest';

const NODE = /^src\/node\/|^src\/features\/\w+\/feature\.ts$/;
const PAGE = /^preact|^@preact\/|\.tsx$/;

it.each([
  ['the client loads no node and no page', 'src/sdk/client/client.ts', [NODE, PAGE]],
  ['the help of `runnel` loads no node and no page', 'src/cli/main.ts', [NODE, PAGE]],
  ['a daemon loads no page', 'src/daemon/start-node.ts', [PAGE]],
])('%s', async (_, entry, forbidden) => {
  const { metafile } = await build({
    absWorkingDir: join(import.meta.dirname, '../../..'),
    entryPoints: [entry],
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    logLevel: 'silent',
    plugins: [
      {
        name: 'without what is loaded later',
        setup: ({ onResolve }) =>
          onResolve({ filter: /^\./ }, ({ kind }) => (kind === 'dynamic-import' ? { external: true } : undefined)),
      },
    ],
  });
  const loaded = Object.values(metafile.inputs).flatMap(({ imports }) =>
    imports.filter(({ kind }) => kind !== 'dynamic-import').map(({ path }) => path),
  );
  expect(loaded).toContain('src/features/contracts.ts');
  expect(loaded.filter((path) => forbidden.some((pattern) => pattern.test(path)))).toEqual([]);
});
