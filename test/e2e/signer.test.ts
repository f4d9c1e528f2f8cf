/**
 * Alice keeps her keys in a validating signer, and has channels with Bob and with Carol, who has a signer too.
 * All are compiled programs on a real bitcoind. Each test goes on from the state that the one before it has left.
 */
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startNodeIn } from '../../scripts/bench/shared/start-node.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { ChainProcess } from '../../src/devnet/cluster/chain-process.ts';
import { giveCoins, waitForChain } from '../../src/devnet/cluster/funding.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { ProcessGroup, type ManagedProcess } from '../../src/devnet/cluster/process.ts';
import { channelBalance, takeSnapshot } from '../../src/devnet/cluster/snapshot.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { loadedIn, portsOf } from '../harness/cluster/footprint.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { ClusterRun } from '../harness/cluster/run.ts';
import { OWNER_COMMANDS, runnelIn, TestSigner, untilSigning } from '../harness/cluster/signer.ts';
import { expectedGains, Traffic } from '../harness/cluster/traffic.ts';

const WAITING = { timeout: 60_000, interval: 100 };
const CAPACITY_SAT = 2_000_000n;
const PUSH_SAT = 800_000n;
/** No close in these tests costs more in fees. */
const MAX_FEES_SAT = 20_000n;
/** Nobody has the key. */
const ELSEWHERE = 'bcrt1qqurswpc8qurswpc8qurswpc8qurswpc8dxm0gk';

let folder: string;
beforeAll(() => {
  compilePrograms();
  folder = mkdtempSync(join(tmpdir(), 'runnel-signer-'));
});
afterAll(() => {
  if (!process.env.RUNNEL_KEEP_LOGS) rmSync(folder, { recursive: true, force: true });
});

