// @module-tag long
import { describe, expect, it } from 'vitest';
import type { TestNode } from '../../../../../src/devnet/testing/testing.ts';
import { diamond, payerWithBudget, scidOf } from '../../../../harness/mesh/diamond.ts';

const amountMsat = 1_000_000n;
const HALF_MSAT = amountMsat / 2n;

async function hashOf(payee: TestNode, sumMsat = amountMsat) {
  const { invoice, paymentHash } = await payee.invoice({ amountMsat: sumMsat });
  const { paymentSecret } = await payee.decode({ invoice });
  return { invoice, paymentHash, paymentSecret };
}

describe('paying a hash', () => {
  it('pays once, in parts if need be', async () => {
    const { alice, dave, routesOf } = await diamond();
    const { invoice, ...hash } = await hashOf(dave, 600_000_000n);
    const call = { nodeId: dave.nodeId, amountMsat: 600_000_000n, ...hash };
    expect(routesOf(await alice.payhash(call))).toEqual(['bob dave', 'carol dave']);
    expect((await alice.payhash(call)).alreadyPaid).toBe(true);
    expect((await alice.pay({ invoice })).alreadyPaid).toBe(true);
  });

  it('fails without the secret, and keeps to a budget', async () => {
    const { alice, dave } = await diamond();
    const { paymentHash, paymentSecret } = await hashOf(dave);
    const call = { nodeId: dave.nodeId, amountMsat, paymentHash };
    expect((await alice.payhash(call)).failure?.code).toBe('incorrect_or_unknown_payment_details');
    const app = await payerWithBudget(alice, 1_000n);
    await expect(app.payhash({ paymentSecret, ...call })).rejects.toMatchObject({ code: 'budget_exceeded' });
  });
});

