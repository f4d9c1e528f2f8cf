/** Node.js calls this hook for each module. It strips the types, and keeps the result for other workers and later runs. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transform, version } from 'esbuild';

const cache = join(import.meta.dirname, '../../../node_modules/.cache/typescript');
mkdirSync(cache, { recursive: true });

export async function load(url, context, nextLoad) {
  if (!/^file:[^?]*\.ts(\?|$)/.test(url)) return nextLoad(url, context);
  const path = fileURLToPath(url);
  const text = readFileSync(path, 'utf8');
  const options = {
    loader: 'ts',
    target: 'node20.19',
    sourcefile: path,
    sourcemap: 'inline',
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  };
  const key = JSON.stringify([version, options, text]);
  const cached = join(cache, createHash('sha256').update(key).digest('hex'));
  if (!existsSync(cached)) {
    // Another worker must not read half a file.
    const partial = join(cache, randomUUID());
    writeFileSync(partial, (await transform(text, options)).code);
    renameSync(partial, cached);
  }
  return { format: 'module', source: readFileSync(cached, 'utf8'), shortCircuit: true };
}
