/** Two `runneld` that know only Bitcoin peers, of which one serves false filters. */
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { keepCommitment } from '../../src/devnet/cluster/cheat/folders.ts';
import { startBitcoinPeers } from '../harness/chain/bitcoin-peers.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { serveFalseFilters } from '../harness/chain/false-filters.ts';
import { Daemons } from '../harness/cluster/daemon.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const until = <T>(assertion: () => T) => vi.waitFor(assertion, { timeout: 60_000, interval: 100 });

describe.skipIf(bitcoind === undefined)('light nodes', () => {
  it('open a channel and pay, and one that slept for 500 blocks takes the penalty', async () => {
    compilePrograms();
    const { nodes, addresses } = await startBitcoinPeers(2);
    const miner = nodes[0]!;
    const liar = await serveFalseFilters(addresses[0]!);
    const daemons = new Daemons();
    onTestFinished(async () => {
      await daemons.stop();
      liar.stop();
      await Promise.all(nodes.map((node) => node.stop()));
    });
    const peers = [liar, ...addresses];
    const mempoolFills = () => until(async () => expect(await miner.rpc.call('getrawmempool')).not.toEqual([]));
    await miner.mine();

    const [cheater, sleeper] = [daemons.start('alice', peers), daemons.start('bob', peers)];
    const [alice, bob] = [await cheater.client(), await sleeper.client()];
    const mine = async (count: number, ...awake: (typeof cheater)[]) => {
      await miner.mine(count);
      for (const daemon of awake) await daemon.reaches((await miner.tip()).height);
    };
    await miner.mine(1, (await until(() => alice.newaddress())).address);
    await mine(100, cheater, sleeper);

    const { nodeId, addresses: listening } = await bob.getinfo();
    await alice.connect({ nodeId, address: listening[0] });
    await alice.open({ nodeId, amountSat: 1_000_000n });
    await mempoolFills();
    await mine(6, cheater, sleeper);
    const { channelId } = await until(async () => {
      const { channels } = await alice.channels({ state: 'normal' });
      expect(channels).toHaveLength(1);
      return channels[0]!;
    });
    const revoked = keepCommitment(cheater.dataDir, channelId).transaction;
    const { invoice } = await bob.invoice({ amountMsat: 200_000_000n });
    const payment = await alice.pay({ invoice });
    expect(payment.status, inspect(payment, { depth: 5 })).toBe('succeeded');

    await Promise.all([cheater.process.stop(), sleeper.process.stop()]);
    await mine(100);
    await miner.rpc.call('sendrawtransaction', [revoked.toHex()]);
    await mine(400);
    for (const node of nodes) {
      await until(async () => expect(await node.tip()).toEqual(await miner.tip()));
      await node.rpc.call('syncwithvalidationinterfacequeue');
    }

    const liesBefore = liar.lies();
    const woken = daemons.start('bob', peers);
    await mempoolFills();
    await mine(1, woken);
    const { onchain } = await (await woken.client()).balance();
    expect(onchain.confirmedSat).toBeGreaterThan(990_000n);
    expect(liar.lies()).toBeGreaterThan(liesBefore);
    expect(woken.log).toMatch(/its filter of block \d+ is invalid/);
  });
});
