/** Made by a model. A code cache never keeps a command from running, or the owner from building again. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

/** Installs the loader beside a small script. `run` executes `before`, and then does what `runnel.ts` does. */
function install() {
  const dist = mkdtempSync(join(tmpdir(), 'runnel-cache-'));
  onTestFinished(() => rmSync(dist, { recursive: true }));
  const programs = join(dist, 'programs');
  mkdirSync(programs);
  copyFileSync('src/cli/cached-script.ts', join(programs, 'cached-script.mts'));
  const script = "(function (_, __, load) { return { runInProcess: () => load('node:os'), modules: () => ({}) }; })";
  writeFileSync(join(programs, 'command-line.cjs'), `// 0123\n${script}`);
  function run(before = ''): number | string | null {
    const code = `${before}
      const { runInProcess, saveCache } = (await import('./cached-script.mts')).loadCommandLine('pay');
      await runInProcess([]);
      saveCache();`;
    const { status, signal } = spawnSync(process.execPath, ['--input-type=module', '-e', code], { cwd: programs });
    return signal ?? status;
  }
  return { caches: join(dist, '.compile-cache'), run };
}

it('replaces a damaged cache, on which V8 would crash', () => {
  const { caches, run } = install();
  const cache = join(caches, '0123-pay');
  expect(run()).toBe(0);
  const damaged = readFileSync(cache).fill(0, 64, 256);
  writeFileSync(cache, damaged);
  expect(run()).toBe(0);
  expect(readFileSync(cache).equals(damaged)).toBe(false);
});

it('writes no cache under sudo, since the owner of a checkout could not delete it for the next build', () => {
  const { caches, run } = install();
  expect(run('const other = process.geteuid() + 1; process.geteuid = () => other;')).toBe(0);
  expect(existsSync(caches)).toBe(false);
});
