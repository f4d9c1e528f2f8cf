import { spawn, type SpawnOptions } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer as createHttpServer, request } from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DatabaseSync } from '@photostructure/sqlite';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { HttpChainRpc } from '../../src/adapters/bitcoind/rpc.ts';
import { ChainRpcError } from '../../src/bitcoin/chain/errors.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { createClient, findApi, type Client } from '../../src/sdk/client/client.ts';
import { Program } from '../harness/cli/program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

const running = new Set<Program>();
let folder: string;
let dataDir: string;
/** The data folder of a node that has been run before, and the node's id. */
let sound: string;
let soundId: string;
let chainFolder: string;
let chain: Program;
let chainPort: number;

beforeAll(() => compilePrograms());

function start(command: string, args: readonly string[], user: Pick<SpawnOptions, 'uid' | 'gid'> = {}): Program {
  const program = new Program(command, args, { env: { PATH: process.env.PATH ?? '', HOME: folder }, ...user });
  running.add(program);
  void program.ended.then(() => running.delete(program));
  return program;
}

/** Returns a port that stays free, also while the chain is away from it. */
const closedPort = async (): Promise<number> => (await freePorts(1))[0]!;

/** The embedded chain in a process of its own; the same port again after it was stopped. */
async function startChain(port: number): Promise<void> {
  rmSync(join(chainFolder, 'rpcport'), { force: true });
  chain = start(process.execPath, [programPath('chain'), '--datadir', chainFolder, '--rpcport', String(port)]);
  await chain.until(() => existsSync(join(chainFolder, 'rpcport')));
  chainPort = Number(readFileSync(join(chainFolder, 'rpcport'), 'utf8'));
}

const chainRpc = (): HttpChainRpc =>
  new HttpChainRpc({ host: '127.0.0.1', port: chainPort, credentials: { cookieFile: join(chainFolder, '.cookie') } });

async function mine(blocks = 1): Promise<void> {
  await chainRpc().call('generatetoaddress', [blocks, 'bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqdku202']);
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-faults-'));
  chainFolder = join(folder, 'chain');
  mkdirSync(chainFolder);
  await startChain(await closedPort());
  await mine();
  sound = dataDir = mkdtempSync(join(folder, 'sound-'));
  const { daemon, client } = await startedDaemon();
  for (let i = 0; i < 30; i++) await client.newaddress();
  soundId = (await client.getinfo()).nodeId;
  await daemon.stop();
});
/** The present test goes on with the data folder of a node that has been run before. */
const useSoundFolder = (): void => cpSync(sound, dataDir, { recursive: true });

afterAll(async () => {
  await Promise.all([...running].map((program) => program.stop('SIGKILL')));
  rmSync(folder, { recursive: true, force: true });
});
beforeEach(() => {
  dataDir = mkdtempSync(join(folder, 'node-'));
});
afterEach(async () => {
  await Promise.all([...running].filter((program) => program !== chain).map((program) => program.stop('SIGKILL')));
});

/** The daemon's usual arguments; a later flag replaces an earlier one, except for a list. */
function daemonArgs(...more: string[]): string[] {
  return [
    programPath('runneld'),
    '--datadir',
    dataDir,
    '--network',
    'regtest',
    ...(more.includes('--listen') ? [] : ['--listen', '/ip4/127.0.0.1/tcp/0']),
    '--lightning-listen',
    '127.0.0.1:0',
    '--api-port',
    '0',
    '--chain-rpc-url',
    `http://127.0.0.1:${chainPort}`,
    '--chain-rpc-cookie-file',
    join(chainFolder, '.cookie'),
    '--chain-poll-interval-ms',
    '50',
    ...more,
  ];
}

const startDaemon = (...more: string[]): Program => start(process.execPath, daemonArgs(...more));

/** A daemon that answers. */
interface StartedDaemon {
  readonly daemon: Program;
  readonly client: Client;
  readonly url: string;
  readonly token: string;
}

async function startedDaemon(...more: string[]): Promise<StartedDaemon> {
  const daemon = startDaemon(...more);
  await daemon.until(() => daemon.stdout.includes(' ready'));
  const api = findApi(dataDir)!;
  return { daemon, client: createClient(api), ...api };
}

