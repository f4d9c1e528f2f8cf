import { join } from 'node:path';
import { build, type Rollup } from 'vite';
import { expect } from 'vitest';

const ENTRY = join(import.meta.dirname, '../../../src/sdk/pay/payer.ts');

/** Bundles `runnel/pay` for browsers, and returns its only file. */
export async function bundlePayer(): Promise<string> {
  const [built] = (await build({
    configFile: false,
    logLevel: 'silent',
    build: { write: false, target: 'es2022', lib: { entry: ENTRY, formats: ['es'] } },
  })) as Rollup.RollupOutput[];
  const [chunk, ...others] = built?.output ?? [];
  if (chunk?.type !== 'chunk' || others.length > 0) throw new Error('expected a single file');
  expect(chunk.imports).toEqual([]);
  return chunk.code;
}
