/** The programs as processes, with signals, pipes and exit statuses. */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { API_FILE, findApi, TOKEN_FILE, writeApiFile } from '../../src/adapters/files/access.ts';
import { contract } from '../../src/features/all/contract.ts';
import { createClient, type Client } from '../../src/sdk/client/client.ts';
import { exampleOutput, fakeNode, serve, TOKEN } from '../harness/api/fake-node.ts';
import { programsWith, type Compiled } from '../harness/cli/compiled.ts';

let compiled: Compiled;
let dataDir: string;

beforeAll(async () => {
  // A node that answers with the contract's examples; what it does is told by its alias.
  compiled = await programsWith(
    `import { existsSync } from 'node:fs';
     import { z } from 'zod';
     import { contract } from '../features/all/contract.ts';
     import { EventHub } from '../api/events.ts';
     import { RunnelError } from '../../protocols/errors.ts';
     import { KeysError } from '../bitcoin/keys/errors.ts';
     export async function startNode(config) {
       if (config.alias === 'locked') throw new RunnelError('storage_locked', 'another process works on this folder');
       if (config.alias === 'encrypted') throw new KeysError('seed_encrypted', 'the seed is encrypted');
       if (config.alias === 'broken') throw new TypeError('boom');
       if (config.alias === 'throws') setTimeout(() => { throw new TypeError('boom later'); }, 20);
       const failed = config.alias === 'fails'
         ? new Promise((_, reject) => setTimeout(() => reject(new RunnelError('storage_full', 'the disk is full')), 20))
         : new Promise(() => {});
       const keepAlive = setInterval(() => {}, 1000);
       const api = Object.fromEntries(Object.entries(contract).map(
         ([name, { output, example }]) => [name, async () => z.decode(output, example.output)],
       ));
       let startup = config.alias === 'waits' ? 'waits for bitcoind: block 7 of 216' : undefined;
       const up = new Promise((resolve) => {
         const look = () => {
           if (startup !== undefined && !existsSync(config.dataDir + '/chain')) return void setTimeout(look, 10);
           startup = undefined;
           resolve();
         };
         look();
       });
       return { api, events: new EventHub(), up, startup: async () => startup, failed, stop: async () => {
         clearInterval(keepAlive);
         if (config.alias === 'stuck') await new Promise(() => {});
       } };
     }`,
  );
});
afterAll(() => compiled.remove());
beforeEach(() => {
  dataDir = join(mkdtempSync(join(tmpdir(), 'runnel-process-')), 'data');
});
afterEach(() => rmSync(join(dataDir, '..'), { recursive: true }));

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 10));
const has = (program: string): boolean => spawnSync(program, ['--version']).status === 0;

type Daemon = ReturnType<Compiled['start']> & { readonly client: Client };

const startDaemon = (...args: string[]): Promise<Daemon> =>
  startedAs('runneld', '--datadir', dataDir, '--api-port', '0', ...args);

async function startedAs(program: 'runnel' | 'runneld', ...args: string[]): Promise<Daemon> {
  const daemon = compiled.start(program, args);
  let ended = false;
  void daemon.done.then(() => (ended = true));
  while (!daemon.output().includes('ready')) {
    if (ended) throw new Error(`runneld ended: ${daemon.output()}`);
    await pause();
  }
  const api = findApi(dataDir);
  if (api === undefined) throw new Error('runneld is ready, but tells not where');
  return { ...daemon, client: createClient(api) };
}

describe('runnel', () => {
  const runnel = (...args: string[]) => compiled.start('runnel', args, { RUNNEL_DIR: dataDir }).done;

  it('prints help and version without a node', async () => {
    expect(await runnel('--help')).toMatchObject({
      status: 0,
      stderr: '',
      stdout: expect.stringContaining('Audit a channel'),
    });
    expect((await runnel('--version')).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  });

  it('answers on standard output, complains on standard error, and ends with its status', async () => {
    const payment = { ...exampleOutput('payment'), status: 'failed' as const };
    const fake = fakeNode({ pay: () => Promise.resolve(payment) });
    const server = await serve(fake);
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, TOKEN_FILE), TOKEN, { mode: 0o600 });
    writeApiFile(dataDir, server.port);
    try {
      const info = await runnel('getinfo', '--json');
      expect([info.status, info.stderr, JSON.parse(info.stdout)]).toEqual([0, '', contract.getinfo.example.output]);
      const paid = await runnel(...contract.pay.cli.example.split(' ').slice(1));
      expect([paid.status, paid.stderr]).toEqual([1, 'runnel: the payment failed: no reason is known\n']);
      expect(paid.stdout).toContain('failed');
    } finally {
      await server.close();
    }
    expect(await runnel('getinfo')).toMatchObject({
      status: 3,
      stdout: '',
      stderr: expect.stringContaining('start a node with'),
    });
    expect(await runnel('getinfo', 'x')).toMatchObject({ status: 2, stdout: '' });
  });
});

