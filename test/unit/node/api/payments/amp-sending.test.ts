// @module-tag long
import { describe, expect, it } from 'vitest';
import { diamond, payerWithBudget } from '../../../../harness/mesh/diamond.ts';

const amountMsat = 1_000_000n;
const LARGE_MSAT = 600_000_000n;

describe('sending by AMP', () => {
  it('pays a node in parts with different hashes, and replaces a part that fails', async () => {
    const { alice, bob, dave, routesOf } = await diamond();
    await bob.keysend({ nodeId: dave.nodeId, amountMsat: 300_000_000n });
    const payment = await alice.keysend({
      nodeId: dave.nodeId,
      amountMsat: LARGE_MSAT,
      amp: true,
      records: ['70001=c0ffee'],
    });
    expect(payment).toMatchObject({ status: 'succeeded', amp: true, amountMsat: LARGE_MSAT });
    expect(payment.attempts.map(({ status }) => status)).toContain('failed');
    expect(new Set(payment.attempts.map(({ paymentHash }) => paymentHash)).size).toBe(payment.attempts.length);
    const { invoices } = await dave.invoices({ setId: payment.paymentHash });
    expect(invoices).toMatchObject([{ status: 'paid', receivedMsat: LARGE_MSAT, records: [{ hex: 'c0ffee' }] }]);
    expect(invoices[0]?.htlcs).toHaveLength(routesOf(payment).length);
  });

  it('pays nothing if a part is held until the time is up, also across a restart', async () => {
    const { mesh, alice, carol, dave } = await diamond();
    await mesh.hold(carol);
    const { paymentHash, status } = await alice.keysend({
      nodeId: dave.nodeId,
      amountMsat: LARGE_MSAT,
      amp: true,
      timeoutSeconds: 1,
    });
    expect(status).toBe('inFlight');
    await mesh.restart(alice);
    await mesh.release(carol);
    await mesh.settle();
    expect((await alice.payment({ paymentHash })).status).toBe('failed');
    expect((await dave.invoices({ status: 'paid' })).total).toBe(0);
    expect(await mesh.faults()).toEqual([]);
  });

  it('pays an invoice only on request, and only once unless the payer says so', async () => {
    const { mesh, alice, dave } = await diamond();
    const { invoice, paymentHash } = await dave.invoice({ amountMsat, amp: true });
    await expect(alice.pay({ invoice })).rejects.toMatchObject({ code: 'invoice_needs_amp' });
    await expect(alice.sendroute({ target: invoice, via: ['bob'] })).rejects.toMatchObject({
      code: 'invoice_needs_amp',
    });
    const [first, second] = await Promise.all([1, 2].map(() => alice.pay({ invoice, amp: true })));
    expect(second?.paymentHash).toBe(first?.paymentHash);
    await mesh.restart(alice);
    expect((await alice.pay({ invoice, amp: true, idempotencyKey: 'new' })).alreadyPaid).toBe(true);
    for (const _ of [1, 2]) await alice.pay({ invoice, amp: true, again: true, idempotencyKey: 'again' });
    const app = await payerWithBudget(alice, 1_500n);
    expect((await app.pay({ invoice, amp: true })).alreadyPaid).toBeUndefined();
    await expect(app.pay({ invoice, amp: true, again: true })).rejects.toMatchObject({ code: 'budget_exceeded' });
    const { invoices } = await dave.invoices({ paymentHash });
    expect(invoices.filter(({ status }) => status === 'paid')).toHaveLength(3);
  });

  it('is refused where it does not apply', async () => {
    const { alice, dave } = await diamond();
    const { invoice, paymentHash } = await dave.invoice({ amountMsat });
    await expect(alice.pay({ invoice, amp: true })).rejects.toMatchObject({ code: 'amp_unsupported' });
    await expect(alice.pay({ invoice, again: true })).rejects.toThrow('--again needs --amp');
    const to = { nodeId: dave.nodeId, amountMsat };
    await expect(alice.keysend({ ...to, maxParts: 2 })).rejects.toThrow('several parts need --amp');
    await expect(alice.keysend({ ...to, amp: true, preimage: paymentHash })).rejects.toThrow('excludes --preimage');
    const own = await alice.invoice({ amountMsat, amp: true });
    await expect(alice.pay({ invoice: own.invoice, amp: true, circular: true })).rejects.toThrow('in a circle');
  });
});
