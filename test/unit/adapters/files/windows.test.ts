/** Imitates what Windows does with files that are synced and replaced. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { writeFileDurably } from '../../../../src/adapters/files/files.ts';
import { ChainFolder } from '../../../../src/devnet/regtest/chain-folder.ts';

function refuse(): never {
  throw Object.assign(new Error('EPERM: operation not permitted'), { code: 'EPERM' });
}

it('writes a file although its folder cannot be synced, and another program has it open for a moment', () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'runnel-windows-'));
  const { fsyncSync } = fs;
  vi.spyOn(fs, 'fsyncSync').mockImplementation((file) =>
    fs.fstatSync(file).isDirectory() ? refuse() : fsyncSync(file),
  );
  vi.spyOn(fs, 'renameSync').mockImplementationOnce(refuse);
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });
  writeFileDurably(join(folder, 'file'), 'text');
  expect(fs.readFileSync(join(folder, 'file'), 'utf8')).toBe('text');
  expect(fs.renameSync).toHaveBeenCalledTimes(2);
  expect(() => new ChainFolder(join(folder, 'chain')).close()).not.toThrow();
});
