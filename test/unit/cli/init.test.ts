// @module-tag long
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { readSeedFile, readWrittenSeed, seedFileState } from '../../../src/adapters/files/seed-file.ts';
import {
  isWord,
  readAlias,
  readBackend,
  readNetwork,
  readPath,
  readPeers,
  readRpcUrl,
} from '../../../src/cli/init/answers.ts';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import { dataDir as folder, makeFolder, run, stop, type Result } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const node = (): string => join(folder, 'node');
const words = (): string => join(folder, 'words.txt');
const init = (args: readonly string[], environment: Record<string, string> = {}): Promise<Result> =>
  run(['init', ...args], { environment: { RUNNEL_DIR: node(), ...environment } });
const script = (...more: string[]): Promise<Result> =>
  init(['--network', 'signet', '--no-passphrase', '--words-out', words(), ...more]);

/** Stands for the word that is asked for, as the person has written it down. */
const WORD = Symbol('word');

/** Runs the command for a person who types these lines, and then gives up. */
async function typing(args: readonly string[], ...lines: (string | typeof WORD)[]) {
  let screen = '';
  const ask = async (question: string): Promise<string | undefined> => {
    screen += question;
    const line = lines.shift();
    return line === WORD ? new RegExp(` ${/[0-9]+/.exec(question)?.[0]}\\. ([a-z]+)`).exec(screen)?.[1] : line;
  };
  const err = (text: string): void => void (screen += text);
  const askSecret = async (question: string): Promise<string> => (await ask(question)) ?? '';
  const result = await run(['init', ...args], { environment: { RUNNEL_DIR: node() }, ask, askSecret, err });
  return { ...result, screen };
}

