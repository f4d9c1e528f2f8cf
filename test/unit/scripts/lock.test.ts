// @module-tag long
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { withLock } from '../../../scripts/setup/lock.mjs';

let [folder, lock] = ['', ''];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-lock-'));
  lock = join(folder, 'lock');
});
afterEach(() => rmSync(folder, { recursive: true }));

function holder(work: string) {
  const script = `import { appendFileSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { withLock } from '${new URL('../../../scripts/setup/lock.mjs', import.meta.url).href}';
    await withLock('lock', async () => { ${work} });`;
  return spawn(process.execPath, ['--input-type=module', '--eval', script], { cwd: folder });
}

it('lets processes that start together work one after another', async () => {
  const work = "appendFileSync('log', '('); await sleep(300); appendFileSync('log', ')');";
  const ends = await Promise.all(Array.from({ length: 5 }, () => once(holder(work), 'close')));
  expect(ends.map(([status]) => status)).toEqual([0, 0, 0, 0, 0]);
  expect(readFileSync(join(folder, 'log'), 'utf8')).toBe('()'.repeat(5));
  expect(readdirSync(lock)).toEqual([]);
});

it('says what it waits for, and goes on when that process is killed', async () => {
  const first = holder("console.log('held'); await sleep(600_000);");
  await once(first.stdout, 'data');
  const second = holder('');
  const [said] = await once(second.stderr, 'data');
  first.kill('SIGKILL');
  expect(String(said)).toContain(`Waiting for another build (${join('lock', String(first.pid))}`);
  expect(await once(second, 'close')).toEqual([0, null]);
});

it('deletes a ticket that nobody renews, although a process has its id', async () => {
  const ticket = join(lock, String(process.ppid));
  mkdirSync(lock);
  writeFileSync(ticket, '');
  utimesSync(ticket, 0, 0);
  expect(await withLock(lock, async () => readdirSync(lock))).toEqual([String(process.pid)]);
});

it('renews the ticket of a long build', async () => {
  const ticket = join(lock, String(process.pid));
  await withLock(lock, async () => {
    utimesSync(ticket, 0, 0);
    await expect.poll(() => statSync(ticket).mtimeMs).toBeGreaterThan(0);
  });
});

it('is released when the work fails', async () => {
  await expect(withLock(lock, () => Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(readdirSync(lock)).toEqual([]);
});
