/** Node.js calls this hook for each module. It strips the types, and keeps the result for other workers and later runs. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transform, version } from 'esbuild';

const cache = join(import.meta.dirname, '../../../node_modules/.cache/typescript');
mkdirSync(cache, { recursive: true });

/** libp2p gets the key checks that it has in the bundled programs. */
async function withKeyChecks(loading) {
  const checks = JSON.stringify(new URL('../../../src/adapters/libp2p/patches/key-checks.ts', import.meta.url));
  const loaded = await loading;
  return { ...loaded, source: String(loaded.source).replace('"./utils.js"', checks) };
}

export async function load(url, context, nextLoad) {
  if (url.endsWith('/@libp2p/crypto/dist/src/keys/secp256k1/secp256k1.js'))
    return withKeyChecks(nextLoad(url, context));
  if (!/^file:[^?]*\.ts(\?|$)/.test(url)) return nextLoad(url, context);
  const path = fileURLToPath(url);
  const text = readFileSync(path, 'utf8');
  const options = {
    loader: 'ts',
    target: 'node26',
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