describe('runnel init for a person', () => {
  it('makes a light node on signet of the suggested answers, whose seed has the words that it showed', async () => {
    const { status, stdout, screen } = await typing([], '', '', '', '', '', WORD, WORD, WORD);
    expect(status).toBe(0);
    expect(loadConfig({ dataDir: node() }).config).toMatchObject({ network: 'signet', chain: { backend: 'p2p' } });
    for (const [index, word] of readSeedFile(node()).split(' ').entries())
      expect(screen).toContain(` ${index + 1}. ${word}`);
    expect(screen).toContain('`runnel init --restore`');
    expect(screen).toMatch(/ birth height [0-9]{6}/);
    expect(stdout).toMatch(/not encrypted\n\nNext:\n +runneld .*\n +runnel doctor /);
  });

  it.each([
    ['127.0.0.1:40123', 'regtest'],
    ['127.0.0.1:38333', 'signet'],
  ])('suggests for the Bitcoin peer %s the network %s', async (peer, network) => {
    expect((await typing(['--chain-peers', peer])).screen).toContain(`Network [${network}]`);
  });

  it('asks again after each wrong answer, and shows the words again on request', async () => {
    const settings = [
      'testnet',
      'Mainnet',
      'electrum',
      '2',
      'https://x',
      '',
      '~/cookie',
      'x'.repeat(33),
      ' Zoë "the" node ',
    ];
    const { status, screen } = await typing(
      [],
      ...settings,
      'one',
      'two',
      'one',
      'one',
      '',
      'nonsense',
      '',
      '',
      WORD,
      WORD,
      WORD,
    );
    expect(status).toBe(0);
    expect(screen.match(/Try again/g)).toHaveLength(6);
    expect(screen.match(/These 24 words/g)).toHaveLength(2);
    expect(loadConfig({ dataDir: node() }).config).toMatchObject({
      network: 'main',
      alias: 'Zoë "the" node',
      chain: { backend: 'bitcoind', rpcUrl: 'http://127.0.0.1:8332', rpcCookieFile: join(homedir(), 'cookie') },
    });
    expect(readSeedFile(node(), 'one').split(' ')).toHaveLength(24);
  });

  it.each([0, 2, 4, 7])('leaves nothing behind if the person gives up after %i answers', async (count) => {
    const lines = (['', '', '', '', '', WORD, WORD] as const).slice(0, count);
    expect(await typing([], ...lines)).toMatchObject({
      status: 1,
      screen: expect.stringContaining('nothing was changed'),
    });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('makes no seed for somebody who has words, and shows how to restore', async () => {
    const { stdout } = await typing(['--restore'], '', '', '');
    expect(stdout).toContain('runneld --restore-seed words.txt --restore-backup channel.backup');
    expect(seedFileState(node())).toBe('absent');
    expect(loadConfig({ dataDir: node() }).config.network).toBe('signet');
  });
});

describe('runnel init for a script', () => {
  it('names all flags that are missing', async () => {
    expect(await init([])).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(/no terminal.*--network.*--no-passphrase.*--words-out/),
    });
    expect((await script('--network', 'regtest')).stderr).toContain('add --chain-peers');
    expect((await script('--network', 'moon')).stderr).toContain('--network: expected one of');
    expect((await script('--chain-backend', 'p2p', '--chain-rpc-user', 'me')).stderr).toContain('cannot be used with');
    expect(readdirSync(folder)).toEqual([]);
  });

  it("writes a laptop's settings, which are no defaults", async () => {
    expect(loadConfig({ dataDir: node() }).config).toMatchObject({ channel: { private: false } });
    await script();
    expect(loadConfig({ dataDir: node() }).config).toMatchObject({
      channel: { private: true },
      addresses: { resolver: 'system' },
    });
  });

  it("writes neither for a node with a bitcoind in Tor's strict mode", async () => {
    await init(['--restore', '--network', 'main', '--chain-backend', 'bitcoind'], { RUNNEL_TOR_MODE: 'strict' });
    expect(readFileSync(join(node(), 'runneld.toml'), 'utf8')).not.toMatch(/private|resolver/);
  });

  it('shows a birth height that the chain has passed whatever the clock says, and writes only the words', async () => {
    vi.useFakeTimers({ toFake: ['Date'], now: Date.UTC(2036, 0, 1) });
    onTestFinished(() => void vi.useRealTimers());
    expect.soft(JSON.parse((await script('--json')).stdout)).toMatchObject({ birthHeight: 290_000 });
    expect(readFileSync(words(), 'utf8')).toBe(`${readSeedFile(node())}\n`);
  });

  it('takes each Bitcoin peer of a repeated flag', async () => {
    await script('--chain-peers', '127.0.0.1', '--chain-peers', '127.0.0.1:2');
    expect(loadConfig({ dataDir: node() }).config.chain.peers).toEqual(['127.0.0.1:38333', '127.0.0.1:2']);
  });

  it('asks for no Bitcoin peer on a testnet, which has DNS seeds', async () => {
    expect(await script('--network', 'testnet4', '--chain-backend', 'p2p')).toMatchObject({ status: 0 });
  });

  it('takes secrets from files and variables, and prints none', async () => {
    writeFileSync(join(folder, 'passphrase'), '\ufeffsecret\r\n');
    const args = [
      '--json',
      '--passphrase-file',
      join(folder, 'passphrase'),
      '--words-out',
      words(),
      '--chain-rpc-user',
      'me',
    ];
    const { stdout, stderr } = await init(args, { RUNNEL_NETWORK: 'regtest', RUNNEL_CHAIN_RPC_PASSWORD: 'a "b"' });
    expect([JSON.parse(stdout), stderr]).toEqual([
      {
        dataDir: node(),
        network: 'regtest',
        chainBackend: 'bitcoind',
        nodeId: expect.stringMatching(/^0[23]/),
        encrypted: true,
        wordsFile: words(),
      },
      '',
    ]);
    const { config } = loadConfig({ dataDir: node() });
    expect(config.chain).toMatchObject({ rpcUser: 'me', rpcPassword: 'a "b"' });
    expect(readSeedFile(node(), config.passphrase)).toBe(readWrittenSeed(words()).words);
    for (const path of [words(), join(node(), 'seed'), join(node(), 'runneld.toml')])
      expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('overwrites no settings, no words and no seed', async () => {
    mkdirSync(node());
    writeFileSync(join(node(), 'runneld.toml'), 'alias = "mine"\n');
    expect(await script()).toMatchObject({ status: 1, stderr: expect.stringContaining('runneld.toml exists') });
    writeFileSync(words(), 'older');
    const seedOnly = (file: string): Promise<Result> => init(['--no-passphrase', '--words-out', file]);
    expect(await seedOnly(words())).toMatchObject({ status: 1, stderr: expect.stringContaining('words.txt exists') });
    expect(await seedOnly(`${words()}.2`)).toMatchObject({ status: 0 });
    expect(await seedOnly(`${words()}.3`)).toMatchObject({ status: 1, stderr: expect.stringContaining('seed exists') });
    expect([readFileSync(join(node(), 'runneld.toml'), 'utf8'), readFileSync(words(), 'utf8')]).toEqual([
      'alias = "mine"\n',
      'older',
    ]);
    expect(readSeedFile(node())).toBe(readWrittenSeed(`${words()}.2`).words);
  });

  it('takes back what it wrote if a later file cannot be written, so that it can be run again', async () => {
    expect(await script('--words-out', join(folder, 'no/such/folder'))).toMatchObject({ status: 1 });
    expect(existsSync(join(node(), 'runneld.toml'))).toBe(false);
    expect(await script()).toMatchObject({ status: 0 });
  });
});

it('reads answers as people type them', () => {
  expect(['1', ' Signet. ', '"SIGNET"', '１', '1)', '\u200bsignet\r'].map(readNetwork)).toEqual(
    Array(6).fill('signet'),
  );
  expect(['mainnet', 'Bitcoin', 'Testnet 4', 'testnet3'].map(readNetwork)).toEqual([
    'main',
    'main',
    'testnet4',
    'test',
  ]);
  expect(['P2P', 'light node', 'Bitcoin Core'].map(readBackend)).toEqual(['p2p', 'p2p', 'bitcoind']);
  expect(readPeers('10.0.0.1, "[::1]:5"; ::1  node.example', 'signet')).toEqual([
    '10.0.0.1:38333',
    '[::1]:5',
    '[::1]:38333',
    'node.example:38333',
  ]);
  expect(() => readPeers('18444', 'regtest')).toThrow('expected host:port');
  expect(readRpcUrl(' localhost:8332 ')).toEqual({ url: 'http://localhost:8332' });
  expect(readRpcUrl('me:secret@localhost:8332')).toEqual({
    url: 'http://localhost:8332',
    user: 'me',
    password: 'secret',
  });
  expect(readPath("'/my files/.cookie' ")).toBe('/my files/.cookie');
  expect([readAlias('“my node”'), readAlias('  ')]).toEqual(['my node', undefined]);
  expect(['Abandon ', '7. abandon', 'aban', 'aba', 'abandoned'].map((text) => isWord(text, 'abandon'))).toEqual([
    true,
    true,
    true,
    false,
    false,
  ]);
});
