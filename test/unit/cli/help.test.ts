// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { topics } from '../../../src/cli/topics.ts';
import { dataDir, fake, makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

describe('the help', () => {
  it.each([[[]], [['--help']], [['help']]])('of %j fits one screen, and says where the rest is', async (args) => {
    const { stdout, stderr } = await runnel(...args);
    const lines = `${stdout}${stderr}`.trimEnd().split('\n');
    expect(lines.length).toBeLessThanOrEqual(24);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    expect(lines.join(' ')).toMatch(/runnel help <topic>.*runnel help --all.*`runneld --help` lists the settings/);
  });

  it('has every option on its first screen, and only commands that exist', async () => {
    const [first, all] = [(await runnel('--help')).stdout, (await runnel('help', '--all')).stdout];
    const optionsIn = (text: string) =>
      new Set(Array.from(text.matchAll(/^ {2}(?:-\w, )?(--[a-z-]+)/gm), ([, flag]) => flag));
    expect(optionsIn(first)).toEqual(optionsIn(all));
    const commands = first.match(/(?<=^ {2})[a-z]+(, [a-z]+)*/gm)?.flatMap((line) => line.split(', ')) ?? [];
    expect(commands).toHaveLength(12);
    for (const command of commands) expect(all).toMatch(new RegExp(`^  ${command} `, 'm'));
  });

  it('shows each command under its topic', async () => {
    for (const [, verbs, word] of topics) {
      const { stdout } = await runnel('help', word);
      for (const verb of verbs) expect(stdout, word).toMatch(new RegExp(`^  ${verb} +[A-Z]`, 'm'));
    }
  });

  it.each([
    [['audit', 'view'], 'Usage: runnel audit view'],
    [['open', '--many'], 'Usage: runnel open --many'],
    [['channels'], 'Usage: runnel channels'],
    [['status'], 'Usage: runnel overview'],
    [['settings'], 'runneld.toml'],
  ])('explains %j', async (words, text) => {
    expect(await runnel('help', ...words)).toMatchObject({ status: 0, stdout: expect.stringContaining(text) });
  });
});

describe('a guess', () => {
  it.each([
    ['status', 'overview'],
    ['info', 'getinfo'],
    ['channel list --closed', 'channels'],
    ['invoice list', 'invoices'],
    ['offer list', 'offers'],
    ['tower list', 'towers'],
    ['stream list', 'streams'],
    ['listpeers', 'peers'],
  ])('%j shows %s', async (guess, name) => {
    await start();
    expect((await runnel('--datadir', dataDir, '--json', ...guess.split(' '))).status).toBe(0);
    expect(fake.calls.map((call) => call.name)).toEqual([name]);
  });

  it.each([
    ['send lnbc1xyz', /runnel pay .*\n.*runnel keysend .*\n.*runnel withdraw /],
    ['--json sendcoins bob 5', /runnel withdraw /],
    ['channel close 1x1x0', /runnel close /],
    ['channel open bob 50000', /runnel open /],
    ['wallet', /runnel balance.*\n.*runnel help wallet/],
    ['help send', /runnel pay /],
    ['help nothing', /no command or topic 'nothing'\n.*runnel help --all/],
  ])('%j gets advice, and asks the node nothing', async (guess, advice) => {
    await start();
    expect(await runnel(...guess.split(' '))).toEqual({ status: 2, stdout: '', stderr: expect.stringMatching(advice) });
    expect(fake.calls).toEqual([]);
  });
});