describe('sending over a given route', () => {
  it('takes nodes, channels, or a route that `route` has found', async () => {
    const { alice, bob, carol, dave, routesOf } = await diamond();
    const send = async (via: string[]) => alice.sendroute({ target: (await hashOf(dave)).invoice, via });
    expect(routesOf(await send(['carol']))).toEqual(['carol dave']);
    expect(routesOf(await send([await scidOf(alice, carol), await scidOf(carol, dave)]))).toEqual(['carol dave']);
    const far = await alice.sendroute({
      target: (await hashOf(bob)).invoice,
      via: ['carol', 'dave'],
      maxFeeMsat: 9_000n,
    });
    expect(routesOf(far)).toEqual(['carol dave bob']);

    const { paymentHash: target, paymentSecret } = await hashOf(dave);
    const [route] = (await alice.route({ nodeId: 'dave', amountMsat, lastHop: 'carol' })).routes;
    const paid = await alice.sendroute({ target, paymentSecret, route });
    expect(paid).toMatchObject({ status: 'succeeded', attempt: 0, feeMsat: route?.feeMsat, amountMsat });
    expect(await alice.sendroute({ target, paymentSecret, route })).toMatchObject({ alreadyPaid: true, attempt: 0 });
  });

  it('joins parts into one payment, reports a failed part at once, and survives a restart', async () => {
    const { mesh, alice, dave, routesOf } = await diamond();
    const { invoice: target, paymentHash } = await hashOf(dave);
    const part = { target, amountMsat: HALF_MSAT, timeoutSeconds: 1 };
    const first = { ...part, via: ['bob'], idempotencyKey: 'first' };
    expect(await alice.sendroute(first)).toMatchObject({ status: 'inFlight', attempt: 0, amountMsat: HALF_MSAT });
    await mesh.restart('alice');
    expect((await alice.sendroute(first)).attempts).toHaveLength(1);
    await expect(alice.pay({ invoice: target })).rejects.toMatchObject({ code: 'payment_in_flight' });
    await expect(alice.sendroute({ target, via: ['carol'] })).rejects.toThrow('of its total is left to send');

    const [found] = (await alice.route({ nodeId: 'dave', amountMsat: HALF_MSAT, lastHop: 'carol' })).routes;
    const unpaid = { hops: found!.hops.map((hop) => ({ ...hop, amountMsat: HALF_MSAT })) };
    const second = { target, idempotencyKey: 'second' };
    const failed = await alice.sendroute({ ...second, route: unpaid });
    expect([failed.status, failed.attempts[failed.attempt]?.failure?.code]).toEqual(['inFlight', 'fee_insufficient']);
    const paid = await alice.sendroute({ ...second, route: found });
    expect(paid).toMatchObject({ status: 'succeeded', attempt: 2, amountMsat, paymentHash });
    expect(routesOf(paid)).toEqual(['bob dave', 'carol dave']);
  });

  it('refuses a further part with another total or secret, or after 100 attempts', async () => {
    const { alice, dave } = await diamond();
    const { paymentHash: target, paymentSecret } = await hashOf(dave);
    const part = { target, paymentSecret, via: ['bob', dave.nodeId], amountMsat: HALF_MSAT, totalMsat: amountMsat };
    await alice.sendroute({ ...part, timeoutSeconds: 1 });
    for (const other of [{ totalMsat: 2n * amountMsat }, { paymentSecret: '11'.repeat(32) }])
      await expect(alice.sendroute({ ...part, ...other })).rejects.toThrow('another payee, total or payment secret');

    const [found] = (await alice.route({ nodeId: 'dave', amountMsat: HALF_MSAT })).routes;
    const route = { hops: found!.hops.map((hop) => ({ ...hop, amountMsat: HALF_MSAT })) };
    const withoutFee = () => alice.sendroute({ target, paymentSecret, totalMsat: amountMsat, route });
    for (let attempt = 1; attempt < 100; attempt++) await withoutFee();
    await expect(withoutFee()).rejects.toThrow('100 attempts');
  });

  it("pays this node's share of an invoice whose rest another node pays", async () => {
    const { alice, bob, dave } = await diamond();
    const { invoice: target } = await hashOf(dave);
    const app = await payerWithBudget(alice, 400n);
    const [ours] = await Promise.all([
      app.sendroute({ target, via: ['carol'], amountMsat: 300_000n }),
      bob.sendroute({ target, via: ['dave'], amountMsat: 700_000n }),
    ]);
    expect(ours).toMatchObject({ status: 'succeeded', amountMsat: 300_000n });
    expect((await alice.tokens()).tokens[0]?.budget?.spentMsat).toBe(300_000n + ours.feeMsat);
  });

  it("charges each part with its fee to the budget, and lets nobody add to another token's payment", async () => {
    const { alice, dave } = await diamond();
    const { invoice: target, paymentHash } = await hashOf(dave);
    const app = await payerWithBudget(alice, 1_002n);
    const part = { target, amountMsat: HALF_MSAT, timeoutSeconds: 1 };
    await app.sendroute({ ...part, via: ['bob'] });
    await expect(app.sendroute({ ...part, via: ['carol'] })).rejects.toMatchObject({ code: 'budget_exceeded' });
    await expect(alice.sendroute({ ...part, via: ['carol'] })).rejects.toMatchObject({ code: 'payment_in_flight' });
    const other = {
      ...part,
      target: paymentHash,
      amountMsat: 1_000n,
      totalMsat: amountMsat,
      paymentSecret: paymentHash,
    };
    await expect(app.sendroute({ ...other, via: ['bob', dave.nodeId] })).rejects.toThrow('another payee, total or');
  });

  it('refuses a route that is wrong or unsafe, and sends nothing', async () => {
    const { alice, bob, carol, dave } = await diamond();
    const { invoice: target, paymentHash } = await hashOf(dave);
    const { hops } = (await alice.route({ nodeId: 'dave', amountMsat })).routes[0]!;
    const changed = (index: number, change: object) => ({
      route: { hops: hops.map((hop, at) => (at === index ? { ...hop, ...change } : hop)) },
    });
    for (const [terms, message] of [
      [{}, 'either the hops (--via) or a `route`'],
      [{ via: ['dave'] }, 'no channel with the first hop'],
      [{ via: ['bob', 'alice', 'carol'] }, 'occurs twice'],
      [{ via: ['bob', 'carol'] }, 'no route over these hops'],
      [{ via: ['bob', await scidOf(carol, dave)] }, `does not begin at ${bob.nodeId}`],
      [{ via: ['bob', '1x2x3'] }, 'not in the graph'],
      [{ via: ['bob'], amountMsat: amountMsat + 1n }, 'at most the total'],
      [{ via: ['bob'], target: paymentHash }, 'expected an amount'],
      [{ via: ['bob'], target: paymentHash, amountMsat: 1n, totalMsat: 2n }, 'MPP needs a payment secret'],
      [changed(0, { amountMsat: 2n * amountMsat }), 'the fee limit'],
      [changed(0, { amountMsat: 1n }), 'a larger amount or a later expiry'],
      [changed(0, { cltvExpiry: 5_000 }), 'locks funds for'],
      [changed(0, { nodeId: carol.nodeId }), 'has no channel'],
      [changed(1, { cltvExpiry: 100 }), 'would expire at block 100'],
      [changed(1, { nodeId: carol.nodeId }), `expected a route to ${dave.nodeId}`],
    ] as [object, string][])
      await expect(alice.sendroute({ target, ...terms })).rejects.toThrow(message);
    expect((await alice.payments()).total).toBe(0);
  });
});
