import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Metafile } from 'esbuild';
import { expect, it } from 'vitest';
import { INPUTS_FOLDER } from '../../scripts/bundling/bundled-packages.ts';
import { programSources } from '../../src/devnet/cluster/programs.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

const PROGRAM = 'dist/programs/signer.js';

/** Lists each bundled file with the size of its code in the program, so that a rewritten module shows too. */
const contentsOf = ({ outputs }: Metafile): unknown => outputs[PROGRAM]!.inputs;

it("the signer's bundle has the modules that its source imports, and none is replaced", async () => {
  compilePrograms();
  const shipped = JSON.parse(readFileSync(join(repo, INPUTS_FOLDER, 'programs.json'), 'utf8')) as Metafile;
  const { metafile } = await build({
    absWorkingDir: repo,
    entryPoints: { signer: join(repo, 'dist', programSources.signer) },
    outdir: 'dist/programs',
    external: ['@photostructure/sqlite', 'secp256k1', 'tiny-secp256k1', 'socks'],
    bundle: true,
    splitting: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    minifyWhitespace: true,
    lineLimit: 120,
    legalComments: 'none',
    metafile: true,
    write: false,
  });
  expect(contentsOf(shipped)).toEqual(contentsOf(metafile));
  expect(Object.keys(metafile.inputs).filter((file) => /libp2p|fastify|\/ws\/|http.*server/i.test(file))).toEqual([]);
});
