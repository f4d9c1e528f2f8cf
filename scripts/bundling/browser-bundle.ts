/** Bundles a module into one classic script. A page that is opened from disk can start no worker that is a module. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, resolve } from 'node:path';
import { build, type Metafile, type Plugin } from 'esbuild';
import { packageVersion } from '../../src/adapters/process/version.ts';
import { API_METHODS, apiMethodsModule } from './api-methods.ts';
import { BITCORE_BUILTINS, bitcoreInterpreter } from './bitcore-interpreter.ts';
import { inlineWasm } from './inline-wasm.ts';
import { unreachable } from './unreachable.ts';
import { withZodNamespace } from './zod-namespace.ts';

export interface BrowserBundle {
  readonly script: string;
  readonly style: string;
  readonly metafile: Metafile;
}

/** Takes `x.browser.ts` for `x.ts` where both exist. */
const browserVariants: Plugin = {
  name: 'browser-variants',
  setup(bundler) {
    const files = readdirSync('src', { recursive: true, encoding: 'utf8' });
    const names = files.filter((file) => file.endsWith('.browser.ts')).map((file) => basename(file, '.browser.ts'));
    bundler.onResolve({ filter: new RegExp(`/(${names.join('|')})\\.ts$`) }, ({ path, resolveDir }) => {
      const variant = resolve(resolveDir, path.replace(/ts$/, 'browser.ts'));
      return existsSync(variant) ? { path: variant } : undefined;
    });
  },
};

const apiMethods: Plugin = {
  name: 'api-methods',
  setup(bundler) {
    const [filter, namespace] = [new RegExp(`^${API_METHODS}$`), 'api-methods'];
    bundler.onResolve({ filter }, ({ path }) => ({ path, namespace }));
    bundler.onLoad({ filter, namespace }, () => ({ contents: apiMethodsModule() }));
  },
};

const zodNamespace: Plugin = {
  name: 'zod-namespace',
  setup(bundler) {
    bundler.onLoad({ filter: /\.ts$/, namespace: 'file' }, ({ path }) => ({
      contents: withZodNamespace(readFileSync(path, 'utf8')),
      loader: 'ts',
    }));
  },
};

/**
 * `entry` is a path from the root of the checkout, whose exports become the variable `globalName`. Throws if it needs a
 * module of Node.js, and names the way there.
 */
export async function browserBundle(entry: string, globalName?: string): Promise<BrowserBundle> {
  const { outputFiles, metafile } = await build({
    entryPoints: [entry],
    globalName,
    outdir: 'dist',
    write: false,
    bundle: true,
    minify: true,
    target: 'es2022',
    tsconfig: 'tsconfig.dashboard.json',
    loader: { '.svg': 'dataurl' },
    external: ['node:*'],
    inject: [BITCORE_BUILTINS],
    define: { RUNNEL_VERSION: JSON.stringify(packageVersion()), 'import.meta.url': 'location.href' },
    plugins: [unreachable, browserVariants, apiMethods, inlineWasm, zodNamespace, bitcoreInterpreter],
    metafile: true,
    logLevel: 'warning',
  });
  const ways = waysToNode(metafile);
  if (ways.length > 0) throw new Error(`${entry} must run in a browser, but imports Node.js:\n${ways.join('\n')}`);
  const textOf = (ending: string): string => outputFiles.find(({ path }) => path.endsWith(ending))?.text ?? '';
  return { script: textOf('.js'), style: textOf('.css'), metafile };
}

/** Returns the shortest chain of imports to each use of a module of Node.js. */
function waysToNode({ inputs, outputs }: Metafile): string[] {
  const entries = Object.values(outputs).flatMap(({ entryPoint }) => entryPoint ?? []);
  const reached = new Map(entries.map((entry) => [entry, entry]));
  const ways: string[] = [];
  for (const [file, way] of reached) {
    for (const { path } of inputs[file]?.imports ?? []) {
      if (isBuiltin(path)) ways.push(`${way} → ${path}`);
      else if (!reached.has(path)) reached.set(path, `${way} → ${path}`);
    }
  }
  return ways;
}
