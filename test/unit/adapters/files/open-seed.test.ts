/** Passphrases as people save them, and seeds that an earlier version encrypted with a misread one. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openSeed } from '../../../../src/adapters/files/open-seed.ts';
import { writeSeedFile } from '../../../../src/adapters/files/seed-file.ts';
import { createLogger } from '../../../../src/adapters/process/pino-logger.ts';
import { loadConfig } from '../../../../src/daemon/config/config.ts';
import { saved } from '../../../harness/input/saved.ts';
import misreadSeeds from '../../bitcoin/keys/misread-seeds.json' with { type: 'json' };

/** `пароль` and `секрет` in the code page of Russian Windows. */
const [PAROL, SEKRET] = [Buffer.from('efe0f0eeebfc0d0a', 'hex'), Buffer.from('f1e5eaf0e5f20d0a', 'hex')];

const WORDS = `${'abandon '.repeat(23)}art`;

let folder: string;
let log: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-open-'));
  log = '';
});
afterEach(() => rmSync(folder, { recursive: true }));

function configWith(passphrase: Uint8Array): ReturnType<typeof loadConfig> {
  writeFileSync(join(folder, 'pass.txt'), passphrase);
  return loadConfig({ dataDir: folder, flags: { passphrase_file: join(folder, 'pass.txt') } });
}

function open(passphrase: Uint8Array, seed: object): string {
  writeFileSync(join(folder, 'seed'), JSON.stringify(seed));
  const logger = createLogger({ level: 'warn', format: 'json' }, { write: (line) => void (log += line) });
  return openSeed(configWith(passphrase).config, logger);
}

describe('a passphrase', () => {
  it('is the same however its file was saved', () => {
    for (const bytes of Object.values(saved('Füße\r\n'))) {
      const { config, warnings } = configWith(bytes);
      expect([config.passphrase, warnings]).toEqual(['Füße', []]);
    }
  });

  it.each([
    ['a file that is not UTF-8', () => configWith(PAROL).config.passphrase],
    ['a file in UTF-16 without a mark', () => configWith(Buffer.from('secret', 'utf16le')).config.passphrase],
    ['a terminal that is not UTF-8', () => Buffer.from('Füße', 'latin1').toString()],
  ])('from %s encrypts no seed', (_, read) => {
    const write = () => writeSeedFile(folder, WORDS, { passphrase: read(), randomBytes: () => new Uint8Array() });
    expect(write).toThrow(expect.objectContaining({ code: 'misread_passphrase' }));
  });

  it('with a space at its end gives a warning, since nobody sees it', () => {
    const { config, warnings } = configWith(Buffer.from('secret \n'));
    expect(config.passphrase).toBe('secret ');
    expect(warnings.join()).toMatch(/pass\.txt begins or ends with a space or an invisible character/);
  });
});

describe('a seed that was encrypted with a misread passphrase', () => {
  it.each([
    ['not UTF-8', PAROL, misreadSeeds.cp1251],
    ['not UTF-8, with other letters', SEKRET, misreadSeeds.cp1251],
    ['saved by Notepad', saved('secret\r\n').notepad, misreadSeeds.notepad],
    ['saved by PowerShell', saved('secret\r\n').powershell, misreadSeeds.powershell],
  ])('opens with the same file (%s), with advice to choose another', (_, passphrase, seed) => {
    expect(open(passphrase, seed)).toMatch(/^area pilot .* extend$/);
    expect(log).toContain('choose a new passphrase with `runnel passphrase`');
  });

  it('does not open with another passphrase', () => {
    expect(() => open(Buffer.from('\ufeffother'), misreadSeeds.notepad)).toThrow(/does not decrypt/);
    expect(() => open(Buffer.from('Käse', 'latin1'), misreadSeeds.notepad)).toThrow(/the passphrase is not UTF-8/);
  });
});
