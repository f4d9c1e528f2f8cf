/** The scripts as a user meets them in a checkout that has its packages, but no build. The tests build on each other. */
import { execFile, execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Program } from '../harness/cli/program.ts';
import { repo } from '../harness/cluster/programs.ts';

const env = { PATH: process.env.PATH, NO_COLOR: '1' };
let checkout: string;
const has = (path: string): boolean => existsSync(join(checkout, path));

function run(program: string, ...args: string[]): Promise<{ status: unknown; said: string }> {
  return new Promise((resolve) => {
    execFile(program, args, { cwd: checkout, env }, (error, stdout, stderr) =>
      resolve({ status: error?.code ?? 0, said: stderr + stdout }),
    );
  });
}

beforeAll(() => {
  checkout = mkdtempSync(join(tmpdir(), 'runnel checkout '));
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  for (const path of execFileSync('git', listing, { cwd: repo, encoding: 'utf8' }).split('\0').slice(0, -1))
    if (existsSync(join(repo, path)))
      cpSync(join(repo, path), join(checkout, path), { verbatimSymlinks: true, recursive: true });
  symlinkSync(join(repo, 'node_modules'), join(checkout, 'node_modules'));
});
afterAll(() => rmSync(checkout, { recursive: true, force: true }));

it('runs each test of a named file once, counts them, and builds nothing', async () => {
  const tests = `import { expect, it } from 'vitest';
    it('passes', () => {});
    it('takes long', { tags: 'long' }, () => {});
    it('needs more', { tags: 'extra' }, () => {});
    it.skipIf(true)('lacks a program', () => {});
    it('is wrong', () => expect(1).toBe(2));`;
  writeFileSync(join(checkout, 'test/unit/sample.test.ts'), tests);
  const { status, said } = await run('./scripts/test', 'test/unit/sample.test.ts');
  expect(said).toContain('expected 1 to be 2');
  expect(said).toMatch(/\nFAILED test\/unit\/sample.test.ts > is wrong\n.*\n3 passed, 1 failed, 1 skipped\n$/);
  expect(said).not.toContain('takes long');
  expect({ status, isBuilt: has('dist') }).toEqual({ status: 1, isBuilt: false });
});

it("fails CI's tier if a test skips itself", async () => {
  const tests = "import { it } from 'vitest'; it('passes', () => {}); it.skipIf(true)('lacks a program', () => {});";
  writeFileSync(join(checkout, 'test/unit/sample.test.ts'), tests);
  expect(await run('./scripts/test', 'test/unit/sample.test.ts')).toMatchObject({ status: 0 });
  expect(await run('./scripts/test', '--ci', 'test/unit/sample.test.ts')).toEqual({
    status: 1,
    said: expect.stringContaining('FAILED because it was skipped: test/unit/sample.test.ts > lacks a program'),
  });
});

it('fails a run that finds no test, or a file that cannot be loaded', async () => {
  expect(await run('./scripts/test', 'test/unit/nothing')).toEqual({
    status: 1,
    said: expect.stringContaining('0 passed, 1 failed'),
  });
  writeFileSync(join(checkout, 'test/unit/sample.test.ts'), "import './missing.ts';");
  expect(await run('./scripts/test', 'test/unit/sample.test.ts')).toEqual({
    status: 1,
    said: expect.stringContaining('missing.ts'),
  });
});

it('builds nothing when npm 10 runs `prepare` during the installation', async () => {
  expect(await run('env', 'RUNNEL_INSTALLING=1', process.execPath, 'scripts/setup/main.mjs', 'package')).toEqual({
    status: 0,
    said: '',
  });
});

it('builds once for two commands at the same time, and only what a cluster needs', async () => {
  const both = await Promise.all([1, 2].map(() => run('./scripts/cluster', '--nodes', '2', '--check')));
  for (const each of both) expect(each).toEqual({ status: 0, said: expect.stringContaining('payments arrived') });
  expect(both.filter(({ said }) => said.includes('Compiling'))).toHaveLength(1);
  expect(['dashboard', 'playground', 'viewer', 'demo'].filter((page) => has(`dist/${page}`))).toEqual(['dashboard']);
});

it('lays out the statecharts when a dashboard first asks for one, and keeps them through the next build', async () => {
  expect(has('dist/dashboard/charts/htlc.json')).toBe(false);
  const cluster = new Program(join(checkout, 'scripts/cluster'), ['--nodes', '2'], { cwd: checkout, env });
  onTestFinished(async () => void (await cluster.stop()));
  const link = await cluster.says(/watch it at (http:\S+)/);
  const chart = async () => (await fetch(new URL('/charts/htlc.json', link))).json();
  const saidBefore = cluster.stderr.length;
  appendFileSync(join(checkout, 'examples/shop/README.md'), 'An edit causes no build under a running cluster.');
  expect(await chart()).toMatchObject({ name: 'htlc' });
  expect(cluster.stderr.slice(saidBefore)).not.toMatch(/Compiling|Building the dashboard/);

  expect(await run(process.execPath, 'scripts/setup/main.mjs', 'dashboard')).toMatchObject({ status: 0 });
  expect(await chart()).toMatchObject({ name: 'htlc' });
});

it('builds the audit viewer on its first use', async () => {
  const written = await run(process.execPath, 'dist/programs/runnel.js', 'audit', 'view', '--out', 'viewer.html');
  expect(written).toEqual({ status: 0, said: expect.stringContaining('Building the audit viewer') });
  expect(readFileSync(join(checkout, 'viewer.html'), 'utf8')).toContain('<title>Runnel audit</title>');
});

it('builds the playground on its first use, and again after a source has changed', async () => {
  const write = () => run(process.execPath, 'dist/programs/runnel.js', 'playground');
  expect(await write()).toEqual({ status: 0, said: expect.stringContaining('Building the playground') });
  expect(await write()).toEqual({ status: 0, said: expect.not.stringContaining('Building') });

  const source = join(checkout, 'scripts/bundle-playground.ts');
  writeFileSync(source, readFileSync(source, 'utf8').replace('<title>Runnel playground', '<title>Edited'));
  expect(await run(process.execPath, 'scripts/setup/main.mjs', 'modules')).toMatchObject({ status: 0 });
  expect(await write()).toMatchObject({ status: 0 });
  expect(readFileSync(join(checkout, 'runnel.html'), 'utf8')).toContain('<title>Edited');
});