describe.skipIf(bitcoind === undefined)('a node with a validating signer', () => {
  const failed: ManagedProcess[] = [];
  let group: ProcessGroup;
  let chain: ChainProcess;
  let signer: TestSigner;
  let alice: NodeProcess, bob: NodeProcess, carol: NodeProcess;

  const running = (): NodeProcess[] => [alice, bob, carol].filter(({ state }) => state === 'up');
  const channelOf = (node: NodeProcess, channel: string) => node.client.channel({ channel });

  const startNode = (name: string, ...flags: string[]): Promise<NodeProcess> =>
    startNodeIn(group, folder, { name, chain, flags: ['--lightning-gossip-flush-ms', '200', ...flags] });

  /** Each run of the signer records the scripts that it loads. */
  async function restartSigner(): Promise<void> {
    vi.stubEnv('NODE_V8_COVERAGE', join(folder, 'loaded'));
    await signer.restart().finally(() => vi.unstubAllEnvs());
    if (alice?.state === 'up') await untilSigning(alice.client);
  }

  async function mine(blocks: number): Promise<void> {
    await chain.mine(blocks);
    await waitForChain({ chain, nodes: running() });
    await expect.poll(async () => (await signer.report()).height, WAITING).toBe(await chain.height());
  }

  async function confirm(blocks: number): Promise<void> {
    await expect.poll(() => chain.mempool(), WAITING).not.toEqual([]);
    await mine(blocks);
  }

  /** Opens a channel with funds on both sides, and returns its id once both ends can use it. */
  async function open(opener: NodeProcess, accepter: NodeProcess): Promise<string> {
    await opener.client.connect({ nodeId: accepter.id, address: accepter.address });
    const terms = { nodeId: accepter.id, amountSat: CAPACITY_SAT, pushMsat: PUSH_SAT * 1_000n };
    const { channelId } = await opener.client.open(terms);
    await confirm(6);
    const usable = { state: 'normal', policies: { remote: {} } };
    for (const node of [opener, accepter])
      await expect.poll(() => channelOf(node, channelId), WAITING).toMatchObject(usable);
    return channelId;
  }

  async function pay(payer: NodeProcess, payee: NodeProcess, amountSat: bigint) {
    const { invoice = '' } = await payee.client.invoice({ amountMsat: amountSat * 1_000n });
    const payment = await payer.client.pay({ invoice });
    expect(payment).toMatchObject({ status: 'succeeded' });
    return payment;
  }

  /** Runs `close`, and mines until the signer has resolved its channels. The descriptor must get this, less fees. */
  async function expectPayout(amountSat: bigint, close: () => Promise<unknown>): Promise<void> {
    const beforeSat = await signer.paidOutSat();
    await close();
    await confirm(1);
    const unresolved = async () => mine(12).then(async () => (await signer.report()).channels);
    await expect.poll(unresolved, WAITING).toEqual([]);
    const gainedSat = (await signer.paidOutSat()) - beforeSat;
    expect(gainedSat).toBeLessThanOrEqual(amountSat);
    expect(gainedSat).toBeGreaterThan(amountSat - MAX_FEES_SAT);
  }

  const balanceSat = async (channelId: string) => (await channelOf(alice, channelId)).localMsat / 1_000n;
  let withBob: string, withCarol: string;

  beforeAll(async () => {
    group = new ProcessGroup((child) => failed.push(child));
    chain = await ChainProcess.start(group, {
      kind: 'bitcoind',
      folder: join(folder, 'chain'),
      logPath: join(folder, 'chain.log'),
    });
    await chain.mine(1);
    signer = await TestSigner.init(group, chain, join(folder, 'signer'), 'tr');
    await restartSigner();
    signer.pair(join(folder, 'alice'));
    // Between two nodes with signers, neither can leave it to the other to announce their channel.
    const carols = await TestSigner.init(group, chain, join(folder, 'carols-signer'), 'wpkh');
    carols.setPolicy({ daily_limit_sat: 10_000_000, daily_channels: 20 });
    carols.pair(join(folder, 'carol'));
    await carols.restart();
    [alice, bob, carol] = [await startNode('alice'), await startNode('bob'), await startNode('carol')];
  });
  afterAll(() => group?.stop());

  it('is set up as the guide says, has no seed, and watches the deposit address of the signer', async () => {
    const { said } = await runnelIn(signer.folder, 'signer', 'status');
    expect(said).toMatch(new RegExp(`node id +${alice.id}`));
    const [, deposit = ''] = /deposit address +(\w+)/.exec(said) ?? [];
    const others = [(await bob.client.newaddress()).address, (await carol.client.newaddress()).address];
    await giveCoins(chain, [deposit, deposit, deposit, ...others], false);
    await mine(1);
    expect((await signer.report()).wallet.confirmedSat).toBe(15_000_000_000n);
    expect((await alice.client.balance()).onchain.confirmedSat).toBe(15_000_000_000n);
    const { dataDir } = alice.options;
    expect(readdirSync(dataDir)).not.toContain('seed');
    expect((await runnelIn(dataDir, 'getinfo')).said).toMatch(/signer .* signs; /);
    expect(await runnelIn(dataDir, 'doctor')).toEqual({ status: 0, said: expect.stringMatching(/ok +signer/i) });
  });

  it('keeps to its limit, until the owner approves more, or raises it in signer.toml', async () => {
    withBob = await open(bob, alice);
    const { invoice = '' } = await bob.client.invoice({ amountMsat: 150_000_000n });
    await expect(alice.client.pay({ invoice })).rejects.toThrow(/spending_limit/);
    const withdrawal = { address: ELSEWHERE, amountSat: 150_000n };
    await expect(alice.client.withdraw(withdrawal)).rejects.toThrow(/spending_limit/);
    expect(await chain.mempool()).toEqual([]);

    const asOwner = async (...args: string[]) => (await runnelIn(signer.folder, 'signer', ...args)).said;
    expect(await asOwner('approve', `lightning:${invoice.toUpperCase()}`)).toContain(`to the node ${bob.id}`);
    const blank = (await bob.client.invoice({})).invoice ?? '';
    expect(await asOwner('approve', blank, '5000')).toContain('this invoice has no amount');
    expect(await asOwner('approve', invoice, '900000')).toContain('leave the amount out');
    expect(await asOwner('approve', ELSEWHERE, '150k')).toContain('Approved');
    expect(await asOwner('status')).toMatch(/approved +the payment[^]*a thief costs +at most [\d\s]+ sat/);
    expect(await alice.client.pay({ invoice })).toMatchObject({ status: 'succeeded' });
    await alice.client.withdraw(withdrawal);
    await confirm(1);
    expect(await asOwner('log')).toMatch(new RegExp(`owner[^]*payment[^]*paid[^]*withdrawal.*${ELSEWHERE}`));
    expect(await signer.report()).toMatchObject({ remaining: { paymentsSat: 100_000n }, approvals: [], alarms: [] });

    signer.setPolicy({ daily_limit_sat: 10_000_000, daily_channels: 20 });
    await restartSigner();
    await pay(alice, bob, 150_000n);
  });

  it('opens a channel, pays, receives and forwards, with invoices and offers', async () => {
    withCarol = await open(alice, carol);
    const policies = async ({ client }: NodeProcess) =>
      (await client.graph()).channels.flatMap(({ policy1, policy2 }) => [policy1, policy2]).filter(Boolean);
    for (const node of running()) await expect.poll(() => policies(node), WAITING).toHaveLength(4);
    await pay(alice, carol, 50_000n);
    await pay(carol, alice, 20_000n);
    const { paymentsSat } = (await signer.report()).remaining;
    for (const amountSat of [1n, 200_000n]) await pay(bob, carol, amountSat);
    await expect.poll(async () => (await signer.report()).remaining.paymentsSat).toBe(paymentsSat);
    for (const [payer, payee] of [
      [alice, carol],
      [bob, alice],
    ] as const) {
      const { offer } = await payee.client.offer({ amountMsat: 5_000_000n, description: 'tea' });
      expect(await payer.client.pay({ invoice: offer })).toMatchObject({ status: 'succeeded' });
    }
  });

  it('loses no msat when the signer and the node are killed under traffic', async () => {
    const nodes = [alice, bob, carol];
    const before = await takeSnapshot({ nodes });
    const traffic = new Traffic(bob, carol, 'signer');
    const flow = () => expect.poll(() => traffic.succeeded, WAITING).toBeGreaterThan(traffic.succeeded + 15);
    traffic.start();
    for (const victims of [[signer], [alice], [signer], [alice, signer]]) {
      await flow();
      await Promise.all(victims.map((victim) => victim.kill()));
      for (const victim of victims) await victim.restart();
    }
    await flow();
    await traffic.stop();
    const after = await takeSnapshot({ nodes });
    const outcomes = await traffic.outcomes();
    expect(outcomes.filter(({ isPaid, isReceived }) => isPaid !== isReceived)).toEqual([]);
    const gains = after.map((node, index) => channelBalance(node) - channelBalance(before[index]!));
    expect(gains).toEqual(expectedGains(outcomes, nodes, alice));
    const { channels, alarms } = await signer.report();
    expect(channels.map((channel) => channel.balanceSat)).toEqual([
      await balanceSat(withBob),
      await balanceSat(withCarol),
    ]);
    expect(alarms).toEqual([]);
    await restartSigner();
  });

  it('refuses the commands that its signer does not support', async () => {
    const { client } = alice;
    for (const attempt of [
      () => client.spliceIn({ channel: withBob, amountSat: 100_000n }),
      () => client.spliceOut({ channel: withBob, amountSat: 100_000n }),
      () => client.quiesce({ channel: withBob }),
      () => client.audit({ channel: withBob }),
      () => client.liquidityBuy({ amountSat: 1_000_000n, maxPriceSat: 4_000n }),
      () => client.login({ link: `keyauth://127.0.0.1/auth?tag=login&k1=${'ab'.repeat(32)}` }),
      () => client.open({ nodeId: bob.id, amountSat: CAPACITY_SAT, zeroConf: true }),
    ])
      await expect(attempt()).rejects.toMatchObject({ code: 'signer_unsupported' });
    await expect(client.close({ channel: withBob, address: ELSEWHERE })).rejects.toThrow(/close_destination/);
    const { txid } = await client.withdraw({ address: ELSEWHERE, amountSat: 10_000n });
    await expect(client.bumpfee({ txid, feeratePerKw: 10_000 })).rejects.toMatchObject({ code: 'not_bumpable' });
    await confirm(1);
    expect((await signer.report()).alarms).toEqual([]);
  });

  it.each([
    [['--channel-dual-funding'], 'channel.dual_funding'],
    [['--channel-zero-fee'], 'channel.zero_fee'],
    [['--provider-capital-sat', '1000000'], 'provider.capital_sat'],
    [['--restore-seed', 'signer.words'], 'the words belong on the signer alone'],
  ])('does not start with %s', async (flags, problem) => {
    const dataDir = join(folder, `refused${flags[0]}`);
    signer.pair(dataDir);
    const paths = flags.map((flag) => (flag === 'signer.words' ? join(folder, flag) : flag));
    const place = ['--chain-rpc-url', chain.url, '--chain-rpc-cookie-file', chain.cookieFile];
    const refusal = await runnelIn(dataDir, 'daemon', ...place, ...paths);
    expect(refusal).toEqual({ status: 2, said: expect.stringContaining(problem) });
    expect(readdirSync(dataDir)).not.toContain('seed');
  });

  it('has a signer that refuses an old or missing signer.db', async () => {
    const [database, old, latest] = [join(signer.folder, 'signer.db'), join(folder, 'old.db'), join(folder, 'new.db')];
    await signer.stop();
    copyFileSync(database, old);
    await restartSigner();
    await pay(alice, bob, 1_000n);
    await takeSnapshot({ nodes: running() });
    await signer.stop();
    renameSync(database, latest);
    const run = () => runnelIn(signer.folder, 'signer', 'run');
    expect(await run()).toEqual({ status: 1, said: expect.stringContaining('is missing') });
    expect(existsSync(database)).toBe(false);
    renameSync(old, database);
    expect(await run()).toEqual({ status: 1, said: expect.stringContaining('is an earlier copy') });
    renameSync(latest, database);
    await restartSigner();
    await pay(alice, bob, 1_000n);
    await takeSnapshot({ nodes: running() });
  });

  it('has a signer that repairs a flipped bit which SQLite takes for a damaged file', async () => {
    const path = join(signer.folder, 'signer.db');
    await signer.stop();
    const rowOf = () => {
      const database = openDatabase({ path, readonly: true });
      const row = database.get<{ script: Uint8Array }>(
        'SELECT script FROM wallet_scripts WHERE chain = 0 AND address_index = 9',
      );
      database.close();
      return row!.script;
    };
    const [script, bytes] = [rowOf(), readFileSync(path)];
    // The rowid precedes the row's header, which gives the types of its three columns. A wrong rowid breaks the table's order.
    const row = Buffer.concat([Uint8Array.of(4, 56, 8, 1), script]);
    for (let at = bytes.indexOf(row); at >= 0; at = bytes.indexOf(row, at + 1)) bytes[at - 1]! ^= 0x02;
    writeFileSync(path, bytes);
    expect(() => openDatabase({ path })).toThrow('out of order');
    await restartSigner();
    await pay(alice, bob, 1_000n);
    await takeSnapshot({ nodes: running() });
    expect(rowOf()).toEqual(script);
    expect((await runnelIn(signer.folder, 'signer', 'status')).said).toContain('the database was repaired');
  });

  it('closes to the descriptor, cooperatively and by force', async () => {
    await expectPayout((await balanceSat(withBob)) + (await balanceSat(withCarol)), async () => {
      await alice.client.close({ channel: withCarol });
      await confirm(1);
      await alice.client.close({ channel: withBob, force: true });
    });
    for (const channelId of [withBob, withCarol])
      await expect.poll(() => channelOf(alice, channelId)).toMatchObject({ state: 'closed' });
  });

  it('is stopped with HTLCs in flight, and `signer close all` brings the funds to the descriptor', async () => {
    const channelId = await open(alice, carol);
    const hold = async (): Promise<string> => {
      const { invoice = '', paymentHash } = await carol.client.holdinvoice({ amountMsat: 100_000_000n });
      await alice.client.pay({ invoice, timeoutSeconds: 1 });
      const held = { invoices: [{ status: 'accepted' }] };
      await expect.poll(() => carol.client.invoices({ paymentHash })).toMatchObject(held);
      return paymentHash;
    };
    const [claimed, expired] = [await hold(), await hold()];
    await alice.stop();
    await carol.client.settleinvoice({ paymentHash: claimed });
    await expectPayout(CAPACITY_SAT - PUSH_SAT - 100_000n, async () => {
      expect((await runnelIn(signer.folder, 'signer', 'close', 'all')).said).toContain('force closes 1 channel');
      await confirm(1);
    });
    await alice.restart();
    await expect.poll(() => channelOf(alice, channelId), WAITING).toMatchObject({ state: 'closed' });
    expect(await alice.client.payment({ paymentHash: claimed })).toMatchObject({ status: 'succeeded' });
    expect(await alice.client.payment({ paymentHash: expired })).toMatchObject({ status: 'failed' });
    expect(await alice.client.books()).toMatchObject({ isBalanced: true });
  });

  it('is stopped, and the signer punishes a revoked commitment', async () => {
    const channelId = await open(bob, alice);
    const [{ dataDir }, old] = [bob.options, join(folder, 'old-bob')];
    await bob.stop();
    cpSync(dataDir, old, { recursive: true });
    await bob.restart();
    await expect.poll(() => channelOf(bob, channelId), WAITING).toMatchObject({ connection: 'online' });
    await pay(bob, alice, 500_000n);
    await takeSnapshot({ nodes: running() });
    await Promise.all([alice.stop(), bob.stop()]);
    rmSync(dataDir, { recursive: true });
    renameSync(old, dataDir);
    await bob.restart();
    await expectPayout(CAPACITY_SAT, () => bob.client.close({ channel: channelId, force: true }));
    await alice.restart();
  });

  it('is restored from the pairing file and its backup', async () => {
    await open(alice, carol);
    await alice.stop();
    const backup = join(alice.options.dataDir, 'channel.backup');
    await expectPayout(CAPACITY_SAT - PUSH_SAT, async () => {
      signer.pair(join(folder, 'restored'));
      alice = await startNode('restored', '--restore-backup', backup);
    });
    expect((await alice.client.balance()).onchain.confirmedSat).toBe((await signer.report()).wallet.confirmedSat);
  });

  it('opens a new channel after its signer is restored from the words and the backup', async () => {
    await open(alice, carol);
    await expectPayout(CAPACITY_SAT - PUSH_SAT, async () => {
      await signer.restore(alice.options.dataDir);
      signer.setPolicy({ daily_limit_sat: 10_000_000 });
      await restartSigner();
    });
    expect((await signer.report()).wallet.confirmedSat).toBe((await alice.client.balance()).onchain.confirmedSat);
    await open(alice, carol);
    await pay(alice, carol, 1_000n);
    await pay(carol, alice, 1_000n);
    expect(failed).toEqual([]);
  });

  it.runIf(process.platform === 'linux')('has a signer that listens on one port', () => {
    expect(portsOf(signer.pid!).map((port) => `127.0.0.1:${port}`)).toEqual([signer.address]);
  });

  it.each(Object.entries(OWNER_COMMANDS))('has a signer that answers `%s --json`', async (words, [args, expected]) => {
    const { status, said } = await runnelIn(signer.folder, ...words.split(' '), ...args, '--json');
    expect(status, said).toBe(0);
    expect(JSON.parse(said)).toMatchObject(expected);
  });

  it('stays locked out after a restart of its signer, which moves everything to the descriptor', async () => {
    const [{ wallet, channels }, beforeSat] = [await signer.report(), await signer.paidOutSat()];
    await signer.stop();
    const late = await runnelIn(signer.folder, 'signer', 'lockout');
    expect(late).toEqual({ status: 3, said: expect.stringContaining('when it next starts') });
    await signer.restart();
    const problem = async () => (await alice.client.getinfo()).signer?.problem;
    await expect.poll(problem, WAITING).toContain('locked this node out');
    const left = () => mine(12).then(() => signer.report());
    await expect.poll(left, WAITING).toMatchObject({ channels: [], wallet: { confirmedSat: 0n, unconfirmedSat: 0n } });
    expect((await runnelIn(signer.folder, 'signer', 'status')).said).toContain('the signer is done');
    const hadSat = wallet.confirmedSat + wallet.unconfirmedSat + channels[0]!.balanceSat;
    expect((await signer.paidOutSat()) - beforeSat).toBeGreaterThan(hadSat - MAX_FEES_SAT);
  });

  it('has a signer that has loaded no libp2p, no HTTP server and no command line in all this', async ({ annotate }) => {
    await signer.stop();
    const { files, packages } = loadedIn(join(folder, 'loaded'));
    await annotate(`${packages.length} packages: ${packages.join(', ')}`);
    expect(files).toContain('dist/src/cli/runnel.js');
    expect(packages).toEqual(
      expect.arrayContaining([/^xstate@/, /^secp256k1@/].map((name) => expect.stringMatching(name))),
    );
    expect(files.filter((file) => /libp2p|fastify|commander|hono|express|\/ws\/|http.*server/i.test(file))).toEqual([]);
  });
});

it('runnel cluster --signer --check passes', async () => {
  const run = new ClusterRun(folder, ['--signer', '--check', '--json', '--nodes', '3', '--payments', '3']);
  expect(await run.ended, run.stderr).toBe(0);
  expect(run.report()).toMatchObject({ ok: true, problems: [] });
  expect(run.stderr).toMatch(/spending_limit[^]*pays again: succeeded/);
});