describe('runneld', () => {
  const runneld = (...args: string[]) => compiled.start('runneld', ['--datadir', dataDir, ...args]).done;

  it('serves its API, and stops in order when the API says so', async () => {
    const { client, done } = await startDaemon();
    expect(statSync(join(dataDir, TOKEN_FILE)).mode & 0o777).toBe(0o600);
    expect(statSync(dataDir).mode & 0o777).toBe(0o700);
    const port = Number(new URL(findApi(dataDir)?.url ?? '').port);
    expect(await client.getinfo()).toMatchObject({ apiPort: port, version: expect.stringMatching(/^\d+\.\d+\.\d+$/) });
    expect(await client.debuglevel()).toEqual({ level: 'info' });
    expect(await client.debuglevel({ level: 'error' })).toEqual({ level: 'error' });
    expect(await client.stop()).toEqual({});
    expect(await done).toMatchObject({ status: 0, stderr: '' });
    expect(existsSync(join(dataDir, API_FILE))).toBe(false);
  });

  it('is `runnel daemon` too, wherever --datadir stands', async () => {
    for (const args of [
      ['daemon', '--datadir', dataDir],
      ['--datadir', dataDir, 'daemon'],
    ]) {
      const { client, done } = await startedAs('runnel', ...args, '--api-port', '0');
      await client.stop();
      expect(await done).toMatchObject({ status: 0, stderr: '' });
    }
  });

  it('keeps its token from one start to the next', async () => {
    const tokens = [];
    for (let start = 0; start < 2; start += 1) {
      const { client, done } = await startDaemon();
      tokens.push(readFileSync(join(dataDir, TOKEN_FILE), 'utf8'));
      await client.stop();
      await done;
    }
    expect(tokens[0]).toMatch(/^[0-9a-f]{64}\n$/);
    expect(tokens[1]).toBe(tokens[0]);
  });

  it.each(['SIGINT', 'SIGTERM'] as const)('stops in order on %s, also with a client on its events', async (signal) => {
    const { client, done, kill } = await startDaemon('--log-format', 'json');
    const events = await client.events();
    kill(signal);
    await expect(events.next()).rejects.toMatchObject({ code: 'stream_closed' });
    const { status, stdout } = await done;
    expect(status).toBe(0);
    expect(
      stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).msg),
    ).toEqual(['ready', 'stopping', 'stopped']);
  });

  it('takes up the log level on SIGHUP, and goes on', async () => {
    const { client, done, kill, output } = await startDaemon();
    writeFileSync(join(dataDir, 'runneld.toml'), '[log]\nlevel = "debug"\n');
    kill('SIGHUP');
    while (!output().includes('the log level is debug')) await pause();
    expect(await client.debuglevel()).toEqual({ level: 'debug' });
    writeFileSync(join(dataDir, 'runneld.toml'), '[log]\nlevel = "loud"\n');
    kill('SIGHUP');
    while (!output().includes('was not applied')) await pause();
    expect(await client.debuglevel()).toEqual({ level: 'debug' });
    kill('SIGTERM');
    expect(await done).toMatchObject({ status: 0, stderr: '' });
  });

  it.skipIf(!has('systemd-notify') || !has('perl'))('tells systemd that it serves, and what it waits for', async () => {
    const socket = join(dirname(dataDir), 'notify');
    const listen =
      '$s = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $ARGV[0]); print "$m\\n" while defined $s->recv($m, 999)';
    const systemd = spawn('perl', ['-MIO::Socket::UNIX', '-e', `$| = 1; ${listen}`, socket]);
    let heard = '';
    systemd.stdout.on('data', (text: Buffer) => (heard += text.toString()));
    try {
      while (!existsSync(socket)) await pause();
      const args = ['--datadir', dataDir, '--api-port', '0', '--alias', 'waits'];
      const daemon = compiled.start('runneld', args, { NOTIFY_SOCKET: socket });
      while (!heard.includes('READY=1')) await pause();
      expect(findApi(dataDir)).toBeDefined();
      while (!heard.includes('STATUS=waits for bitcoind: block 7 of 216')) await pause();
      expect(heard).not.toContain('STATUS=up');
      writeFileSync(join(dataDir, 'chain'), '');
      while (!heard.includes('STATUS=up')) await pause();
      daemon.kill('SIGTERM');
      expect(await daemon.done).toMatchObject({ status: 0, stderr: '' });
      while (!/STOPPING=1\nSTATUS=\n/.test(heard)) await pause();
    } finally {
      systemd.kill();
    }
  });

  it('ends at once on a second SIGINT', async () => {
    const { done, kill, output } = await startDaemon('--alias', 'stuck');
    kill('SIGINT');
    while (!output().includes('stopping')) await pause();
    kill('SIGINT');
    expect(await done).toMatchObject({ status: 1, stderr: 'runneld: SIGINT again: exiting immediately\n' });
  });

  it.each([
    ['locked', 'runneld: another process works on this folder\n'],
    ['fails', 'runneld: the disk is full; free some space on the disk of the data folder\n'],
    ['broken', /^runneld: stopped by an internal error: TypeError: boom\n/],
    ['throws', /^runneld: stopped by an internal error: TypeError: boom later\n/],
  ])('says in one line what ended it: %s', async (alias, expected) => {
    const { status, stderr } = await runneld('--api-port', '0', '--alias', alias);
    expect(status).toBe(1);
    expect(stderr).toMatch(expected);
  });

  it('ends as for a wrong setting without the passphrase, so that systemd does not start it again', async () => {
    const { status, stderr } = await runneld('--api-port', '0', '--alias', 'encrypted');
    expect([status, stderr]).toEqual([2, 'runneld: the seed is encrypted\n']);
  });

  it('says that its port is in use', async () => {
    const server = await serve(fakeNode());
    const { status, stderr } = await runneld('--api-port', String(server.port));
    await server.close();
    expect([status, stderr]).toEqual([
      1,
      `runneld: cannot listen on 127.0.0.1:${server.port} (api_port): port ${server.port} of 127.0.0.1 is in use by another program; ` +
        'stop that program, or choose another port with the setting api_port or --api-port\n',
    ]);
  });

  it('says that it cannot make its folder', async () => {
    writeFileSync(dataDir, 'a file');
    const { status, stderr } = await compiled.start('runneld', ['--datadir', join(dataDir, 'sub')]).done;
    expect(status).toBe(2);
    expect(stderr).toMatch(/^runneld: .*runneld\.toml cannot be read: ENOTDIR/);
  });

  it('refuses a wrong configuration with status 2, and starts nothing', async () => {
    const args = ['--datadir', dataDir, '--network', 'moon'];
    const wrong = await compiled.start('runneld', args, { RUNNEL_API_PORT: 'x' }).done;
    expect(wrong).toMatchObject({ status: 2, stdout: '' });
    expect(wrong.stderr).toMatch(
      /^runneld: network \(from --network\): expected one of regtest.*\n {9}api_port \(from RUNNEL_API_PORT\)/,
    );
    expect(await compiled.start('runneld', ['--alais', 'x']).done).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('Did you mean --alias?'),
    });
    expect(await compiled.start('runneld', ['getinfo']).done).toMatchObject({ status: 2 });
    expect(existsSync(dataDir)).toBe(false);
  });

  it('prints help with every flag and variable, and the version', async () => {
    const { status, stdout } = await compiled.start('runneld', ['--help']).done;
    expect(status).toBe(0);
    for (const word of [
      '--chain-rpc-url',
      'RUNNEL_CHAIN_RPC_URL',
      'RUNNEL_PASSPHRASE',
      'runneld.toml',
      'Exit status',
    ]) {
      expect(stdout).toContain(word);
    }
    expect(stdout).not.toContain('--chain-rpc-password');
    expect((await compiled.start('runneld', ['--version']).done).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  });
});
