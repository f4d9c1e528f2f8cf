/** Runnel steers its payments over two channels with lnd, which has a third with an LDK node. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { ForeignWorld, type RunnelChannel } from '../harness/foreign/foreign-world.ts';
import { TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd as program } from '../harness/foreign/programs.ts';

const amountMsat = 20_000_000n;
const MPP_MSAT = 800_000_000n;

const ampInvoice = z.object({
  amt_paid_msat: z.string(),
  amp_invoice_state: z.record(z.string(), z.object({ state: z.string(), amt_paid_msat: z.string() })),
});

describe.skipIf(program.path === undefined || bitcoind === undefined)(
  'steering payments with lnd',
  { timeout: TIMEOUT_MS },
  () => {
    let world: ForeignWorld;
    let lnd: Lnd;
    let client: ForeignWorld['runnel']['client'];
    const channels: RunnelChannel[] = [];
    let [first, second] = ['', ''];

    beforeAll(async () => {
      world = await ForeignWorld.start(program, ['--accept-amp', '--accept-keysend']);
      [lnd, client] = [world.foreign as Lnd, world.runnel.client];
      await world.openBeyond('foreign');
      for (let count = 0; count < 2; count++) channels.push(await world.open('runnel', { pushMsat: 250_000_000n }));
      await world.gossipArrives();
      [first = '', second = ''] = channels.map(({ shortChannelId }) => shortChannelId);
    }, TIMEOUT_MS);
    afterAll(() => world?.stop(), TIMEOUT_MS);

    async function balances(): Promise<bigint[]> {
      for (const channel of channels) await world.balancesAgree(channel);
      return Promise.all(
        channels.map(async ({ channelId }) => (await client.channel({ channel: channelId })).localMsat),
      );
    }

    /** Runs a payment that must succeed, and returns by how much it changes each channel, without its fee. */
    async function changesBy(pay: () => Promise<{ status: string; feeMsat: bigint }>, feeAt = 0): Promise<bigint[]> {
      const before = await balances();
      const payment = await pay();
      expect(payment).toMatchObject({ status: 'succeeded' });
      return (await balances()).map((now, index) => now - before[index]! + (index === feeAt ? payment.feeMsat : 0n));
    }

    it('leave over the chosen channel, and avoid what the payer names', async () => {
      const far = () => world.ldks.far.invoice({ amountMsat });
      const steered = { firstChannels: [second], lastHop: lnd.nodeId };
      expect(await changesBy(async () => client.pay({ invoice: await far(), ...steered }), 1)).toEqual([
        0n,
        -amountMsat,
      ]);
      expect(await changesBy(async () => client.pay({ invoice: await far(), avoidChannels: [second] }))).toEqual([
        -amountMsat,
        0n,
      ]);
      expect((await client.pay({ invoice: await far(), avoidNodes: [lnd.nodeId] })).attempts).toEqual([]);
      const tooMuch = await client.pay({ invoice: await lnd.invoice(MPP_MSAT), firstChannels: [first] });
      expect(tooMuch.failure?.code).toBe('insufficient_balance');
    });

    it('rebalance into the chosen channel, although lnd forwards over a random one', async () => {
      const codes: string[] = [];
      for (let round = 0; round < 10; round++) {
        const rebalance = async () => {
          const payment = await client.rebalance({ amountMsat: 1_000_000n, from: first, to: second });
          codes.push(...payment.attempts.flatMap(({ failure }) => failure?.code ?? []));
          return payment;
        };
        expect(await changesBy(rebalance)).toEqual([-1_000_000n, 1_000_000n]);
      }
      expect(new Set(codes)).toEqual(new Set(['wrong_channel']));
      const { invoice } = await client.invoice({ amountMsat });
      const own = () => client.pay({ invoice, circular: true, firstChannels: [second] });
      expect(await changesBy(own, 1)).toEqual([amountMsat, -amountMsat]);
    });

    it('pay a hash, and two parts over given routes', async () => {
      const { paymentHash = '', paymentSecret } = await client.decode({ invoice: await lnd.invoice(amountMsat) });
      const hash = { nodeId: lnd.nodeId, amountMsat, paymentHash, paymentSecret, firstChannels: [first] };
      expect(await changesBy(() => client.payhash(hash))).toEqual([-amountMsat, 0n]);
      const target = await lnd.invoice(amountMsat);
      const halves = [first, second].map((channel) => ({ target, via: [channel], amountMsat: amountMsat / 2n }));
      const send = async () => (await Promise.all(halves.map((half) => client.sendroute(half))))[0]!;
      expect(await changesBy(send)).toEqual([-amountMsat / 2n, -amountMsat / 2n]);
      const beyond = { target: await world.ldks.far.invoice({ amountMsat }), via: [second] };
      expect(await changesBy(() => client.sendroute(beyond), 1)).toEqual([0n, -amountMsat]);
    });

    it('pay by AMP: spontaneously in two parts, and one invoice twice', async () => {
      const spontaneous = await client.keysend({ nodeId: lnd.nodeId, amountMsat: MPP_MSAT, amp: true });
      expect(spontaneous).toMatchObject({ status: 'succeeded', amp: true });
      expect(new Set(spontaneous.attempts.map(({ paymentHash }) => paymentHash)).size).toBeGreaterThan(1);

      const made = await lnd.call('POST', '/v1/invoices', { value_msat: `${amountMsat}`, is_amp: true });
      const { payment_request: invoice } = z.object({ payment_request: z.string() }).parse(made);
      await expect(client.pay({ invoice })).rejects.toMatchObject({ code: 'invoice_needs_amp' });
      const once = await client.pay({ invoice, amp: true });
      expect((await client.pay({ invoice, amp: true })).alreadyPaid).toBe(true);
      const twice = await client.pay({ invoice, amp: true, again: true });
      const { paymentHash } = await client.decode({ invoice });
      const paid = { state: 'SETTLED', amt_paid_msat: `${amountMsat}` };
      expect(ampInvoice.parse(await lnd.call('GET', `/v1/invoice/${paymentHash}`))).toEqual({
        amt_paid_msat: `${2n * amountMsat}`,
        amp_invoice_state: { [once.paymentHash]: paid, [twice.paymentHash]: paid },
      });
    });
  },
);
