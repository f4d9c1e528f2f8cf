import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Metafile } from 'esbuild';
import { staticOnly } from './command-line.ts';
import { inAscii } from './one-byte.ts';

/**
 * Writes the script that `src/cli/cached-script.ts` runs: the chunk that every command needs, with the `shared` modules
 * that it imports from outside the bundle. Returns the script's entry for the list of outputs.
 */
export async function writeCommandScript(
  out: string,
  outputs: Metafile['outputs'],
  shared: readonly string[],
): Promise<Metafile['outputs']> {
  const [file, chunk] = Object.entries(outputs).find(([, { inputs }]) => 'dist/src/cli/run.js' in inputs) ?? [];
  if (file === undefined || chunk === undefined) throw new Error('no chunk has the command line');
  const exportsOf = async (path: string): Promise<string[]> =>
    Object.keys(await import(pathToFileURL(join(out, path)).href));
  const modules = [
    { path: `./${basename(file)}`, names: chunk.exports },
    ...(await Promise.all(shared.map(async (path) => ({ path, names: await exportsOf(path) })))),
  ];
  // A whole namespace as a value would make esbuild define hundreds of getters at each start.
  const objects = modules.map(
    ({ path, names }, index) => `'${path}': { ${names.map((name) => `${name}: m${index}.${name}`).join()} }`,
  );
  const contents = `
    ${modules.map(({ path }, index) => `import * as m${index} from '${path}';`).join('')}
    export const runInProcess = m0.runInProcess, modules = () => ({ ${objects.join()} });`;
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: out },
    bundle: true,
    platform: 'node',
    format: 'iife',
    globalName: 'exports',
    define: { 'import.meta.url': 'importMeta.url', 'import.meta.dirname': 'importMeta.dirname' },
    minifyWhitespace: true,
    lineLimit: 120,
    plugins: [staticOnly],
    write: false,
    metafile: true,
  });
  // A second copy of a chunk would have its own classes. The chunk with esbuild's helpers has no sources, and no state.
  const copied = Object.keys(metafile.inputs).filter(
    (path) => path !== file && Object.keys(outputs[path]?.inputs ?? {}).length > 0,
  );
  if (copied.length > 0) {
    const split = copied.flatMap((path) => Object.keys(outputs[path]?.inputs ?? {}));
    throw new Error(
      `Every command loads these modules, so import them statically, and never with import(): ${split.join(', ')}`,
    );
  }
  const body = inAscii(outputFiles[0]?.text ?? '').replaceAll(/\bimport\(\s*"/g, 'importOnDemand("');
  const script = `(function (require, importMeta, importOnDemand) {'use strict';\n${body}\nreturn exports;})\n`;
  writeFileSync(join(out, 'command-line.cjs'), `// ${hash('sha256', script).slice(0, 16)}\n${script}`);
  return { 'dist/programs/command-line.cjs': chunk };
}
