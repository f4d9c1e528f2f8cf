/** Shapes the modules that every command loads: `src/cli/this-process.ts` and all that it imports statically. */
import { dirname, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';

const MAIN = resolve('dist/src/cli/this-process.js');

export const staticOnly: Plugin = {
  name: 'static-only',
  setup(bundler) {
    bundler.onResolve({ filter: /./ }, ({ kind }) => (kind === 'dynamic-import' ? { external: true } : undefined));
  },
};

/** Returns the function that rewrites the code of a module. The plugins must be those that replace imports. */
export async function commandLineRewrite(plugins: readonly Plugin[]): Promise<(path: string, code: string) => string> {
  const { metafile } = await build({
    entryPoints: [MAIN],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    metafile: true,
    plugins: [staticOnly, ...plugins],
  });
  const paths = Object.keys(metafile.inputs);
  const modules = new Set(paths.map((path) => resolve(path)));
  const isAmong = (name: string, from: string): boolean =>
    name.startsWith('.')
      ? modules.has(resolve(dirname(from), name))
      : paths.some((path) => path.includes(`node_modules/${name}/`));
  return (path, code) => {
    // The other chunks get these exports from the script only once: see `command-script.ts`.
    if (modules.has(path) && /^export (let|var) /m.test(code)) throw new Error(`${path} may export only constants`);
    if (modules.has(path)) return withoutBuiltinImports(code);
    // Node.js pays for each file, and esbuild makes a chunk for each set of entry points that share modules. If whoever
    // imports one of these modules imports them all, they have the same entry points, and so stay in one chunk.
    const names = [...code.matchAll(/^(?:import|export) [^;]*? from ['"](.+)['"]/gm)].map(([, name = '']) => name);
    return names.some((name) => isAmong(name, path)) ? `${code}\nimport ${JSON.stringify(MAIN)};` : code;
  };
}

/**
 * An `import` of a module of Node.js reads all its exports, and so loads what Node.js itself would load on first use.
 * commander imports `node:child_process` for a feature that Runnel does not use, so that module waits as a whole.
 */
function withoutBuiltinImports(code: string): string {
  return code.replaceAll(/^import (\w+|\{[^}]*\}) from (['"]node:[\w/]+['"]);$/gm, (_, names: string, name: string) => {
    const builtin = `globalThis.process.getBuiltinModule(${name})`;
    return names.startsWith('{')
      ? `const ${names.replaceAll(' as ', ': ')} = ${builtin};`
      : `const ${names} = ${name.includes('child_process') ? `new Proxy({}, { get: (_, key) => ${builtin}[key] })` : builtin};`;
  });
}