/** It ends by itself with this status, and one line that says why and shows no mistake of the program's. */
async function expectEnd(daemon: Program, status: number, why: RegExp): Promise<void> {
  expect([await daemon.ended, daemon.stderr]).toEqual([status, expect.stringMatching(why)]);
  expect(daemon.stderr).toMatch(/^runneld: /);
  expect(daemon.stderr.match(/^runneld: /gm)).toHaveLength(1);
  expect(daemon.stdout + daemon.stderr).not.toMatch(
    /mistake in the program|internal error|because of a bug|Warning|UnhandledPromise/,
  );
  expect(existsSync(join(dataDir, 'api'))).toBe(false);
}

/** Every file of the folder with the hash of its bytes; the lock, SQLite's shared memory and an empty log hold nothing. */
function bytesOf(path: string): Record<string, string> {
  const isEmptyLog = (name: string): boolean => name.endsWith('-wal') && statSync(join(path, name)).size === 0;
  const names = readdirSync(path).filter((name) => !/^runnel\.(lock|pid)|-shm$/.test(name) && !isEmptyLog(name));
  const hash = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(path, name)))
      .digest('hex');
  return Object.fromEntries(names.map((name) => [name, hash(name)]));
}

describe('a configuration that is wrong', () => {
  const cases: [name: string, why: RegExp, flags: string[], file: string | undefined][] = [
    ['a flag that there is not', /unknown option '--colour'/, ['--colour', 'red'], undefined],
    ['a value that a flag does not take', /--api-port.*99999/s, ['--api-port', '99999'], undefined],
    ['a network that there is not', /network.*regtest, signet/s, ['--network', 'moon'], undefined],
    ['a file that is no TOML', /runneld\.toml/, [], 'alias = '],
    ['a file with a key that there is not', /runneld\.toml.*colour|colour.*runneld\.toml/s, [], 'colour = "#ffffff"'],
  ];

  it.each(cases)('%s', async (_name, why, flags, file) => {
    if (file !== undefined) writeFileSync(join(dataDir, 'runneld.toml'), file);
    const daemon = startDaemon(...flags);
    expect([await daemon.ended, daemon.stderr]).toEqual([2, expect.stringMatching(why)]);
    expect(daemon.stderr).not.toMatch(/\n\s+at /);
    expect(readdirSync(dataDir)).toEqual(file === undefined ? [] : ['runneld.toml']);
  });

  it('is refused with all its mistakes at once', async () => {
    writeFileSync(join(dataDir, 'runneld.toml'), 'color = "red"\n[channel]\nto_self_delay = 1\n');
    const daemon = startDaemon('--log-level', 'loud');
    expect(await daemon.ended).toBe(2);
    for (const key of ['color', 'to_self_delay', '--log-level']) expect(daemon.stderr).toContain(key);
  });
});

