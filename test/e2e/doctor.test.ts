/** Each check of `runnel doctor` meets its problem for real: in daemons of their own, or in the nodes of a test mesh. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import type { Check } from '../../src/api/contract/doctor.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { programPath, shiftedClockUrl } from '../../src/devnet/cluster/programs.ts';
import { startMesh } from '../../src/devnet/testing/testing.ts';
import { createClient, findApi } from '../../src/sdk/client/client.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { run } from '../harness/cli/in-process.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const folder = mkdtempSync(join(tmpdir(), 'runnel-doctor-'));
const programs: RunningProgram[] = [];

beforeAll(compilePrograms, 300_000);
afterEach(async () => {
  for (const program of programs.splice(0)) await program.stop('SIGKILL');
});
afterAll(() => rmSync(folder, { recursive: true }));

function start(name: 'runneld' | 'chain', args: readonly string[], aheadSeconds = 0): RunningProgram {
  const clock = aheadSeconds === 0 ? {} : { NODE_OPTIONS: `--import ${shiftedClockUrl(aheadSeconds)}` };
  const program = new RunningProgram(`programs/${name}.js`, args, folder, clock);
  programs.push(program);
  return program;
}

/** Starts an embedded chain. `rpc` and `p2p` are the settings of a node for either backend. */
async function startChain(aheadSeconds = 0) {
  const dataDir = mkdtempSync(join(folder, 'chain-'));
  const [rpcPort, p2pPort] = await freePorts(2);
  const program = start(
    'chain',
    ['--datadir', dataDir, '--rpcport', `${rpcPort}`, '--p2p-port', `${p2pPort}`],
    aheadSeconds,
  );
  await expect.poll(() => readFileSync(join(dataDir, 'rpcport'), 'utf8')).toContain(`${rpcPort}`);
  return {
    program,
    rpc: rpcSettings(`http://127.0.0.1:${rpcPort}`, join(dataDir, '.cookie')),
    p2p: `chain.backend = "p2p"\nchain.peers = ["127.0.0.1:${p2pPort}"]`,
  };
}

const rpcSettings = (url: string, cookie: string): string =>
  `chain.rpc_url = "${url}"\nchain.rpc_cookie_file = "${cookie}"`;

function configure(settings: string, dataDir = mkdtempSync(join(folder, 'node-'))): string {
  const ports = 'api_port = 0\nlisten = ["/ip4/127.0.0.1/tcp/0"]\nlightning.listen = ["127.0.0.1:0"]';
  writeFileSync(join(dataDir, 'runneld.toml'), `${ports}\n${settings}\n`);
  return dataDir;
}

async function startDaemon(dataDir: string, aheadSeconds = 0): Promise<RunningProgram> {
  const daemon = start('runneld', ['--datadir', dataDir], aheadSeconds);
  await daemon.says(/ ready/);
  return daemon;
}

/** Returns the exit status, and each check as one text. */
async function doctor(
  where: string | Record<string, string>,
  ...flags: string[]
): Promise<Record<string, string | number>> {
  const environment = typeof where === 'string' ? { RUNNEL_DIR: where } : where;
  const { status, stdout } = await run(['doctor', '--json', ...flags], { environment });
  const { checks } = JSON.parse(stdout) as { checks: Check[] };
  for (const check of checks) expect(check.advice !== undefined, check.name).toBe(/warning|failed/.test(check.status));
  return {
    exit: status,
    ...Object.fromEntries(checks.map((each) => [each.name, `${each.status}: ${each.message} → ${each.advice}`])),
  };
}

const finds = (where: Parameters<typeof doctor>[0], exit: number, expected: Partial<Record<Check['name'], RegExp>>) =>
  expect
    .poll(() => doctor(where), { timeout: 60_000, interval: 100 })
    .toMatchObject({
      exit,
      ...Object.fromEntries(Object.entries(expected).map(([name, each]) => [name, expect.stringMatching(each)])),
    });

