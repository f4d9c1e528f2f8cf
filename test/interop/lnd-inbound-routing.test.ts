/** Runnel pays through an lnd that charges inbound fees. An LDK node and a second Runnel node lie beyond lnd. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { ForeignWorld, type RunnelChannel } from '../harness/foreign/foreign-world.ts';
import { TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd as program } from '../harness/foreign/programs.ts';

/** lnd's outbound fee on this amount is 1,000 + 2,000 msat. */
const AMOUNT_MSAT = 2_000_123n;
const OUTBOUND = { base_fee_msat: '1000', fee_rate_ppm: 1_000, time_lock_delta: 80 };
const WAIT = { timeout: 60_000, interval: 200 };

describe.skipIf(program.path === undefined || bitcoind === undefined)(
  "lnd's inbound fees",
  { timeout: TIMEOUT_MS },
  () => {
    let world: ForeignWorld;
    let lnd: Lnd;
    let channel: RunnelChannel;
    let second: NodeProcess;

    beforeAll(async () => {
      world = await ForeignWorld.start(program, ['--accept-positive-inbound-fees']);
      lnd = world.foreign as Lnd;
      await world.openBeyond('foreign');
      second = await world.startRunnel('second');
      await second.client.connect({ nodeId: lnd.nodeId, address: lnd.address });
      await lnd.open({ nodeId: second.id, fundingSat: 1_000_000n, pushMsat: 0n });
      channel = await world.open('runnel');
      await world.gossipArrives();
    }, TIMEOUT_MS);
    afterAll(() => world?.stop(), TIMEOUT_MS);

    /** Sets the fee on all of lnd's channels, and waits until both Runnel nodes have it for all three. */
    async function charge(baseMsat: number, ppm: number): Promise<void> {
      const inbound_fee = { base_fee_msat: baseMsat, fee_rate_ppm: ppm };
      expect(await lnd.call('POST', '/v1/chanpolicy', { global: true, inbound_fee, ...OUTBOUND })).toEqual({
        failed_updates: [],
      });
      const fee = { inboundFeeBaseMsat: BigInt(baseMsat), inboundFeeProportionalMillionths: ppm };
      for (const { client } of [world.runnel, second]) {
        const policies = async () =>
          (await client.graph()).channels.map((each) => (each.node1 === lnd.nodeId ? each.policy1 : each.policy2));
        await expect.poll(policies, WAIT).toMatchObject([fee, fee, fee]);
      }
      expect((await world.runnel.client.channel({ channel: channel.channelId })).policies.remote).toMatchObject(fee);
    }

    it.each([
      ['a surcharge', 1_000, 777, 3_000n + 1_000n + 1_556n],
      ['a discount', -500, -777, 3_000n - 500n - 1_556n],
      ['a discount above the outbound fee', -5_000, -1, 0n],
    ])('are paid to the msat with %s', async (_, baseMsat, ppm, feeMsat) => {
      await charge(baseMsat, ppm);
      const invoice = await world.ldks.far.invoice({ amountMsat: AMOUNT_MSAT });
      const payment = await world.runnel.client.pay({ invoice });
      expect(payment).toMatchObject({ status: 'succeeded', feeMsat, attempts: [{}] });
      await world.balancesAgree(channel);
    });

    it('are in the fee of a blinded path through lnd, and are not paid to lnd as the payee', async () => {
      await charge(4_000, 2_000);
      const { client } = world.runnel;
      const { invoice } = await second.client.invoice({ amountMsat: AMOUNT_MSAT, blind: true });
      expect(await client.pay({ invoice })).toMatchObject({ status: 'succeeded', blinded: true });
      expect(await client.pay({ invoice: await lnd.invoice(AMOUNT_MSAT) })).toMatchObject({
        status: 'succeeded',
        feeMsat: 0n,
      });
    });
  },
);
