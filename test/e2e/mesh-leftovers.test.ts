/** A mesh on processes must leave neither a process nor a file, however its test ends. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import { isAlive } from '../../src/adapters/files/is-alive.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const program = `
  const { startMesh } = await import('${pathToFileURL(resolve('dist/programs/testing.js')).href}');
  const mesh = await startMesh({ nodes: ['alice'], processes: true });
  process.once('SIGUSR2', () => mesh.stop());
  console.log('ready');`;

it.for(['SIGKILL', 'SIGUSR2'] as const)('a mesh on processes leaves nothing after its test got %s', async (signal) => {
  compilePrograms();
  const folder = mkdtempSync(join(tmpdir(), 'leftovers-'));
  const test = spawn(process.execPath, ['--input-type=module', '--eval', program], {
    env: { ...process.env, TMPDIR: folder },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => {
    test.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });
  const ended = once(test, 'exit');
  await Promise.race([once(test.stdout, 'data'), ended]);
  const [state = ''] = readdirSync(folder);
  const pids = ['alice', 'chain'].map((name) => Number(readFileSync(join(folder, state, name, 'runnel.pid'), 'utf8')));
  expect(pids.map(isAlive)).toEqual([true, true]);
  test.kill(signal);
  // After `stop`, nothing keeps the test's process alive.
  expect(await ended).toEqual(signal === 'SIGKILL' ? [null, 'SIGKILL'] : [0, null]);
  await vi.waitFor(() => expect([...readdirSync(folder), ...pids.filter(isAlive)]).toEqual([]), { timeout: 60_000 });
});
