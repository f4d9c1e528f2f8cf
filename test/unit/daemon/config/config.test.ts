// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { SAFE_CLTV_EXPIRY_DELTA } from '../../../../machines/forwarding/rules.ts';
import { parseFlags } from '../../../../src/cli/runneld-flags.ts';
import { CONFIG_FILE, ConfigError, loadConfig } from '../../../../src/daemon/config/config.ts';
import { dataDirectory } from '../../../../src/daemon/config/data-directory.ts';
import { configKeys } from '../../../../src/daemon/config/keys.ts';
import { optionsOf } from '../../../../src/features/buying/settings.ts';
import { saved } from '../../../harness/input/saved.ts';

const PEER = `02${'11'.repeat(32)}`;
let dataDir: string;

beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'runnel-config-'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

const toml = (text: string): void => writeFileSync(join(dataDir, CONFIG_FILE), text);

function problems(sources: Omit<Parameters<typeof loadConfig>[0], 'dataDir'> = {}): readonly string[] {
  try {
    loadConfig({ dataDir, ...sources });
  } catch (error) {
    expect(error).toBeInstanceOf(ConfigError);
    return (error as ConfigError).details.problems as string[];
  }
  throw new Error('the configuration was accepted');
}

describe('channel.contribute', () => {
  const ruleOf = (sources = {}): readonly string[] => loadConfig({ dataDir, ...sources }).config.channel.contribute;
  const flag = (...texts: string[]) => parseFlags(texts.flatMap((text) => ['--channel-contribute', text]));
  const peer = `02${'ab'.repeat(32)}`;

  it('is read from the file, a variable and flags as people write it', () => {
    const expected = [`${peer}=1000000`, 'any=500000'];
    expect(ruleOf(flag(`${peer.toUpperCase()}=0.01BTC`, 'ANY=500K'))).toEqual(expected);
    expect(ruleOf({ environment: { RUNNEL_CHANNEL_CONTRIBUTE: ` ${peer} = 1M , any = 500 000 sat` } })).toEqual(
      expected,
    );
    toml(`[channel]\ncontribute = ["${peer}=0.01 btc", "any=500k"]`);
    expect([ruleOf(), ruleOf(flag('none'))]).toEqual([expected, []]);
  });

  it.each([
    [`${peer}=1,${peer.toUpperCase()}=2`, 'expected each peer once'],
    ['any=1k,Any=2k', 'expected each peer once, got "Any=2k"'],
    ['any=500,000', 'expected amounts without commas'],
    ['any=500.000', 'some people write thousands'],
    ['any=-5', 'expected an amount in sat'],
    ['any=', 'expected an amount in sat'],
    ['any=22000000btc', 'expected at most'],
    ['500k', 'or any=<amount>'],
    ['bob=500k', 'with the whole id'],
  ])('refuses %s', (text, cause) => expect(problems(flag(text))).toEqual([expect.stringContaining(cause)]));
});

