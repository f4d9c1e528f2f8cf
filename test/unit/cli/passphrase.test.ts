// @module-tag long
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { readSeedFile, seedFileState, writeSeedFile } from '../../../src/adapters/files/seed-file.ts';
import { askSecret } from '../../../src/cli/ask-secret.ts';
import { dataDir, makeFolder, run, stop, type Result } from '../../harness/cli/in-process.ts';
import misreadSeeds from '../bitcoin/keys/misread-seeds.json' with { type: 'json' };

const WORDS = `${'abandon '.repeat(23)}art`;

function seed(passphrase?: string): void {
  const random = (size: number): Uint8Array => Uint8Array.from(randomBytes(size));
  rmSync(join(dataDir, 'seed'), { force: true });
  writeSeedFile(dataDir, WORDS, { passphrase, randomBytes: random });
}

function file(name: string, content: string): string {
  writeFileSync(join(dataDir, name), content);
  return join(dataDir, name);
}

const passphrase = (args: readonly string[], environment: Record<string, string> = {}): Promise<Result> =>
  run(['passphrase', ...args], { environment: { RUNNEL_DIR: dataDir, ...environment } });

/** Runs the verb for a person who types these lines, and returns the questions too. */
async function typing(...lines: string[]): Promise<Result & { readonly questions: readonly string[] }> {
  const questions: string[] = [];
  const askSecret = async (question: string): Promise<string> => {
    questions.push(question);
    return lines.shift() ?? '';
  };
  return { ...(await run(['passphrase'], { askSecret })), questions };
}

describe('runnel passphrase', () => {
  beforeEach(makeFolder);
  afterEach(stop);

  it('encrypts the seed, changes its passphrase and removes it, from files and variables', async () => {
    seed();
    expect(await passphrase(['--new-passphrase-file', file('first', 'one\n')])).toMatchObject({
      status: 0,
      stderr: '',
    });
    expect(readSeedFile(dataDir, 'one')).toBe(WORDS);
    expect(statSync(join(dataDir, 'seed')).mode & 0o777).toBe(0o600);
    const change = { RUNNEL_PASSPHRASE: 'one', RUNNEL_NEW_PASSPHRASE: 'two' };
    expect(await passphrase(['--json'], change)).toEqual({
      status: 0,
      stdout: '{\n  "encrypted": true\n}\n',
      stderr: '',
    });
    expect(readSeedFile(dataDir, 'two')).toBe(WORDS);
    expect(await passphrase(['--remove', '--passphrase-file', file('second', 'two')])).toMatchObject({ status: 0 });
    expect(readSeedFile(dataDir)).toBe(WORDS);
    expect(readdirSync(dataDir)).not.toContain('seed.new');
  });

  it('encrypts with the passphrase that the daemon already has', async () => {
    seed();
    file('runneld.toml', `passphrase_file = ${JSON.stringify(file('daemons', 'forgotten at the first start\n'))}\n`);
    expect(await passphrase([])).toMatchObject({ status: 0 });
    expect(readSeedFile(dataDir, 'forgotten at the first start')).toBe(WORDS);
  });

  it('replaces a passphrase that an earlier version misread', async () => {
    file('seed', JSON.stringify(misreadSeeds.notepad));
    const args = ['--passphrase-file', file('old', '\ufeffsecret\r\n'), '--new-passphrase-file', file('new', 'new\n')];
    expect(await passphrase(args)).toMatchObject({ status: 0, stderr: '' });
    expect(readSeedFile(dataDir, 'new')).toMatch(/^area pilot/);
  });

  it('asks a person, for the new passphrase twice', async () => {
    seed('old');
    const { status, questions } = await typing('old', 'new', 'new');
    expect([status, questions]).toEqual([0, ['Present passphrase: ', 'New passphrase: ', 'The same again: ']]);
    expect(readSeedFile(dataDir, 'new')).toBe(WORDS);
  });

  it('changes nothing without the right passphrase, or if the new one is mistyped or empty', async () => {
    seed('old');
    const before = readFileSync(join(dataDir, 'seed'), 'utf8');
    expect(await typing('wrong', 'new', 'new')).toMatchObject({ status: 1, questions: ['Present passphrase: '] });
    expect((await typing('old', 'new', 'mew')).stderr).toMatch(/the two passphrases differ/);
    expect((await typing('old', '')).stderr).toMatch(/an empty passphrase encrypts nothing/);
    expect((await passphrase([])).stderr).toMatch(/RUNNEL_PASSPHRASE or --passphrase-file.*no terminal/);
    expect((await passphrase([], { RUNNEL_PASSPHRASE: 'old' })).stderr).toMatch(/RUNNEL_NEW_PASSPHRASE/);
    expect(readFileSync(join(dataDir, 'seed'), 'utf8')).toBe(before);
  });

  it('leaves the seed of a running node alone, and makes no folder where there is none', async () => {
    seed();
    const lock = lockDataFolder(dataDir);
    const { status, stderr } = await typing('new', 'new');
    lock.release();
    expect([status, stderr]).toEqual([1, expect.stringMatching(/uses the data folder.*stop that process first/)]);
    expect(seedFileState(dataDir)).toBe('plain');
    const nowhere = await run(['--datadir', join(dataDir, 'none'), 'passphrase']);
    expect([nowhere.status, nowhere.stderr]).toEqual([1, expect.stringMatching(/there is no seed.*first start/s)]);
    expect(readdirSync(dataDir)).not.toContain('none');
  });
});

describe('a secret question', () => {
  async function ask(typed: string): Promise<{ readonly answer: string | Error; readonly shown: string }> {
    const [input, output] = [new PassThrough(), new PassThrough()];
    const answer = askSecret('Passphrase: ', { input, output }).catch((error: Error) => error);
    input.end(typed);
    const result = await answer;
    output.end();
    return { answer: result, shown: await text(output) };
  }

  it('does not show the answer, and takes corrections', async () => {
    expect(await ask('horze\u007f\u007fse staple\r')).toEqual({ answer: 'horse staple', shown: 'Passphrase: \n' });
  });

  it.each([
    ['Ctrl+C', 'hor\u0003'],
    ['Ctrl+D', '\u0004'],
  ])('ends without an answer on %s', async (_name, typed) => {
    expect(await ask(typed)).toMatchObject({ answer: { message: 'nothing was changed' }, shown: 'Passphrase: \n' });
  });
});
