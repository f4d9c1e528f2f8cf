import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { userPath } from '../../../../src/adapters/files/paths.ts';
import { shellWord } from '../../../../src/adapters/process/shell.ts';

describe('a path from a person', () => {
  let one: string;
  let other: string;
  beforeEach(() => {
    one = mkdtempSync(join(tmpdir(), 'runnel-path-'));
    other = mkdtempSync(join(tmpdir(), 'runnel-path-'));
  });
  afterEach(() => [one, other].forEach((folder) => rmSync(folder, { recursive: true })));

  it('counts from the first folder that has it, or else from the last', () => {
    expect(userPath('secret', [one, other])).toBe(join(other, 'secret'));
    writeFileSync(join(one, 'secret'), '');
    expect(userPath('secret', [one, other])).toBe(join(one, 'secret'));
    expect(userPath('/etc/secret', [one])).toBe(resolve('/etc/secret'));
  });

  it('may begin with ~, unless there is a folder of that name', () => {
    expect(userPath('~/runnel-none', [one])).toBe(join(homedir(), 'runnel-none'));
    expect(userPath('~', [one])).toBe(homedir());
    expect(userPath('~runnel', [one])).toBe(join(one, '~runnel'));
    mkdirSync(join(one, '~', 'data'), { recursive: true });
    expect(userPath('~/data', [one])).toBe(join(one, '~', 'data'));
  });
});

describe('a word of a printed command', () => {
  it.each([
    ['/home/zoë/.runnel', '/home/zoë/.runnel'],
    ['/home/my node', "'/home/my node'"],
    ["it's $5", "'it'\\''s $5'"],
    ['~/x', "'~/x'"],
    ['', "''"],
  ])('%s is written as %s', (word, text) => expect(shellWord(word, 'linux')).toBe(text));

  it('has double quotes on Windows', () => {
    expect(shellWord('C:\\Users\\Zoë', 'win32')).toBe('C:\\Users\\Zoë');
    expect(shellWord('C:\\My node', 'win32')).toBe('"C:\\My node"');
  });
});
