/** Completion in the shells themselves. A shell that this machine lacks is skipped. */
// @module-tag long
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { rights } from '../../../src/api/rights.ts';
import { topics } from '../../../src/cli/topics.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';

/** The words that fit in place of the last one. */
async function fitting(...words: string[]): Promise<string[]> {
  const { status, stdout, stderr } = await runnel('__complete', ...words);
  expect([status, stderr]).toEqual([0, '']);
  return stdout.split('\n').flatMap((line) => (line === '' ? [] : [line.split('\t')[0] ?? '']));
}

describe('a command line is completed with', () => {
  beforeEach(makeFolder);
  afterEach(stop);

  it('every verb, and the verbs of a group', async () => {
    const all = new Set(topics.flatMap(([, verbs]) => verbs.map((verb) => verb.split(' ')[0] ?? '')));
    expect(new Set(await fitting(''))).toEqual(new Set([...all, 'help']));
    expect(await fitting('pay')).toEqual([
      'pay',
      'payments',
      'payment',
      'payout',
      'payouts',
      'paywall',
      'payhash',
      'payerproof',
    ]);
    expect(await fitting('backup', '')).toEqual(['export', 'verify', 'peers', 'help']);
    expect(await fitting('help', 'stat')).toEqual(['statechart']);
    expect(await fitting('no-verb', '')).toEqual([]);
  });

  it('options, and the values of those that have a choice', async () => {
    expect(await fitting('payments', '--st')).toEqual(['--status']);
    expect(await fitting('open', '--man')).toEqual(['--many']);
    expect(await fitting('open', '--many', '--pr')).toEqual(['--private']);
    expect(await fitting('payments', '--status', 's')).toEqual(['succeeded']);
    expect(await fitting('payments', '--status=s')).toEqual(['--status=succeeded']);
    expect(await fitting('payments', '--status', '=', 's')).toEqual(['succeeded']);
    expect(await fitting('--json', 'debuglevel', 'w')).toEqual(['warn']);
    expect(await fitting('completion', '')).toEqual(['bash', 'zsh', 'fish']);
  });

  it('each right that a new token may still get', async () => {
    expect(await fitting('token', 'create', '--can', '')).toEqual([...rights]);
    expect(await fitting('token', 'create', '--can', 'pay,i')).toEqual(['pay,invoice']);
    expect(await fitting('token', 'create', '--can=read,pay,r')).toEqual(['--can=read,pay,refund']);
  });

  it('each option of the program once', async () => {
    expect(await fitting('--ho')).toEqual(['--host']);
    expect(await fitting('getinfo', '--ho')).toEqual(['--host']);
  });

  it('names of files', async () => {
    expect(await fitting('backup', 'verify', 'ch')).toEqual([':files']);
    expect(await fitting('backup', 'export', '--out', '')).toEqual([':files']);
    expect(await fitting('--datadir', '')).toEqual([':files']);
  });

  it('channels, peers and payments of the running node', async () => {
    expect(await fitting('channel', '')).toEqual([]);
    await start();
    const [channel] = contract.channels.example.output.channels;
    expect(await fitting('channel', '')).toEqual([channel?.shortChannelId]);
    expect(await fitting('payments', '--channel', '9')).toEqual([]);
    expect(await fitting('disconnect', '0')).toEqual([contract.peers.example.output.peers[0]?.nodeId]);
  });

  it('aliases of peers, but none that the shell would run', async () => {
    const [peer] = exampleOutput('peers').peers;
    const peers = ['bob', '$(reboot)', '-x', 'a;b'].map((alias) => ({ ...peer!, alias }));
    await start({ peers: async () => ({ peers }) });
    expect(new Set(await fitting('disconnect', ''))).toEqual(new Set(['bob', peer!.nodeId]));
  });
});

const hasShell = (shell: string): boolean => spawnSync(shell, ['-c', 'true']).status === 0;

describe('the completion script', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'runnel completion '));
    mkdirSync(join(folder, 'bin'));
    // A program that shows how it was called, and completes two words.
    const program = `#!/bin/sh
      printf '<%s>' "$@" > '${join(folder, 'called')}'
      case "$*" in *--out*) printf ':files\\n';; *) printf 'status\\tShow: it\\nstop\\tEnd\\n';; esac`;
    writeFileSync(join(folder, 'bin/runnel'), program);
    chmodSync(join(folder, 'bin/runnel'), 0o755);
    writeFileSync(join(folder, 'my file'), '');
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  /** Runs a script in a shell whose Tab is pressed by the script itself. */
  const inShell = (shell: string, args: readonly string[], script: string): string =>
    execFileSync(shell, [...args, script], {
      cwd: folder,
      env: { PATH: `${join(folder, 'bin')}:${process.env.PATH}`, HOME: folder, TERM: 'dumb' },
      encoding: 'utf8',
    });
  const scriptOf = async (shell: string): Promise<string> => {
    makeFolder();
    const { stdout } = await runnel('completion', shell);
    await stop();
    return stdout;
  };

  it.skipIf(!hasShell('bash'))('completes commands in bash', async () => {
    const press = (...words: string[]): string[] =>
      inShell(
        'bash',
        ['--norc', '-c'],
        `${script}
        COMP_WORDS=(runnel ${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length}
        _runnel; printf '%s\\n' "\${COMPREPLY[@]}"`,
      )
        .trim()
        .split('\n');
    const script = await scriptOf('bash');
    expect(press('st')).toEqual(['status', 'stop']);
    expect(press('x', '--out', 'my')).toEqual(['my file']);
    // What was typed is never run.
    press('$(touch ran)', '');
    expect(inShell('bash', ['-c'], 'cat called; ls')).toBe('<__complete><$(touch ran)><>bin\ncalled\nmy file\n');
  });

  it.skipIf(!hasShell('zsh'))('completes commands in zsh', { tags: 'extra' }, async () => {
    const script = await scriptOf('zsh');
    // The functions of zsh's completion system need a terminal, so these stand for them.
    const press = (...words: string[]): string[] =>
      inShell(
        'zsh',
        ['-f', '-c'],
        `compdef() { }; compset() { }; _files() { print files }; _describe() { print -l -- "\${(@P)2}" }
        ${script}
        words=(runnel ${words.map((word) => `'${word}'`).join(' ')}); CURRENT=${words.length + 1}; _runnel`,
      )
        .trim()
        .split('\n');
    expect(press('st')).toEqual(['status:Show: it', 'stop:End']);
    expect(press('x', '--out', 'my')).toEqual(['files']);
    press('$(touch ran)', '');
    expect(inShell('zsh', ['-f', '-c'], 'cat called; ls')).toBe('<__complete><$(touch ran)><>bin\ncalled\nmy file\n');
  });

  it.skipIf(!hasShell('fish'))('completes commands in fish', { tags: 'extra' }, async () => {
    const script = await scriptOf('fish');
    const press = (line: string): string[] =>
      inShell('fish', ['--no-config', '-c'], `${script}\ncomplete -C '${line}'`).trim().split('\n');
    expect(press('runnel st')).toEqual(['status\tShow: it', 'stop\tEnd']);
    expect(press('runnel x --out my')).toEqual([expect.stringMatching(/^my( |\\ )file/)]);
    expect(press('runnel ')).toEqual(['status\tShow: it', 'stop\tEnd']);
  });
});
