/** lnd pays Runnel by AMP, and pays invoices with the caller's terms. */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { sumOf } from '../../protocols/units.ts';
import { base64 } from '../../src/devnet/cluster/foreign/lnd/driver.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd as program } from '../harness/foreign/programs.ts';

const payments = z.object({
  payments: z.array(z.object({ payment_hash: z.string(), status: z.string(), payment_preimage: z.string() })),
});

describe.skipIf(program.path === undefined || bitcoind === undefined)('lnd pays', { timeout: TIMEOUT_MS }, () => {
  let world: ForeignWorld;
  let lnd: Lnd;

  beforeAll(async () => {
    world = await ForeignWorld.start(program);
    lnd = world.foreign as Lnd;
    for (let count = 0; count < 2; count++) await world.open('foreign');
  }, TIMEOUT_MS);
  afterAll(() => world?.stop(), TIMEOUT_MS);

  /** Resolves with lnd's record of the payment, once it has succeeded. */
  async function send(request: object) {
    await lnd.call('POST', '/v2/router/send', { timeout_seconds: 30, fee_limit_msat: '100000', ...request });
    const last = async () =>
      payments.parse(await lnd.call('GET', '/v1/payments?include_incomplete=true')).payments.at(-1)!;
    await expect.poll(async () => (await last()).status, { timeout: 30_000 }).toBe('SUCCEEDED');
    return last();
  }

  it('by spontaneous AMP, in several parts over both channels', async () => {
    const { payment_hash: setId } = await send({ dest: base64(world.runnel.id), amt_msat: '800000000', amp: true });
    const [{ status, receivedMsat, htlcs = [] } = {}] = (await world.runnel.client.invoices({ setId })).invoices;
    expect([status, receivedMsat]).toEqual(['paid', 800_000_000n]);
    expect(sumOf(htlcs.map(({ amountMsat }) => amountMsat))).toBe(800_000_000n);
    expect(new Set(htlcs.map(({ channelId }) => channelId)).size).toBe(2);
  });

  it('one AMP invoice twice, the second time in parts', async () => {
    const { client } = world.runnel;
    const { invoice, paymentHash } = await client.invoice({ amountMsat: 4_000_000n, amp: true });
    const first = await send({ payment_request: invoice, amp: true });
    const second = await send({ payment_request: invoice, amp: true, max_shard_size_msat: '1000000' });
    const { invoices } = await client.invoices({ paymentHash });
    expect(invoices.map(({ status, setId, htlcs }) => [status, setId, htlcs?.length])).toEqual([
      ['open', undefined, undefined],
      ['paid', second.payment_hash, 4],
      ['paid', first.payment_hash, 1],
    ]);
  });

  it("an invoice with the caller's preimage, delta and hint, over a private channel", async () => {
    const { client, id: nodeId } = world.runnel;
    const txid = await lnd.open({ nodeId, fundingSat: 2_000_000n, pushMsat: 0n, isPrivate: true });
    await expect.poll(async () => (await client.channels()).channels.length).toBe(3);
    await world.mine(6);
    const { channelId } = await world.usable(txid);
    const preimage = randomBytes(32).toString('hex');
    // Only the private channel can carry this amount.
    const terms = { amountMsat: 700_000_000n, preimage, routeHints: [channelId], finalCltvDelta: 300 };
    await expect.poll(() => client.invoice({ routeHints: [channelId] }).then(Boolean, String)).toBe(true);
    const { invoice, paymentHash } = await client.invoice(terms);
    expect(await lnd.call('GET', `/v1/payreq/${invoice}`)).toMatchObject({
      cltv_expiry: '300',
      route_hints: [{ hop_hints: [{ node_id: lnd.nodeId }] }],
    });
    expect((await send({ payment_request: invoice, max_parts: 1 })).payment_preimage).toBe(preimage);
    const [htlc] = (await client.invoices({ paymentHash })).invoices[0]!.htlcs!;
    expect(htlc).toMatchObject({ channelId, status: 'settled' });
    expect(htlc!.cltvExpiry - htlc!.acceptHeight!).toBeGreaterThanOrEqual(300);
  });
});
