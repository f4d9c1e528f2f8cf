/** lnd's watchtower watches for a Runnel node on a real bitcoind. A machine that lacks either skips this. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Block, type Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { startNodeIn } from '../../scripts/bench/shared/start-node.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { SESSION_UPDATES } from '../../src/lightning/towers/lnd/session-store.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { run } from '../harness/cli/in-process.ts';
import { Lnd } from '../harness/foreign/lnd.ts';
import { lnd } from '../harness/foreign/programs.ts';
import { Site } from '../harness/foreign/site.ts';
import { stolenSat } from '../harness/towers/guarded.ts';

const patiently = { timeout: 90_000, interval: 200 };
/** lnd weighs a penalty to a P2WPKH address at 487, and the session's feerate is 25,000 sat/kw. */
const PENALTY_FEE_SAT = 12_175n;

describe.skipIf(lnd.path === undefined || bitcoind === undefined)("lnd's tower", () => {
  let site: Site;
  let tower: Lnd;
  let bob: NodeProcess;
  let mallory: NodeProcess;
  let channel: string;

  const startNode = (name: string) =>
    startNodeIn(site.group, site.folder, { name, chain: site.bitcoind.ofRunnel.chain });

  /** Runs bob's command line, and returns what it printed. */
  async function runnel(...args: string[]): Promise<string> {
    const { stdout, stderr } = await run(args, { environment: { RUNNEL_DIR: bob.options.dataDir } });
    if (process.env.RUNNEL_KEEP_LOGS) process.stderr.write(`$ runnel ${args.join(' ')}\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  async function usable(): Promise<void> {
    for (const { client } of [mallory, bob])
      await expect
        .poll(() => client.channel({ channel }), patiently)
        .toMatchObject({ state: 'normal', connection: 'online', numHtlcs: 0 });
  }

  async function pay(amountMsat: bigint, times = 1): Promise<void> {
    for (let paid = 0; paid < times; paid++) await mallory.client.keysend({ nodeId: bob.id, amountMsat });
    await usable();
  }

  const lndHas = (line: RegExp): number => tower.process.log.match(line)?.length ?? 0;

  /** Resolves when the tower has the penalty of every commitment that mallory has revoked since it was added. */
  const caughtUp = () =>
    expect.poll(() => runnel('towers'), patiently).toMatch(/state +watching\n +last updated +[0-4]\.\d s ago/);

  /** Waits for transactions, mines a block, and returns those that it holds beside its coinbase. */
  async function intoBlock(): Promise<Transaction[]> {
    const { chain } = site.bitcoind;
    await expect.poll(() => chain.mempool(), patiently).not.toEqual([]);
    await chain.mine(1);
    const hash = z.string().parse(await chain.rpc.call('getbestblockhash'));
    return Block.fromHex(z.string().parse(await chain.rpc.call('getblock', [hash, 0]))).transactions!.slice(1);
  }

  beforeAll(async () => {
    site = await Site.start('lnd-tower');
    const { chain } = site.bitcoind;
    [bob, mallory] = [await startNode('bob'), await startNode('mallory')];
    for (const { client } of [bob, mallory]) await chain.mine(1, (await client.newaddress()).address);
    await chain.mine(100);
    const [port] = await freePorts(1);
    tower = await Lnd.start(site.placeFor(lnd), ['--watchtower.active', `--watchtower.listen=127.0.0.1:${port}`]);
  });

  afterAll(() => site?.stop());

  it('grants a session, and the owner learns which states it comes too late for', async () => {
    await mallory.client.connect({ nodeId: bob.id, address: bob.address });
    ({ channelId: channel } = await mallory.client.open({ nodeId: bob.id, amountSat: 1_000_000n }));
    await intoBlock();
    await site.bitcoind.chain.mine(6);
    await usable();
    await pay(1_000_000n);
    const address = await tower.towerAddress();
    expect(await runnel('tower', 'add', address, '--name', 'friend')).toContain(
      'it cannot cover 2 states of 1 channel, revoked before the tower was added',
    );
    expect(lndHas(/Accepted session/g)).toBe(1);
  });

  it('takes more states than a session holds, through a kill of the node and a restart of its own', async () => {
    await mallory.stop();
    cpSync(mallory.options.dataDir, join(site.folder, 'kept'), { recursive: true });
    await mallory.restart();
    await usable();
    await pay(1_000_000n, 20);
    await bob.kill();
    await tower.process.stop();
    await bob.restart();
    await usable();
    await pay(1_000_000n, SESSION_UPDATES / 2);
    expect(await runnel('towers')).toMatch(/state +offline/);
    await tower.start();
    await caughtUp();
    expect(lndHas(/State update \d+ accepted/g)).toBe(SESSION_UPDATES + 40);
    expect(await runnel('tower', 'check')).toContain('passed: it remembers the sessions with states of 1 channel');
  });

  it('punishes a revoked commitment while the node is dead, and the wallet has the money', async () => {
    const before = (await bob.client.balance()).onchain.confirmedSat;
    await bob.kill();
    await mallory.stop();
    rmSync(mallory.options.dataDir, { recursive: true });
    cpSync(join(site.folder, 'kept'), mallory.options.dataDir, { recursive: true });
    await mallory.restart();
    await mallory.client.close({ channel, force: true });
    await expect.poll(() => site.bitcoind.chain.mempool(), patiently).not.toEqual([]);
    await mallory.kill();
    // A child for the commitment's fee may be beside it, and has the smaller number of outputs.
    const commitment = (await intoBlock()).reduce((one, other) => (one.outs.length > other.outs.length ? one : other));
    const penalties = await intoBlock();
    const savedSat = stolenSat({ commitment }) - PENALTY_FEE_SAT;
    expect(penalties).toMatchObject([{ ins: [{ hash: commitment.getHash() }], outs: [{ value: savedSat }] }]);

    await bob.restart();
    await expect.poll(async () => (await bob.client.balance()).onchain.confirmedSat, patiently).toBe(before + savedSat);
    await runnel('balance');
  });

  it('deletes its sessions when it is removed', async () => {
    expect(await runnel('tower', 'remove', 'friend')).toContain('was asked to delete');
    expect(lndHas(/Session \w+ deleted/g)).toBe(2);
  });
});
