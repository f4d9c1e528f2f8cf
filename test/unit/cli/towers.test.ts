import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { dataDir, fake, makeFolder, run, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

describe('`tower add`', () => {
  it.each([
    [['--own'], '', false],
    [['--own'], ' Yes', true],
  ])('with %j says what the keys mean, and goes by the answer %j', async (flags, reply, isAdded) => {
    await start();
    const questions: string[] = [];
    const ask = async (question: string): Promise<string> => (questions.push(question), reply);
    const { status } = await run(['tower', 'add', 'key@attic', ...flags], { ask });
    expect(questions).toEqual([expect.stringContaining('colludes with\na peer, they can steal the funds')]);
    expect([status, fake.calls.length]).toEqual(isAdded ? [0, 1] : [1, 0]);
  });

  it.each([[[]], [['--own', '--yes']]])('with %j does not ask', async (flags) => {
    await start();
    const ask = (): Promise<string> => Promise.reject(new Error('asked'));
    expect(await run(['tower', 'add', 'key@attic', ...flags], { ask })).toMatchObject({ status: 0 });
  });
});

describe('a verb for a tower that does not run', () => {
  it('says how to start the tower, not a node in its folder', async () => {
    writeFileSync(join(dataDir, 'tower.db'), '');
    const { stderr } = await run(['tower', 'guests']);
    expect(stderr).toMatch(/start the tower with `runneld --datadir \S+ --tower-only`/);
  });
});

describe('`tower check`', () => {
  it('fails if one tower does, and keeps its words from controlling the terminal', async () => {
    const check = { name: 'attic', own: true, atMs: 0, numChannels: 1 };
    const checks = [
      { ...check, passed: true },
      { ...check, passed: false, failure: '\u001b[2Jlost' },
    ];
    await start({ checktowers: async () => ({ checks }) });
    const { status, stdout, stderr } = await run(['tower', 'check']);
    expect(status).toBe(1);
    expect(stdout).toContain('attic: FAILED: \ufffd[2Jlost');
    expect(stderr).toContain('keep this node online');
  });
});