describe('the configuration', () => {
  it('switches the tower on by flag, variable or file, and names a word that is no yes or no', () => {
    const isOn = (sources = {}): boolean => loadConfig({ dataDir, ...sources }).config.tower.enabled;
    expect(isOn()).toBe(false);
    expect(isOn(parseFlags(['--datadir', dataDir, '--tower']))).toBe(true);
    expect(isOn({ environment: { RUNNEL_TOWER: ' Yes' } })).toBe(true);
    toml('[tower]\nenabled = true');
    expect([isOn(), isOn({ environment: { RUNNEL_TOWER: '0' } })]).toEqual([true, false]);
    expect(problems({ environment: { RUNNEL_TOWER_ONLY: 'maybe' } })).toEqual([
      'tower.only (from RUNNEL_TOWER_ONLY): expected true or false, got "maybe"',
    ]);
  });

  it('takes all peers, some or none for splices, by flag, variable or file', () => {
    const peers = (sources = {}) => loadConfig({ dataDir, ...sources }).config.channel.splicePeers;
    const byFlag = (text: string) => peers(parseFlags(['--datadir', dataDir, '--channel-splice-peers', text]));
    expect([peers(), byFlag(PEER), byFlag('none'), byFlag('')]).toEqual([undefined, [PEER], [], []]);
    expect(peers({ environment: { RUNNEL_CHANNEL_SPLICE_PEERS: 'None' } })).toEqual([]);
    for (const value of ['[]', '"none"', '["none"]']) {
      toml(`[channel]\nsplice_peers = ${value}`);
      expect(peers()).toEqual([]);
    }
    expect([byFlag('All'), byFlag('[]'), byFlag(PEER.toUpperCase())]).toEqual([undefined, [], [PEER]]);
    expect(peers({ environment: { RUNNEL_CHANNEL_SPLICE_PEERS: 'all' } })).toBeUndefined();
    expect(problems({ flags: { 'channel.zero_conf_peers': 'all' } })).toEqual([expect.stringContaining('got "all"')]);
    expect(problems({ flags: { 'channel.splice_peers': `none,${PEER}` } })).toEqual([
      expect.stringMatching(/^channel.splice_peers .* got "none"/),
    ]);
  });

  it('joins the lists of a flag that is repeated, and takes the last value of any other flag', () => {
    const peers = ['--chain-peers', '127.0.0.1:1, 127.0.0.1:2', '--chain-peers', '', '--chain-peers=127.0.0.1:3'];
    const flags = parseFlags(['--datadir', dataDir, ...peers, '--listen', '', '--alias', 'a', '--alias', 'b']);
    expect(loadConfig(flags).config).toMatchObject({
      chain: { peers: ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'] },
      listen: [],
      alias: 'b',
    });
  });

  it('refuses a file of more than 1 MiB', () => {
    toml('#'.repeat(1_048_577));
    expect(problems()).toEqual([expect.stringContaining('expected at most 1048576 bytes')]);
  });

  it('quotes only the ends of a long value, and names only the first of many problems', () => {
    toml(`alias = "${'a'.repeat(500_000)}"`);
    expect(problems().join().length).toBeLessThan(600);
    toml(Array.from({ length: 5_000 }, (_, index) => `key${index} = 1`).join('\n'));
    expect(problems()).toHaveLength(21);
    expect(problems().at(-1)).toBe('and 4980 more');
  });

  it('has defaults for everything', () => {
    const { config, warnings } = loadConfig({ dataDir });
    expect(config).toMatchObject({
      dataDir,
      network: 'regtest',
      apiPort: 9737,
      listen: ['/ip4/0.0.0.0/tcp/9736'],
      chain: { rpcUrl: 'http://127.0.0.1:18443' },
      policy: { feeBaseMsat: 1000n, feePpm: 100, cltvExpiryDelta: 80, followIntervalSeconds: 86_400, followBurst: 2 },
      passphrase: undefined,
    });
    expect(warnings).toEqual([]);
    // BOLT 2, "`cltv_expiry_delta` Selection": by default nothing that is forwarded can be lost.
    expect(config.policy.cltvExpiryDelta).toBeGreaterThanOrEqual(SAFE_CLTV_EXPIRY_DELTA);
  });

  it('takes flags before environment before file before defaults, key by key', () => {
    toml('alias = "file"\ncolor = "#111111"\napi_port = 1\n[policy]\nfee_base_msat = 1\nfee_ppm = 1\n');
    const { config } = loadConfig({
      dataDir,
      environment: { RUNNEL_ALIAS: 'environment', RUNNEL_API_PORT: '2', RUNNEL_POLICY_FEE_PPM: '2' },
      flags: { alias: 'flag', 'policy.fee_base_msat': '3' },
    });
    expect(config).toMatchObject({
      alias: 'flag',
      apiPort: 2,
      color: '#111111',
      policy: { feePpm: 2, feeBaseMsat: 3n, cltvExpiryDelta: 80 },
    });
  });

  it('reads the address and the token of a provider, and repeats no token that is written wrongly', () => {
    const id = `02${'ab'.repeat(32)}`;
    const liquidityOf = (tokens: string) =>
      loadConfig({
        dataDir: '/no/such/folder',
        flags: { 'liquidity.providers': `${id}@lsp.example:9735` },
        environment: { RUNNEL_LIQUIDITY_PROVIDER_TOKENS: tokens },
      }).config.liquidity;
    expect(optionsOf({ liquidity: liquidityOf(`${id}=s3cret==`) })).toMatchObject({
      buying: { providers: [id], addresses: new Map([[id, 'lsp.example:9735']]) },
      providerTokens: new Map([[id, 's3cret==']]),
    });
    expect(() => liquidityOf('s3cret')).toThrow(/expected <node id>=<token>, got something else$/);
  });

  it("reads a provider's delay, within the limits of channel.to_self_delay", () => {
    const delaysOf = (blocks: string) =>
      optionsOf(loadConfig({ dataDir, flags: { 'liquidity.provider_delays': `${PEER}=${blocks}` } }).config).buying
        .delays;
    expect(delaysOf('432')).toEqual(new Map([[PEER, 432]]));
    for (const wrong of ['', '5', '2017', '1e3', '3 days']) expect(() => delaysOf(wrong)).toThrow(/6 to 2016 blocks/);
  });

  it('gives every key a variable of its own, and a flag unless it is a secret', () => {
    expect(new Set(configKeys.map((key) => key.environment)).size).toBe(configKeys.length);
    expect(configKeys.filter((key) => key.flag === undefined).map((key) => key.name)).toEqual([
      'tor.password',
      'chain.rpc_password',
      'liquidity.provider_tokens',
      'cold.descriptor',
      'postgres.url',
    ]);
    expect(configKeys.every((key) => key.help.length > 0)).toBe(true);
    expect(configKeys.find((key) => key.name === 'chain.rpc_url')).toMatchObject({
      environment: 'RUNNEL_CHAIN_RPC_URL',
      flag: '--chain-rpc-url',
    });
  });

  it('takes the origins of pages as browsers copy them, and no more than an origin', () => {
    const flags = (origins: string) => ({ flags: { api_origins: origins } });
    const { config } = loadConfig({ dataDir, ...flags('https://Shop.example/, http://localhost:8080') });
    expect(config.apiOrigins).toEqual(['https://shop.example', 'http://localhost:8080']);
    expect(loadConfig({ dataDir }).config.apiOrigins).toEqual([]);
    for (const wrong of [
      '*',
      'null',
      'shop.example',
      'https://shop.example/pay',
      'https://me@shop.example',
      'file:///',
    ])
      expect(problems(flags(wrong))).toEqual([expect.stringContaining('expected an origin')]);
  });

  it('reads lists from the file and, with commas, from text', () => {
    toml(`bootstrap = ["${PEER}@/ip4/10.0.0.1/tcp/9736"]\n[lightning]\nlisten = ["[::]:9735"]`);
    const environment = {
      RUNNEL_LISTEN: '/ip4/127.0.0.1/tcp/1, /ip4/127.0.0.1/tcp/2',
      RUNNEL_LIGHTNING_ANNOUNCE: 'ln.example:9735',
    };
    const { config } = loadConfig({ dataDir, environment });
    expect(config.listen).toEqual(['/ip4/127.0.0.1/tcp/1', '/ip4/127.0.0.1/tcp/2']);
    expect(config.bootstrap).toEqual([{ nodeId: PEER, address: '/ip4/10.0.0.1/tcp/9736' }]);
    expect(config.lightning).toMatchObject({ listen: ['[::]:9735'], announce: ['ln.example:9735'] });
  });

  it('takes a given graph on regtest only', () => {
    const flags = { network: 'signet', given_graph_file: '/graph' };
    expect(() => loadConfig({ dataDir, flags })).toThrow('a made-up graph is for regtest only');
  });

  it("takes bitcoind's default port from the network", () => {
    expect(loadConfig({ dataDir, flags: { network: 'signet' } }).config.chain.rpcUrl).toBe('http://127.0.0.1:38332');
  });

  it.each([
    [{}, 'bitcoind'],
    [{ network: 'testnet4' }, 'bitcoind'],
    [{ network: 'signet' }, 'p2p'],
    [{ network: 'main' }, 'p2p'],
    [{ network: 'main', 'chain.rpc_cookie_file': '/cookie' }, 'bitcoind'],
    [{ network: 'main', 'chain.rpc_url': 'http://127.0.0.1:1' }, 'bitcoind'],
    [{ network: 'main', 'chain.rpc_cookie_file': '/cookie', 'chain.backend': 'p2p' }, 'p2p'],
    [{ 'chain.peers': '127.0.0.1:18444' }, 'p2p'],
  ])('chooses the chain backend for %j', (flags, backend) => {
    expect(loadConfig({ dataDir, flags }).config.chain.backend).toBe(backend);
  });

  it('refuses a light node on regtest without peers, and peers that nothing would use', () => {
    expect(problems({ flags: { 'chain.backend': 'p2p' } })).toEqual([expect.stringContaining('no DNS seeds')]);
    const flags = { 'chain.backend': 'bitcoind', 'chain.peers': '127.0.0.1:18444' };
    expect(problems({ flags })).toEqual([expect.stringContaining('only the p2p backend')]);
  });

  it('names key, source, expectation and value of everything that is wrong, at once', () => {
    toml('alias = 7\ncolour = "#fff"\n[channel]\ndust_limit_sat = 1\n[chain]\nrpc_port = 1\n');
    const found = problems({
      environment: { RUNNEL_API_PORT: '70000' },
      flags: { 'log.level': 'loud', listen: 'nowhere' },
    });
    expect(found).toHaveLength(7);
    const line = (start: string): string | undefined => found.find((problem) => problem.startsWith(start));
    expect(line('alias')).toMatch(/runneld\.toml\): expected text in quotes, got 7/);
    expect(line('colour')).toMatch(/there is no such key; expected one of alias, color/);
    expect(line('chain.rpc_port')).toMatch(/there is no such key; expected one of chain\.backend, .*chain\.rpc_url/);
    expect(line('api_port')).toBe('api_port (from RUNNEL_API_PORT): expected at most 65535, got 70000');
    expect(line('log.level')).toMatch(/\(from --log-level\).*got "loud"/);
    expect(line('listen')).toMatch(/\(from --listen\): expected a multiaddr .*, got "nowhere"/);
    expect(line('channel.dust_limit_sat')).toMatch(/expected at least 354, got 1/);
  });

  it.each([
    ['alias = ', /is not valid TOML/],
    ['chain = 1', /expected a table, \[chain\], got 1/],
    ['[alias]\nx = 1', /alias .*got a table/],
    ['listen = 9736', /^listen [^\n]*a list in brackets, such as \["\/ip4[^\n]*$/],
    ['[policy]\nfee_base_msat = "1000 coins"', /expected an amount in msat, such as .*, got "1000 coins"/],
    ['api_port = 1.5', /api_port .*got 1.5/],
    ['alias = "ß234567890123456789012345678901234"', /32 bytes/],
    ['[chain]\nrpc_user = "a"', /expected both or neither/],
    ['[chain]\nrpc_user = "a"\nrpc_password = "b"\nrpc_cookie_file = "c"', /either a cookie file/],
    ['[chain]\nrpc_url = "ftp://x"', /expected an http URL/],
    ['[chain]\nrpc_url = "https://x"', /expected an http URL/],
    [
      '[channel]\nmin_funding_sat = 50000\nmax_funding_sat = 40000',
      /expected at most 40000 \(max_funding_sat\), got 50000/,
    ],
    ['[policy]\nfollow_min_ppm = 10', /follow_min_ppm and policy.follow_max_ppm: expected both or neither/],
    ['[policy]\nfollow_min_ppm = 10\nfollow_max_ppm = 9', /expected at most 9 \(follow_max_ppm\), got 10/],
    ['[lightning]\nunlisted = true\nannounce = ["example.com:9735"]', /unlisted: expected at most one of them/],
    ['__proto__ = 1', /no such key/],
    ['bootstrap = ["x@1.2.3.4:1"]', /expected <node id>@/],
  ])('refuses %j', (text, expected) => {
    toml(text);
    expect(problems().join('\n')).toMatch(expected);
  });

  it('never shows a secret in an error', () => {
    toml('[chain]\nrpc_user = "a"\nrpc_password = 123456789\n');
    expect(problems().join('\n')).not.toContain('123456789');
  });

  it.each([
    [
      'beside it',
      '[chain]\nrpc_password = "hunter2"\npoll_interval_ms = [1s]\n',
      /toml is not valid TOML: line 3, column/,
    ],
    ['in its own line', '[chain]\nrpc_password = hunter2\n', /line 2, column 16: invalid value/],
    ['with old line ends', '[chain]\rrpc_password = "hunter2"\r', /line 1, column/],
    ['without quotes', '[chain]\nrpc_password = 1999-99-99', /line 2, column 16: invalid date/],
    ['in the brackets', '[[chain]]\nrpc_password = "hunter2"', /expected a table, \[chain\], got \[a table\]/],
    ['in a URL', '[chain]\nrpc_url = "https://alice:hunter2@127.0.0.1"', /got "https:\/\/127\.0\.0\.1"/],
  ])('names the place of a slip, and never the password: %s', (_, text, expected) => {
    toml(text);
    const found = problems().join('\n');
    expect(found).toMatch(expected);
    expect(found).not.toMatch(/hunter2|1999/);
  });

  it('is the same however its file was saved, or is refused with the encoding', () => {
    const path = join(dataDir, CONFIG_FILE);
    for (const bytes of Object.values(saved('alias = "Zoë"\r\n'))) {
      writeFileSync(path, bytes);
      expect(loadConfig({ dataDir }).config.alias).toBe('Zoë');
    }
    writeFileSync(path, Buffer.from('network = "main"\nalias = "Zoë"', 'latin1'));
    expect(problems()).toEqual([`${path} is not UTF-8 (line 2 has letters in another encoding): save it as UTF-8`]);
  });

  it('refuses a variable that has lost letters', () => {
    const environment = { RUNNEL_ALIAS: Buffer.from('Zoë', 'latin1').toString() };
    expect(problems({ environment })).toEqual([expect.stringMatching(/^alias \(from RUNNEL_ALIAS\): expected UTF-8/)]);
  });

  it('counts paths from the folder of its file, or from the working directory if they are only there', () => {
    toml('passphrase_file = "pass.txt"\n[chain]\nrpc_cookie_file = "~/.bitcoin/runnel-none"');
    writeFileSync(join(dataDir, 'pass.txt'), 'correct horse\n');
    const { config } = loadConfig({ dataDir });
    expect(config.passphrase).toBe('correct horse');
    expect(config.chain.rpcCookieFile).toBe(join(homedir(), '.bitcoin', 'runnel-none'));
    toml('[chain]\nrpc_cookie_file = "package.json"');
    expect(loadConfig({ dataDir }).config.chain.rpcCookieFile).toBe(resolve('package.json'));
  });

  it('does not take a secret from a flag', () => {
    const flags = { 'chain.rpc_password': 'x', 'chain.rpc_user': 'y' };
    expect(problems({ flags }).join('\n')).toMatch(/expected both or neither/);
  });

  it('takes the passphrase from a file or the environment, not from both', () => {
    const file = join(dataDir, 'passphrase');
    writeFileSync(file, 'correct horse\n');
    toml(`passphrase_file = ${JSON.stringify(file)}`);
    expect(loadConfig({ dataDir }).config.passphrase).toBe('correct horse');
    expect(problems({ environment: { RUNNEL_PASSPHRASE: 'x' } }).join('')).toMatch(/got both/);
    writeFileSync(file, '\n');
    expect(problems().join('')).toMatch(/empty line/);
    rmSync(file);
    expect(problems().join('')).toMatch(/cannot be read/);
    toml('');
    expect(loadConfig({ dataDir, environment: { RUNNEL_PASSPHRASE: 'x' } }).config.passphrase).toBe('x');
  });

  it('warns of variables that set nothing', () => {
    expect(loadConfig({ dataDir, environment: { RUNNEL_ALAIS: 'x', RUNNEL_DIR: 'y', HOME: 'z' } }).warnings).toEqual([
      'the environment variable RUNNEL_ALAIS is unknown and has no effect (runneld --help lists all variables)',
    ]);
  });

  it('reports a file that cannot be read', () => {
    rmSync(dataDir, { recursive: true });
    writeFileSync(dataDir, '');
    expect(problems().join('')).toMatch(/cannot be read/);
  });
});

describe('the data folder', () => {
  it('is the flag, or RUNNEL_DIR, or ~/.runnel', () => {
    expect(dataDirectory('/a', { RUNNEL_DIR: '/b' })).toBe('/a');
    expect(dataDirectory(undefined, { RUNNEL_DIR: '/b' })).toBe('/b');
    expect(dataDirectory(undefined, {})).toMatch(/\.runnel$/);
  });
});