describe('a chain that is not there at the start', () => {
  /** The daemon's API before it is ready. */
  async function waitingDaemon(...flags: string[]): Promise<Pick<StartedDaemon, 'daemon' | 'client'>> {
    const daemon = startDaemon(...flags);
    await daemon.until(() => findApi(dataDir) !== undefined);
    return { daemon, client: createClient(findApi(dataDir)!) };
  }

  it.each<[string, RegExp, () => string[] | Promise<string[]>]>([
    [
      'since nothing answers',
      /cannot be reached/,
      async () => ['--chain-rpc-url', `http://127.0.0.1:${await closedPort()}`],
    ],
    ['since its cookie file is not there', /no-cookie/, () => ['--chain-rpc-cookie-file', join(dataDir, 'no-cookie')]],
  ])('%s: is waited for, while the node says so and how it is', async (_name, why, flags) => {
    const { daemon, client } = await waitingDaemon(...(await flags()));
    const info = await client.getinfo();
    expect(info).toMatchObject({ blockHeight: 0, syncedToChain: false, numPeers: 0 });
    expect(info.startup).toMatch(/^waits for bitcoind: /);
    expect(info.startup).toMatch(why);
    expect(info.alarms).toMatchObject([{ code: 'chain_away', message: expect.stringMatching(why) }]);
    expect((await client.overview()).alarms).toHaveLength(1);
    expect([await client.channels(), await client.peers(), await client.payments()]).toMatchObject([
      { channels: [] },
      { peers: [] },
      { payments: [] },
    ]);
    await expect(client.newaddress()).rejects.toMatchObject({ code: 'node_starting' });
    expect(await daemon.stop()).toBe(0);
    expect([daemon.stdout, daemon.stderr]).toEqual([expect.not.stringContaining(' ready'), '']);
  });

  it('since it refuses the login, ends a first start before it makes a seed, and makes later starts wait', async () => {
    const cookie = join(folder, 'wrong-cookie');
    writeFileSync(cookie, '__cookie__:wrong');
    await expectEnd(startDaemon('--chain-rpc-cookie-file', cookie), 1, /does not accept the credentials.*wrong-cookie/);
    expect(readdirSync(dataDir)).not.toContain('seed');
    useSoundFolder();
    const { daemon, client } = await waitingDaemon('--chain-rpc-cookie-file', cookie);
    expect((await client.getinfo()).alarms).toMatchObject([
      { code: 'chain_away', message: expect.stringMatching(/does not accept the credentials/) },
    ]);
    expect(await daemon.stop()).toBe(0);
  });

  it('is waited for, and the node then goes on from where it was', async () => {
    useSoundFolder();
    const port = chainPort;
    await chain.stop();
    const { daemon, client } = await waitingDaemon();
    expect((await client.getinfo()).nodeId).toBe(soundId);
    await startChain(port);
    await daemon.until(() => daemon.stdout.includes(' ready'));
    expect(await client.getinfo()).toMatchObject({ syncedToChain: true, alarms: [] });
    expect((await client.newaddress()).address).toMatch(/^bcrt1/);
    expect(await daemon.stop()).toBe(0);
  });

  it('ends the node if it is the chain of another network', async () => {
    await expectEnd(startDaemon('--network', 'signet'), 1, /expected bitcoind to be on signet, but it is on regtest/);
    await expectEnd(startDaemon('--network', 'main'), 1, /to be on main, but it is on regtest/);
  });
});

describe('a chain that stands still', () => {
  interface Call {
    readonly id: unknown;
    readonly method: string;
    readonly params: unknown[];
  }

  /** The embedded chain in the guise of a signet that nobody has told of a block for four hours. */
  async function answer({ id, method, params }: Call): Promise<object> {
    const old = {
      chain: 'signet',
      initialblockdownload: false,
      connections: 0,
      time: Math.floor(Date.now() / 1_000) - 4 * 3_600,
    };
    try {
      const result = await chainRpc().call(method, params);
      return {
        id,
        error: null,
        result: /^get(blockchain|network)info$/.test(method) ? { ...(result as object), ...old } : result,
      };
    } catch (error) {
      if (!(error instanceof ChainRpcError)) throw error;
      return { id, error: { code: error.rpcCode, message: error.message }, result: null };
    }
  }

  it('is not taken for current, and its owner is told', async () => {
    const bitcoind = createHttpServer(async (asked, response) => {
      const calls = JSON.parse(Buffer.concat(await asked.toArray()).toString()) as Call | Call[];
      response.end(JSON.stringify(Array.isArray(calls) ? await Promise.all(calls.map(answer)) : await answer(calls)));
    }).listen(0, '127.0.0.1');
    await once(bitcoind, 'listening');
    const { port } = bitcoind.address() as AddressInfo;
    const { daemon, client } = await startedDaemon(
      '--network',
      'signet',
      '--lightning-no-discovery',
      '--chain-rpc-url',
      `http://127.0.0.1:${port}`,
    );
    expect(await client.getinfo()).toMatchObject({
      syncedToChain: false,
      alarms: [
        {
          code: 'chain_old',
          message: expect.stringMatching(/not accept or forward HTLCs.*connected to no other node/),
        },
        { code: 'cannot_broadcast', message: expect.stringMatching(/punish a breach.*connected to no other node/) },
      ],
    });
    expect(await daemon.stop()).toBe(0);
    bitcoind.close();
  });
});

