import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'esbuild';

/** Marks the question that the plugin asks esbuild itself. */
const ASKED = Symbol('asked');

/**
 * Bundles each version of the named packages once. Where an older version has the top of `node_modules`, npm installs the
 * newer one again below each package that needs it.
 */
export function oneCopyOf(packages: readonly string[]): Plugin {
  return {
    name: 'one-copy',
    setup(bundler) {
      const firstPaths = new Map<string, string>();
      const filter = new RegExp(`^(${packages.join('|')})$`);
      bundler.onResolve({ filter }, async ({ path: name, kind, resolveDir, pluginData }) => {
        if (pluginData === ASKED) return undefined;
        const found = await bundler.resolve(name, { kind, resolveDir, pluginData: ASKED });
        if (found.errors.length > 0) return found;
        const folder = found.path.slice(0, found.path.lastIndexOf(name) + name.length);
        const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
        const key = `${name}@${version} ${kind}`;
        if (!firstPaths.has(key)) firstPaths.set(key, found.path);
        return { path: firstPaths.get(key) ?? found.path, sideEffects: found.sideEffects };
      });
    },
  };
}
