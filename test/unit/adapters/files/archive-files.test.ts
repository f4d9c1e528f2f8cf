import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { archiveFilesIn } from '../../../../src/adapters/files/archive-files.ts';

function folder() {
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-archive-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const path = join(dataDir, 'archive', '2026-03.jsonl.gz');
  return { dataDir, path, files: archiveFilesIn(dataDir), text: () => gunzipSync(readFileSync(path)).toString() };
}

it('an addition that was torn anywhere leaves nothing, and takes nothing of the earlier ones', () => {
  const { path, files, text } = folder();
  files.append('2026-03', 'first\n');
  const { length } = readFileSync(path);
  files.append('2026-03', 'second\n');
  const whole = readFileSync(path);
  for (let end = 0; end < whole.length; end += 3) {
    writeFileSync(path, whole.subarray(0, end));
    files.append('2026-03', 'again\n');
    expect(text(), `torn after ${end} bytes`).toBe(end < length ? 'again\n' : 'first\nagain\n');
  }
});

it('a file that another program has packed stays whole', () => {
  const { path, files, text } = folder();
  files.append('2026-03', 'first\n');
  writeFileSync(path, gzipSync(text()));
  files.append('2026-03', 'second\n');
  expect(text()).toBe('first\nsecond\n');
});

it('a folder that cannot be made is an error that names it', () => {
  const { dataDir, files } = folder();
  writeFileSync(join(dataDir, 'archive'), '');
  expect(() => files.append('2026-03', 'first\n')).toThrow(join(dataDir, 'archive'));
});
