/** lnd opens no channel here: it is the peer of Runnel's openings, and pays an LDK node through Runnel. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseScid } from '../../protocols/gossip/short-channel-id.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { foreignPaysInvoice } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld, type RunnelChannel } from '../harness/foreign/foreign-world.ts';
import { balancedBooks, TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd as program } from '../harness/foreign/programs.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
/** An update may wait a minute for our rate limit, and another for its broadcast. */
const GOSSIP = { timeout: 200_000, interval: 500 };

describe.skipIf(program.path === undefined || bitcoind === undefined)(
  'controls with lnd',
  { timeout: TIMEOUT_MS },
  () => {
    let world: ForeignWorld;
    let lnd: Lnd;
    let inbound: RunnelChannel;
    let outbound: string;

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      lnd = world.foreign as Lnd;
      await world.openBeyond('runnel');
      outbound = (await world.runnel.client.channels()).channels[0]!.shortChannelId!;
      inbound = await world.open('runnel');
      await world.gossipArrives();
    }, TIMEOUT_MS);
    afterAll(() => world?.stop(), TIMEOUT_MS);

    /** Runnel's policy for a channel, in lnd's graph. */
    async function heard(channel: string): Promise<unknown> {
      const edge = (await lnd.call('GET', `/v1/graph/edge/${parseScid(channel)}`)) as Record<string, unknown>;
      return edge.node1_pub === world.runnel.id ? edge.node1_policy : edge.node2_policy;
    }

    /** lnd splits no payment of less than 20,000 sat. */
    const pay = async (amountMsat: bigint) => foreignPaysInvoice(world, await world.ldks.near.invoice({ amountMsat }));
    const numForwards = async (): Promise<number> => (await world.runnel.client.forwards()).forwards.length;

    it('lnd obeys the HTLC limits and the switch, without trying', async () => {
      const { client } = world.runnel;
      await client.setpolicy({ channel: outbound, htlcMinimumMsat: 1_000_000n, htlcMaximumMsat: 5_000_000n });
      await expect.poll(() => heard(outbound), GOSSIP).toMatchObject({ min_htlc: '1000000', max_htlc_msat: '5000000' });
      for (const amountMsat of [999_999n, 5_000_001n])
        expect(await pay(amountMsat)).toMatchObject({ status: 'failed' });
      await client.setpolicy({ channel: outbound, forwarding: 'off' });
      await expect.poll(() => heard(outbound), GOSSIP).toMatchObject({ disabled: true });
      expect(await pay(2_000_000n)).toMatchObject({ status: 'failed' });
      expect(await numForwards()).toBe(0);
      await client.setpolicy({
        channel: outbound,
        forwarding: 'on',
        feeBaseMsat: 999n,
        feeProportionalMillionths: 1_000,
      });
      await expect.poll(() => heard(outbound), GOSSIP).toMatchObject({ disabled: false });
      for (const amountMsat of [1_000_000n, 5_000_000n])
        expect(await pay(amountMsat)).toMatchObject({ status: 'succeeded' });
    });

    // The outbound fee is 4,999 msat, and 333 ppm of 4,005,122 msat are 1,333.7 msat.
    it.each([
      [-300n, 4_999n - 300n - 1_333n],
      [-9_000n, 0n],
    ])('lnd takes a discount of %s msat and 333 ppm, and pays %s msat', async (inboundFeeBaseMsat, feeMsat) => {
      const { client } = world.runnel;
      const channel = inbound.shortChannelId!;
      await client.setpolicy({ channel, inboundFeeBaseMsat, inboundFeeProportionalMillionths: -333 });
      await expect
        .poll(() => heard(channel), GOSSIP)
        .toMatchObject({ inbound_fee_base_msat: Number(inboundFeeBaseMsat), inbound_fee_rate_milli_msat: -333 });
      expect(await pay(4_000_123n)).toMatchObject({ status: 'succeeded', feeMsat });
      await expect
        .poll(async () => (await client.forwards()).forwards[0])
        .toMatchObject({ status: 'settled', feeMsat });
      await balancedBooks(client);
    });

    it('lnd gets the last of 25 fee changes', async () => {
      const channel = inbound.shortChannelId!;
      for (let ppm = 1; ppm <= 25; ppm++)
        await world.runnel.client.setpolicy({ channel, feeProportionalMillionths: ppm });
      await expect.poll(() => heard(channel), GOSSIP).toMatchObject({ fee_rate_milli_msat: '25' });
    });

    it('lnd accepts a channel from a chosen UTXO, and one with all funds', async () => {
      const { client } = world.runnel;
      const confirm = async (txid: string): Promise<void> => {
        await expect.poll(() => world.chain.mempool()).toContain(txid);
        await world.mine(6);
      };
      const unspent = async () => (await client.utxos()).utxos.toSorted((a, b) => Number(b.amountSat - a.amountSat));
      const [large, ...others] = (await unspent()).map(({ outpoint }) => outpoint);
      const chosen = await client.open({ nodeId: lnd.nodeId, amountSat: 500_000n, utxos: [large!] });
      await confirm(chosen.fundingTxid);
      await world.usable(chosen.fundingTxid);
      const left = await unspent();
      expect([large, ...others].filter((utxo) => !left.some(({ outpoint }) => outpoint === utxo))).toEqual([large]);

      const { confirmedSat } = (await client.balance()).onchain;
      await client.freezeutxo({ utxos: [left[0]!.outpoint] });
      const amountSat = confirmedSat - left[0]!.amountSat - 700_000n;
      await confirm((await client.withdraw({ address: ADDRESS, amountSat })).txid);
      const all = await client.open({ nodeId: lnd.nodeId, all: true });
      await confirm(all.fundingTxid);
      expect(await world.usable(all.fundingTxid)).toMatchObject({ capacitySat: all.amountSat });
      const { onchain } = await client.balance();
      expect(onchain.confirmedSat - onchain.frozenSat!).toBe(onchain.reservedForFeesSat);
      expect(onchain.warning).toBeUndefined();
    });
  },
);