describe('a data folder that cannot be used', () => {
  it('is refused while another daemon works on it, which goes on undisturbed', async () => {
    const { daemon, client } = await startedDaemon();
    const { nodeId } = await client.getinfo();
    const second = startDaemon();
    expect([await second.ended, second.stderr]).toEqual([1, expect.stringContaining(String(daemon.child.pid))]);
    expect((await client.getinfo()).nodeId).toBe(nodeId);
    expect(await daemon.stop()).toBe(0);
  });

  it('is refused and left unchanged if its database is damaged, foreign or gone', async () => {
    useSoundFolder();
    const path = join(dataDir, 'runnel.db');
    const whole = readFileSync(path);
    const garbled = Uint8Array.from(whole);
    for (let at = 4_096; at < garbled.length; at += 1_024) garbled.fill(0xa5, at, at + 512);
    const headless = Uint8Array.from(whole);
    headless.fill(0, 0, 100);
    const text = 'all my channels\n'.repeat(1_000);
    const short = whole.subarray(0, 5_000);
    const cases: readonly (readonly [string, RegExp, () => void])[] = [
      ['pages are garbled', /runnel\.db.*(damaged|malformed).*backup/s, () => writeFileSync(path, garbled)],
      ['the head is gone', /runnel\.db.*(not a database|another program)/s, () => writeFileSync(path, headless)],
      ['it is cut short', /runnel\.db.*(damaged|malformed)/s, () => writeFileSync(path, short)],
      ['it is empty', /runnel\.db.*damaged.*empty/s, () => writeFileSync(path, '')],
      ['it is a text', /runnel\.db.*(damaged|not a database)/s, () => writeFileSync(path, text)],
      ['it is a folder', /runnel\.db is not a file/, () => (rmSync(path), mkdirSync(path))],
      [
        'it is of another program',
        /runnel\.db.*another program/s,
        () => {
          rmSync(path, { recursive: true });
          const other = new DatabaseSync(path);
          other.exec('CREATE TABLE songs (title TEXT)');
          other.close();
        },
      ],
    ];
    for (const [name, why, damage] of cases) {
      damage();
      const isFolder = statSync(path).isDirectory();
      const before = isFolder ? {} : bytesOf(dataDir);
      await expectEnd(startDaemon(), 1, why);
      if (!isFolder) expect([name, bytesOf(dataDir)]).toEqual([name, before]);
    }
    writeFileSync(path, whole);
    const { daemon, client } = await startedDaemon();
    expect((await client.getinfo()).nodeId).toBe(soundId);
    expect(await daemon.stop()).toBe(0);
  });

  it('is refused if its seed cannot be read', async () => {
    useSoundFolder();
    const [seed = ''] = readdirSync(dataDir).filter((name) => name.includes('seed'));
    writeFileSync(join(dataDir, seed), 'abandon abandon about');
    const before = bytesOf(dataDir);
    await expectEnd(startDaemon(), 1, /seed/);
    expect(bytesOf(dataDir)).toEqual(before);
  });

  const isRoot = process.getuid?.() === 0;
  // Root may write anywhere, so the daemon runs as nobody, who must be able to read the programs.
  const others = (path: string): boolean =>
    (statSync(path).mode & 0o005) === 0o005 && (dirname(path) === path || others(dirname(path)));

  it.skipIf(isRoot && !(others(repo) && others(process.execPath)))('since it is read-only', async () => {
    const nobody = isRoot ? { uid: 65_534, gid: 65_534 } : {};
    useSoundFolder();
    chmodSync(folder, 0o755);
    for (const path of [dataDir, ...readdirSync(dataDir).map((name) => join(dataDir, name))]) {
      if (isRoot) chownSync(path, 65_534, 65_534);
      chmodSync(path, path === dataDir ? 0o555 : 0o444);
    }
    const before = bytesOf(dataDir);
    const daemon = start(process.execPath, daemonArgs(), nobody);
    await expectEnd(daemon, 1, /runneld: .*(read-only|permission|written)/i);
    expect(bytesOf(dataDir)).toEqual(before);
    chmodSync(dataDir, 0o755);
  });

  it('is refused if the disk has no room for it', async () => {
    // A limit on the size of files is the full disk that needs no privileges: blocks of 1,024 bytes.
    const limited = ['-c', `trap '' XFSZ; ulimit -f 30; exec "$@"`, 'bash', process.execPath, ...daemonArgs()];
    await expectEnd(start('bash', limited), 1, /runnel\.db|room|disk/);
  });

  it('is refused if one of the node’s ports is taken', async () => {
    const taken = createServer().listen(0, '127.0.0.1');
    await once(taken, 'listening');
    const { port } = taken.address() as AddressInfo;
    await expectEnd(startDaemon('--api-port', String(port)), 1, new RegExp(String(port)));
    await expectEnd(startDaemon('--listen', `/ip4/127.0.0.1/tcp/${port}`), 1, new RegExp(String(port)));
    taken.close();
  });
});

