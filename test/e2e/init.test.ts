import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { shellWord } from '../../src/adapters/process/shell.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { CTRL_C, CTRL_D, Terminal } from '../harness/cli/terminal.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const folder = mkdtempSync(join(tmpdir(), 'runnel-init-'));
beforeAll(compilePrograms, 300_000);
afterAll(() => rmSync(folder, { recursive: true }));

const PROMPTS = [/Network \[signet\]: /, /Chain backend \[p2p\]: /, /Name: /, /Passphrase: /, /written them down\. /];

it.each([
  ['Ctrl+D at the first question', CTRL_D, 0],
  ['Ctrl+C at the passphrase', CTRL_C, 3],
  ['Ctrl+C while the words are shown', CTRL_C, 4],
])('`runnel init` in a terminal leaves nothing behind after %s', async (_name, key, answered) => {
  const command = `exec ${shellWord(process.execPath)} ${shellWord(programPath('runnel'))} init`;
  const terminal = new Terminal(command, { cwd: folder, env: { PATH: process.env.PATH, HOME: folder } });
  for (const prompt of PROMPTS.slice(0, answered)) await terminal.answer(prompt, '');
  await terminal.shows(PROMPTS[answered]!);
  terminal.press(key);
  expect(await terminal.ended).toBe(1);
  expect(terminal.text).toMatch(/^runnel: nothing was changed$/m);
  expect(existsSync(join(folder, '.runnel'))).toBe(false);
  // The terminal is back from its alternate screen.
  expect(terminal.raw.split('?1049l')).toHaveLength(terminal.raw.split('?1049h').length);
});