describe('a daemon that runs', () => {
  it('is told of a damaged backup, a lost seed and a chain that went away, also after it has crashed', async () => {
    const chain = await startChain();
    const dataDir = configure(chain.rpc);
    const daemon = await startDaemon(dataDir);
    await finds(dataDir, 0, {
      node: /^ok/,
      chain: /^ok.*full node/,
      clock: /^ok/,
      backup: /^ok/,
      liquidity: /^warning.*newaddress/,
    });
    expect(await doctor(dataDir, '--strict')).toMatchObject({ exit: 1 });
    const { stdout } = await run(['--datadir', dataDir, 'doctor']);
    expect(stdout.trimEnd().split('\n')).toHaveLength(10);
    expect(stdout).toContain(`\`runnel --datadir ${dataDir} newaddress\``);

    writeFileSync(join(dataDir, 'channel.backup'), 'torn');
    await finds(dataDir, 1, { backup: /^failed.*backup export --out/ });
    await run(['--datadir', dataDir, 'backup', 'export', '--out', join(dataDir, 'channel.backup')]);
    await finds(dataDir, 0, { backup: /^ok/ });
    renameSync(join(dataDir, 'seed'), join(dataDir, 'aside'));
    await finds(dataDir, 1, { backup: /^failed.*`seed` is missing/ });
    renameSync(join(dataDir, 'aside'), join(dataDir, 'seed'));

    await chain.program.stop('SIGKILL');
    await finds(dataDir, 1, { chain: /^failed.*chain backend is unavailable/, clock: /^skipped/ });
    await daemon.stop('SIGKILL');
    await finds(dataDir, 3, { node: /^failed: the node does not run → start it/, chain: /^failed/ });
  });

  it('is told that its clock is not that of its Bitcoin peers, and that it has lost them', async () => {
    const chain = await startChain(90 * 60);
    const dataDir = configure(chain.p2p);
    await startDaemon(dataDir);
    await finds(dataDir, 1, { chain: /^ok.*1 Bitcoin peer/, clock: /^failed.*90 min behind 1 Bitcoin peer/ });
    await chain.program.stop('SIGKILL');
    await finds(dataDir, 1, { chain: /^failed.*peer.* → check this machine's connection/ });
  });

  it.skipIf(bitcoind === undefined)("is told that its clock is not bitcoind's", async () => {
    const chain = await Bitcoind.start();
    try {
      const dataDir = configure(rpcSettings(chain.url, chain.cookieFile));
      await startDaemon(dataDir, 20 * 60);
      await finds(dataDir, 0, { clock: /^warning.*20 min ahead of bitcoind/ });
    } finally {
      await chain.stop();
    }
  });

  it('is told how long its sync takes, as are its log, its overview and whoever comes too early', async () => {
    let blocks = 100;
    const downloading = createServer(async (request, response) => {
      const { id } = JSON.parse(await text(request)) as { id: unknown };
      const result = {
        version: 290_000,
        chain: 'testnet4',
        initialblockdownload: true,
        blocks: (blocks += 10),
        headers: 90_000,
        bestblockhash: '00'.repeat(32),
      };
      response.end(JSON.stringify({ id, result, error: null }));
    }).listen(0, '127.0.0.1');
    await once(downloading, 'listening');
    writeFileSync(join(folder, 'cookie'), 'a:b');
    const url = `http://127.0.0.1:${(downloading.address() as AddressInfo).port}`;
    const dataDir = configure(`network = "testnet4"\n${rpcSettings(url, join(folder, 'cookie'))}`);
    await finds(dataDir, 3, { chain: /^warning: bitcoind is still downloading/ });
    const progress = /waits for bitcoind: block [0-9]+ of 90000 \([0-9]+%, about [0-9]+ \w+ left\)/;
    await start('runneld', ['--datadir', dataDir]).says(progress);
    await finds(dataDir, 0, { node: /^warning/, chain: progress, liquidity: /^skipped/ });
    expect((await run(['--datadir', dataDir, 'overview'])).stdout).toMatch(progress);
    expect((await run(['--datadir', dataDir, 'newaddress'])).stderr).toMatch(progress);
    downloading.close();
  });

  it('is checked as a tower if it is only a tower', async () => {
    const { rpc } = await startChain();
    const [towerDir, nodeDir] = [configure(`${rpc}\ntower.only = true\ntower.listen = "127.0.0.1:0"`), configure(rpc)];
    const [tower] = await Promise.all([startDaemon(towerDir), startDaemon(nodeDir)]);
    await finds(towerDir, 0, {
      chain: /^ok/,
      towers: /^warning.*no clients/,
      liquidity: /^skipped: a tower has no wallet/,
    });
    const { address } = await createClient(findApi(towerDir)!).towerinvite({ own: true });
    await createClient(findApi(nodeDir)!).addtower({ address, own: true, name: 'attic' });
    await finds(towerDir, 0, { towers: /^ok.*1 own node/ });
    await finds(nodeDir, 0, { towers: /^ok: watched.*attic/ });
    await tower.stop('SIGKILL');
    await finds(towerDir, 3, { node: /the tower does not run.*--tower-only/, chain: /^ok/ });
  });
});

describe('a daemon that does not run', () => {
  it('is told what keeps it from starting', async () => {
    await finds(join(folder, 'none'), 3, { node: /there is no node.*runnel init/ });
    await finds(configure('aliass = "me"'), 3, { node: /cannot start: aliass .*no such key/, disk: /free/ });
    const { rpc } = await startChain();
    await finds(configure(`network = "testnet4"\n${rpc}`), 3, {
      chain: /^failed: expected bitcoind to be on testnet4/,
    });
    const taken = /:([0-9]+)"/.exec(rpc)![1]!;
    await finds({ RUNNEL_DIR: configure(rpc), RUNNEL_API_PORT: taken }, 3, { node: /is in use.*api_port/ });
    const environment = { RUNNEL_DIR: configure(rpc), RUNNEL_PASSPHRASE: 'right' };
    await run(['init', '--words-out', join(folder, 'words')], { environment });
    await finds({ ...environment, RUNNEL_PASSPHRASE: 'wrong' }, 3, { node: /the passphrase does not decrypt/ });
    await finds(environment.RUNNEL_DIR, 3, { node: /needs the passphrase/, chain: /^ok/ });
  });

  const mayMount = spawnSync('unshare', ['-Urm', 'mount', '-t', 'tmpfs', 'none', folder]).status === 0;
  it.skipIf(!mayMount).each([
    ['20m', /^FAILED +disk +only 20 MB free → free some space/m],
    ['500m', /^warning +disk +only 524 MB free/m],
  ])('is told of a disk of %s', (size, line) => {
    const dataDir = join(folder, size);
    mkdirSync(dataDir);
    const script = `mount -t tmpfs -o size=${size} none "$0" && touch "$0/runneld.toml" && "$1" "$2" --datadir "$0" doctor`;
    const args = ['-Urm', 'sh', '-c', script, dataDir, process.execPath, programPath('runnel')];
    expect(spawnSync('unshare', args, { encoding: 'utf8' }).stdout).toMatch(line);
  });
});

it('a node with channels is told of its liquidity, towers, fee reserve and peers', async () => {
  const mesh = await startMesh({ seed: 'doctor', nodes: ['alice', 'bob'] });
  try {
    const [alice, bob] = [mesh.alice, mesh.bob].map(({ url, token }) => ({ RUNNEL_HOST: url, RUNNEL_TOKEN: token }));
    const { address } = await mesh.alice.newaddress();
    await mesh.bob.withdraw({ address, all: true });
    await mesh.alice.connect({ nodeId: mesh.bob.nodeId });
    await mesh.alice.open({ nodeId: mesh.bob.nodeId, amountSat: 1_000_000n });
    await finds(alice!, 0, { liquidity: /^warning.*pending channel/ });
    await mesh.mine(6);
    await finds(alice!, 0, {
      liquidity: /^warning.*receive 0 sat → to be paid/,
      feeReserve: /^ok.*10\u202f000 sat/,
      towers: /^ok/,
    });
    await finds(bob!, 1, { liquidity: /^warning.*send 0 sat/, feeReserve: /^failed.*newaddress/ });
    await mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 100_000_000n });
    await mesh.wait(60_000);
    await finds(alice!, 0, { liquidity: /^ok/, towers: /^warning: no tower watches 1 channel/, backup: /^ok.*1 peer/ });
    await mesh.kill('bob');
    await finds(alice!, 0, {
      reachability: /^warning.*not connected to any channel peer/,
      liquidity: /1 channel offline/,
    });
    await finds(bob!, 3, { node: /^failed.*node's own machine/ });
  } finally {
    await mesh.stop();
  }
});

it('raises no alarm after a restart for a damaged row that the owner has accepted', async () => {
  const dataDir = configure((await startChain()).rpc);
  await (await startDaemon(dataDir)).stop('SIGTERM');
  const database = openDatabase({ path: join(dataDir, 'runnel.db') });
  database.run("INSERT INTO missed_htlcs VALUES ('0/0', -77, 1, 0, NULL, NULL)");
  database.close();
  const hasAlarm = async (): Promise<boolean> =>
    (await createClient(findApi(dataDir)!).overview({})).alarms.some(({ code }) => code === 'rows_damaged');
  const daemon = await startDaemon(dataDir);
  expect(await hasAlarm()).toBe(true);
  expect((await run(['doctor', '--accept-damage'], { environment: { RUNNEL_DIR: dataDir } })).status).toBe(0);
  await daemon.stop('SIGTERM');
  await startDaemon(dataDir);
  expect(await hasAlarm()).toBe(false);
});