describe('a running daemon', () => {
  it('outlives its chain, says that it is away, and goes on from where it was', async () => {
    const { daemon, client } = await startedDaemon();
    const { blockHeight } = await client.getinfo();
    const port = chainPort;
    await chain.stop();
    await daemon.until(() => daemon.stdout.includes('the chain backend is not responding'));
    expect(await client.getinfo()).toMatchObject({
      blockHeight,
      syncedToChain: false,
      alarms: [{ code: 'chain_away' }],
    });
    expect((await client.newaddress()).address).toMatch(/^bcrt1/);
    await startChain(port);
    await mine(3);
    await daemon.until(() => daemon.stdout.includes('the chain backend is responding again'));
    const deadline = Date.now() + 40_000;
    while ((await client.getinfo()).blockHeight !== blockHeight + 3) {
      if (Date.now() > deadline) throw new Error('the blocks did not come');
      await sleep(50);
    }
    expect(await daemon.stop()).toBe(0);
  });

  it('whose disk fills up ends with the reason, and goes on from what it had written', async () => {
    const { daemon, client } = await startedDaemon();
    const { nodeId } = await client.getinfo();
    await client.newaddress();
    const { size } = statSync(join(dataDir, 'runnel.db-wal'));
    await limitFileSize(daemon, size);
    await mine();
    await expectEnd(daemon, 1, /runnel\.db.*(write|writing|disk|room|full)/is);
    const again = await startedDaemon();
    expect((await again.client.getinfo()).nodeId).toBe(nodeId);
    expect(await again.daemon.stop()).toBe(0);
  });

  it('that is killed leaves nothing that keeps the next one from starting', async () => {
    const { daemon, client } = await startedDaemon();
    const { nodeId } = await client.getinfo();
    await client.newaddress();
    await daemon.stop('SIGKILL');
    const again = await startedDaemon();
    expect((await again.client.getinfo()).nodeId).toBe(nodeId);
    expect(await again.daemon.stop()).toBe(0);
  });

  it('answers malformed requests, and keeps running', async () => {
    const { daemon, client, url, token } = await startedDaemon();
    const ask = (method: string, path: string, body?: string, headers: Record<string, string> = {}): Promise<number> =>
      new Promise((resolve, reject) => {
        const auth = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
        const sent = request(new URL(path, url), { method, headers: { ...auth, ...headers } }, (answer) => {
          answer.resume();
          answer.on('end', () => resolve(answer.statusCode ?? 0));
        });
        sent.on('error', reject).end(body);
      });
    const wrong = [
      '',
      '{',
      'null',
      '[]',
      '"x"',
      '{"a":1}',
      '{"nodeId":"02"}',
      `{"nodeId":"${'0'.repeat(66)}"}`,
      '{"__proto__":{}}',
      '{"amountMsat":"-1"}',
      '{"amountMsat":1e400}',
      '{"invoice":"lnbc1"}',
      '{"channel":"../../x"}',
      '[[[[[[[[[[[[[[[',
    ];
    const paths = [
      'connect',
      'open',
      'pay',
      'keysend',
      'decode',
      'channel',
      'close',
      'route',
      'withdraw',
      'setpolicy',
      'payment',
    ];
    const statuses = new Set<number>();
    for (const path of paths) for (const body of wrong) statuses.add(await ask('POST', `/v1/${path}`, body));
    expect([...statuses].filter((status) => status >= 500 || status < 200)).toEqual([]);
    expect(await ask('POST', '/v1/getinfo', '{}', { authorization: 'Bearer wrong' })).toBe(401);
    expect(await ask('POST', '/v1/nothing', '{}')).toBe(404);
    expect((await client.getinfo()).network).toBe('regtest');
    expect(await daemon.stop()).toBe(0);
    expect(daemon.stderr).toBe('');
  });
});

/** From now on the process can make no file larger than this, as on a disk without room. */
async function limitFileSize({ child }: Program, bytes: number): Promise<void> {
  const limit = spawn('prlimit', ['--pid', String(child.pid), `--fsize=${bytes}`], { stdio: 'inherit' });
  const [status] = (await once(limit, 'close')) as [number];
  expect(status).toBe(0);
}
