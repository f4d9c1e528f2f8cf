/** Tries the ways of a payment request, refunds and the archive beside wallet apps, tokens and dishonest payees. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { withShortfall } from '../../src/api/refund-shortfall.ts';
import { Hangup } from '../../src/common/hangup.ts';
import { contract } from '../../src/features/all/contract.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { ADDRESS, meshOf, restart } from '../harness/storage/busy-node.ts';

const linkOf = (...codes: (string | undefined)[]): string =>
  contract.pay.input.parse({
    invoice: `bitcoin:${ADDRESS}?${codes.map((code) => `${code!.startsWith('lno') ? 'lno' : 'lightning'}=${code}`).join('&')}`,
  }).invoice;

describe('ways to pay', () => {
  it("give a wallet app's payment its whole timeout", async () => {
    const busy = await meshOf();
    const { mesh, alice, bob } = busy;
    // `src/features/nwc/wallet.ts` calls `pay` in this way.
    const hangup = new Hangup();
    hangup.announce();
    const { invoice } = await busy.invoice(alice);
    await mesh.outcome(nodeApi(bob.node).pay({ invoice: invoice!, timeoutSeconds: 50 }, undefined, hangup));
    const row = bob.database.get<{ ms: number }>('SELECT deadline_ms - created_ms AS ms FROM payments');
    expect(row!.ms).toBeGreaterThan(49_000);
  });

  it("do not let one payee's URI mark another payee's invoice as paid", async () => {
    const busy = await meshOf();
    const { alice, bob, carol } = busy;
    const rent = await busy.invoice(carol, { amountMsat: 400_000_000n });
    const { paymentHash } = rent;
    const decoy = await busy.call(alice, 'holdinvoice', { amountMsat: 1_000n, paymentHash });
    await busy.call(alice, 'cancelinvoice', { paymentHash });
    const tip = await busy.invoice(alice, { amountMsat: 1_000n });
    expect(await busy.pay(bob, linkOf(decoy.invoice, tip.invoice))).toBe('succeeded');

    const paid = await busy.call(bob, 'pay', { invoice: linkOf(rent.invoice) });
    expect(paid).toMatchObject({ amountMsat: 400_000_000n, paymentHash });
    await expect(busy.pay(bob, rent.invoice)).resolves.toBe('succeeded');
  });
});

it('does not advise a higher fee limit for a full refund', async () => {
  const busy = await meshOf();
  const { mesh, alice, carol } = busy;
  const sale = await busy.invoice(alice, { amountMsat: 5_000n });
  await busy.pay(carol, sale.invoice);
  async function refund(amountMsat?: bigint) {
    const { invoice } = await busy.call(carol, 'invoice', { amountMsat });
    const request = { paymentHash: sale.paymentHash, invoice: invoice! };
    const { paymentHash } = await busy.call(alice, 'refund', request);
    await mesh.runFor(2_000);
    const payment = await busy.call(alice, 'payment', { paymentHash });
    return withShortfall(nodeApi(alice.node), request, {
      ...payment,
      refundedMsat: 0n,
      leftMsat: 5_000n,
    });
  }
  expect((await refund(5_000n)).failure?.message).toMatch(/ask for an invoice without an amount$/);
  expect((await refund()).status).toBe('succeeded');
});

it('does not call an archived invoice paid if its HTLCs were lost, nor show its amount to any token', async () => {
  const busy = await meshOf();
  const { alice, bob } = busy;
  const [lost, paid] = [await busy.invoice(bob), await busy.invoice(bob)];
  for (const { invoice } of [lost, paid]) await busy.pay(alice, invoice);
  await restart(busy, "UPDATE invoices SET state = 'lost', received_msat = NULL WHERE rowid = 1");
  await busy.archive();
  const error = await busy.call(bob, 'invoices', { paymentHash: lost.paymentHash }).catch((each) => each);
  expect([error.message, error.details.archived]).toEqual([expect.stringContaining('lost its payment'), undefined]);
  const { id } = await busy.call(bob, 'createtoken', { name: 'till', can: ['refund'] });
  const request = { paymentHash: paid.paymentHash, invoice: (await busy.invoice(alice)).invoice! };
  const refused = await busy.finished(
    nodeApi(bob.node)
      .refund(request, bob.node.tokens.get(id))
      .catch((each) => each),
    'refund',
  );
  expect(refused.details).toEqual({ archived: true, paymentHash: paid.paymentHash });
});
