import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runInThisContext } from 'node:vm';
import { build } from 'esbuild';
import { expect, it } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { noble } from '../../protocols/crypto/noble.ts';
import { fewPackages } from '../../scripts/bundling/few-packages.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

type Curve = typeof import('../../protocols/crypto/secp256k1.ts');

it("both builds of libsecp256k1 in the signer's bundle can derive a revocation key", async () => {
  compilePrograms();
  const entry = join(repo, 'dist/protocols/crypto/secp256k1.js');
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    write: false,
    platform: 'node',
    format: 'iife',
    globalName: 'curve',
    define: { 'import.meta.url': JSON.stringify(pathToFileURL(entry).href) },
    plugins: [fewPackages],
  });
  const load = runInThisContext(`(require) => { ${outputFiles[0]!.text}; return curve; }`) as (from: unknown) => Curve;
  const { libsecp256k1, loadWasm } = load(createRequire(entry));
  for (let seed = 0; seed < 64; seed++) {
    const [a, b] = [sha256(Uint8Array.of(seed, 0)), sha256(Uint8Array.of(seed, 1))];
    const products = [libsecp256k1, loadWasm()].map((library) => library?.multiplyScalars(a, b));
    expect(products).toEqual([noble.multiplyScalars(a, b), noble.multiplyScalars(a, b)]);
  }
});
