/** A deposit arrives, is replaced and is bumped on a real bitcoind, while `open --wait` waits for it. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { networks, Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { addressToScript, segwitAddress } from '../../src/bitcoin/wallet/address.ts';
import { ungrouped } from '../../src/common/amounts.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { packageFeerate, paymentFrom, SENDER_SCRIPT, sent } from '../harness/chain/sender.ts';
import { Daemons } from '../harness/cluster/daemon.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const PATIENCE = { timeout: 60_000, interval: 200 };

describe.skipIf(bitcoind === undefined)('a deposit on a real bitcoind', () => {
  it.each(['p2wpkh', 'p2tr'])('to a %s address is shown, replaced, bumped and awaited', async (type) => {
    compilePrograms();
    const [daemons, chain] = [new Daemons(), await Bitcoind.start()];
    onTestFinished(() => daemons.stop().then(() => chain.stop()));
    const [block] = await chain.mine(1, segwitAddress(SENDER_SCRIPT, networks.regtest));
    await chain.mine(100);
    const { tx } = (await chain.rpc.call('getblock', [block, 2])) as { tx: { hex: string }[] };
    const coin = Transaction.fromHex(tx[0]!.hex);
    const [owner, peer] = await Promise.all(['owner', 'peer'].map((name) => daemons.start(name, chain).client()));
    const { nodeId, addresses } = await peer!.getinfo();
    await owner!.connect({ nodeId, address: addresses[0]! });
    const start = (...args: string[]) =>
      promisify(execFile)(process.execPath, [programPath('runnel'), ...args], {
        env: { RUNNEL_DIR: daemons.dataDirOf('owner') },
      });
    const runnel = (...args: string[]) =>
      start(...args).then(
        ({ stdout }) => ungrouped(stdout),
        ({ stderr }) => ungrouped(stderr),
      );
    const script = addressToScript((await runnel('newaddress', type)).trim(), networks.regtest);

    const first = await sent(chain.rpc, paymentFrom(coin, [{ script, amountSat: 900_000n }]));
    await expect.poll(() => runnel('pending'), PATIENCE).toMatch(new RegExp(`${first.getId()} +deposit +900000 sat`));
    expect(await runnel('balance')).toContain('900000 sat is an unconfirmed deposit');
    expect(await runnel('transactions')).toMatch(/unconfirmed +deposit +900000 sat/);
    expect(await runnel('open', nodeId, '500000')).toContain('use `runnel open --wait`');

    const opening = start('open', nodeId, '500000', '--wait');
    await new Promise((resolve) => opening.child.stderr!.once('data', resolve));
    const second = await sent(chain.rpc, paymentFrom(coin, [{ script, amountSat: 800_000n }], { feeSat: 500n }));
    await expect.poll(() => runnel('pending'), PATIENCE).toContain(second.getId());
    expect(await runnel('pending')).not.toContain(first.getId());

    for (const satPerVbyte of [10, 20]) {
      const bump = JSON.parse(
        await runnel('bumpfee', second.getId().slice(0, 8), '--feerate', `${satPerVbyte}sat/vB`, '--json'),
      );
      expect(await packageFeerate(chain.rpc, bump.txid)).toBeCloseTo(satPerVbyte, 0);
    }
    await chain.mine(1);
    await expect.poll(async () => (await owner!.channels()).channels[0]?.state, PATIENCE).toBe('confirming');
    await expect.poll(() => chain.rpc.call('getrawmempool'), PATIENCE).toHaveLength(1);
    await chain.mine(6);
    const { stdout, stderr } = await opening;
    expect([ungrouped(stdout), stderr]).toEqual([
      expect.stringContaining('500000'),
      expect.stringMatching(/^Waiting for a deposit.*\nThe wait is over/s),
    ]);
  });
});
