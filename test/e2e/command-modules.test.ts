/** Lists what everyday commands load, since that decides their time. `scripts/benchmark commands` measures it. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { contract } from '../../src/features/all/contract.ts';
import { dataDir, makeFolder, start, stop } from '../harness/cli/in-process.ts';
import { loadedIn, scriptsIn } from '../harness/cluster/footprint.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

beforeAll(async () => {
  compilePrograms();
  makeFolder();
  await start();
});
afterAll(stop);

async function loadedBy(...args: string[]) {
  const [coverage, probe, list] = [
    mkdtempSync(join(dataDir, 'loaded-')),
    join(dataDir, 'probe.cjs'),
    join(dataDir, 'list'),
  ];
  writeFileSync(
    probe,
    `process.on('exit', () => require('node:fs').writeFileSync(${JSON.stringify(list)}, process.moduleLoadList.join('\\n')));`,
  );
  const env = { RUNNEL_DIR: dataDir, NODE_V8_COVERAGE: coverage };
  await promisify(execFile)(process.execPath, ['--require', probe, programPath('runnel'), ...args], { env });
  const scripts = scriptsIn(coverage).filter((file) => file.startsWith('dist/'));
  return { ...loadedIn(coverage), scripts, builtins: readFileSync(list, 'utf8').match(/(?<=^NativeModule )\w+$/gm) };
}

it('`runnel getinfo` loads only these modules', async () => {
  const { files, packages, builtins } = await loadedBy('getinfo');
  expect(packages.map((each) => each.replace(/@[^@]+$/, ''))).toEqual(['@noble/hashes', '@scure/base', 'commander']);
  expect(builtins).toContain('net');
  expect(builtins?.filter((name) => /^(https?|tls|crypto|zlib|child_process|readline)$/.test(name))).toEqual([]);
  // Each module adds to the time of every command. Before you update this list, try to load the new one with `import()`.
  const own = files.filter((file) => file.startsWith('dist/')).map((file) => file.slice('dist/'.length));
  await expect(`${own.toSorted().join('\n')}\n`).toMatchFileSnapshot('command-modules.txt');
});

it.each([
  ['getinfo', '--json'],
  ['help', 'channels'],
  ['channels'],
  ['balance'],
  ['invoice', '1000', '--description', 'coffee'],
  ['pay', contract.pay.example.input.invoice],
  ['payments'],
  ['__complete', 'close', ''],
])('`runnel %s` loads no further script', async (...args) => {
  expect((await loadedBy(...args)).scripts.toSorted()).toEqual([
    'dist/programs/command-line.cjs',
    'dist/programs/runnel.js',
  ]);
});

it('an error of a module that loads on demand is reported as any other', async () => {
  const failure = { code: 2, stderr: expect.stringContaining('"code": "usage"') };
  await expect(loadedBy('signer', 'run', '--json')).rejects.toMatchObject(failure);
});
