import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Plugin } from 'esbuild';

/** npm installs these again below each part of libp2p, since noise has older versions at the top of `node_modules`. */
const REPEATED = /^(protons-runtime|uint8arraylist)$/;
/** This package needs both, and its copies stand for all of the same version. */
const MODEL = resolve('node_modules/@libp2p/utils');
/** Marks the questions that the plugin asks esbuild itself. */
const ASKED = Symbol('asked');

/** Bundles one copy of the packages that npm installs many times. */
export const oneCopy: Plugin = {
  name: 'one-copy',
  setup(bundler) {
    bundler.onResolve({ filter: REPEATED }, async ({ path: name, kind, resolveDir, pluginData }) => {
      if (pluginData === ASKED) return undefined;
      const own = await bundler.resolve(name, { kind, resolveDir, pluginData: ASKED });
      const model = await bundler.resolve(name, { kind, resolveDir: MODEL, pluginData: ASKED });
      if (own.errors.length > 0 || model.errors.length > 0) return undefined;
      const isSame = versionOf(name, own.path) === versionOf(name, model.path);
      return isSame ? { path: model.path, sideEffects: model.sideEffects } : undefined;
    });
  },
};

function versionOf(name: string, file: string): string {
  const folder = file.slice(0, file.lastIndexOf(name) + name.length);
  return (JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string }).version;
}
