import { expect, it, onTestFinished } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { TRUNK_SAT } from '../../src/devnet/cluster/topology.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';

it('takes a small forward back on chain after kill -9, although the next hop stays offline', async () => {
  const edges = [0, 1].map((opener) => ({ opener, accepter: opener + 1, capacitySat: TRUNK_SAT }));
  const cluster = await startTestCluster(3, edges);
  onTestFinished(() => cluster.stop());
  const [alice, bob, carol] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  const { invoice, paymentHash } = await carol.client.holdinvoice({ amountMsat: 50_000_000n });
  await alice.client.pay({ invoice: invoice!, timeoutSeconds: 1 });
  await expect.poll(async () => (await carol.client.invoices({})).invoices[0]?.status).toBe('accepted');
  const { channelId } = (await carol.client.channels({})).channels[0]!;
  const { cltvExpiry } = (await bob.client.channel({ channel: channelId })).htlcs[0]!;

  await carol.kill();
  await bob.process.kill();
  await bob.restart();
  expect((await bob.client.channel({ channel: channelId })).doubt).toBe('unconfirmed');

  const mine = async (blocks: number): Promise<void> => {
    await cluster.chain.mine(blocks);
    const height = await cluster.chain.height();
    await expect.poll(async () => (await bob.client.getinfo({})).blockHeight).toBe(height);
  };
  await mine(cltvExpiry - (await cluster.chain.height()));
  const status = async () =>
    (await alice.client.payments({})).payments.find((each) => each.paymentHash === paymentHash)?.status;
  for (let blocks = 0; blocks < 30 && (await status()) === 'inFlight'; blocks++) await mine(1);

  expect(await status()).toBe('failed');
  expect((await bob.client.channel({ channel: channelId })).closingTxid).toBeDefined();
  expect((await alice.client.channels({})).channels.map(({ state }) => state)).toEqual(['normal']);
});
