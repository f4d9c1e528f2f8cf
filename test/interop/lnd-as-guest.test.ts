/** lnd is the paying guest of a Runnel tower on a real bitcoind. A machine that lacks either skips this. */
import { Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { startNodeIn } from '../../scripts/bench/shared/start-node.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { run } from '../harness/cli/in-process.ts';
import { forceClose, intoBlock } from '../harness/foreign/foreign-endings.ts';
import { foreignPaysInvoice, runnelPays } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld, type RunnelChannel } from '../harness/foreign/foreign-world.ts';
import { Lnd } from '../harness/foreign/lnd.ts';
import { lnd } from '../harness/foreign/programs.ts';

const patiently = { timeout: 60_000, interval: 200 };
/** lnd's sessions pay 2,500 sat/kw, and it weighs a penalty of `to_local` and `to_remote` to a P2TR address at 812. */
const PENALTY_FEE_SAT = 2_030n;
const ANCHORS_SAT = 660n;

describe.skipIf(lnd.path === undefined || bitcoind === undefined)('lnd as a guest', () => {
  /** Its Runnel node is the cheater. */
  let world: ForeignWorld;
  let guest: Lnd;
  let tower: NodeProcess;
  let channel: RunnelChannel;

  /** Runs the command line of the tower's daemon, and returns what it printed. */
  async function runnel(...args: string[]): Promise<string> {
    const { stdout } = await run(args, { environment: { RUNNEL_DIR: tower.options.dataDir } });
    if (process.env.RUNNEL_KEEP_LOGS) process.stderr.write(`$ runnel ${args.join(' ')}\n${stdout}`);
    return stdout;
  }

  const account = async () => (await tower.client.towerguests()).invitations[0]!.account!;
  const breaches = async () => (await tower.client.towerguests()).breaches;
  const transaction = async (txid: string): Promise<Transaction> =>
    Transaction.fromHex(z.string().parse(await world.chain.rpc.call('getrawtransaction', [txid])));

  /** lnd waits up to five minutes before it asks for a session again, but asks at once after a start. */
  async function askAgain(): Promise<void> {
    await guest.process.stop();
    await guest.start();
    await world.linked();
  }

  beforeAll(async () => {
    world = await ForeignWorld.start({
      ...lnd,
      start: async (options) => (guest = await Lnd.start(options, ['--wtclient.active'])),
    });
    const [towerPort] = await freePorts(1);
    tower = await startNodeIn(world.site.group, world.site.folder, {
      name: 'attic',
      chain: world.bitcoind.ofRunnel.chain,
      flags: ['--tower', '--tower-listen', `127.0.0.1:${towerPort}`],
    });
    // The node beside the tower needs a coin for its anchors, and a channel through which the guest can pay it.
    await world.chain.mine(1, (await tower.client.newaddress()).address);
    await world.mine(100);
    await guest.connect(tower.id, `127.0.0.1:${tower.options.lightningPort}`);
    await guest.open({ nodeId: tower.id, fundingSat: 500_000n, pushMsat: 0n });
    await intoBlock(world);
    channel = await world.open('runnel');
  });

  afterAll(() => world?.stop());

  it('is refused until it has paid, and then gets a session for legacy channels and one for anchors', async () => {
    const [address = '', invoice = ''] = (await runnel('tower', 'invite', 'lnd', '--price', '5000')).split('\n');
    await guest.addTower(address);
    await askAgain();
    await expect.poll(account, patiently).toMatchObject({ heardAtMs: expect.any(Number) });
    expect(await account()).toMatchObject({ standing: 'unpaid', numSessions: 0 });
    // lnd finds no route until its graph has the new channel.
    await expect.poll(() => foreignPaysInvoice(world, invoice), patiently).toMatchObject({ status: 'succeeded' });
    await askAgain();
    await expect.poll(account, patiently).toMatchObject({ standing: 'active', numSessions: 2, grantedUpdates: 2_048 });
  });

  it('stores its states, also through a kill of the tower', async () => {
    await world.stopNode('runnel');
    world.keepData('runnel');
    await world.startNode('runnel');
    await world.linked();
    for (let paid = 0; paid < 10; paid++) {
      if (paid === 5) await tower.kill();
      await runnelPays(world, 20_000_000n);
    }
    await world.balancesAgree(channel);
    await tower.restart();
    // Each payment revokes two commitments of the peer.
    await expect.poll(async () => (await account()).storedUpdates, patiently).toBeGreaterThanOrEqual(20);
    await expect.poll(async () => (await account()).storedUpdates - (await guest.numBackups()), patiently).toBe(0);
  });

  it('gets the whole channel while it is dead, when its peer broadcasts a revoked commitment', async () => {
    const beforeSat = await guest.onchainSat();
    await guest.process.kill();
    await world.stopNode('runnel');
    world.goBackToKeptData('runnel');
    await world.startNode('runnel');
    await forceClose(world, 'runnel', channel);
    await world.stopNode('runnel');
    await expect.poll(breaches, patiently).toMatchObject([{ victim: 'lnd', penaltyTxids: [expect.any(String)] }]);
    await intoBlock(world);
    await expect.poll(breaches, patiently).toMatchObject([{ state: 'punished' }]);
    await runnel('tower', 'guests');

    const { txid, penaltyTxids } = (await breaches())[0]!;
    const [commitment, penalty] = [await transaction(txid), await transaction(penaltyTxids[0]!)];
    const savedSat = commitment.outs.reduce((sum, { value }) => sum + value, -ANCHORS_SAT - PENALTY_FEE_SAT);
    expect(penalty.outs.map(({ value }) => value)).toEqual([savedSat]);
    await guest.start();
    await expect.poll(() => guest.onchainSat(), patiently).toBe(beforeSat + savedSat);
    if (process.env.RUNNEL_KEEP_LOGS) process.stderr.write(`lnd's wallet has gained ${savedSat} sat\n`);
  });
});
