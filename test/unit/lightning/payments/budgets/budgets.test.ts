// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Msat } from '../../../../../protocols/units.ts';
import type { Token } from '../../../../../src/api/tokens/token.ts';
import { Seeded } from '../../../../../src/devnet/testing/seeded.ts';
import { periodsMs } from '../../../../../src/lightning/payments/budgets/budget.ts';
import type { PaymentRecord } from '../../../../../src/lightning/payments/records.ts';
import { effort } from '../../../../harness/effort.ts';
import { FakeNet, fates, finish, quietly, revive, run, type FakeNode } from '../../../../harness/payments/fixtures.ts';

const BALANCE = 100_000_000n;
const BUDGET = 10_000_000n;
const [TO_BOB, TO_CAROL] = [0n, 2n].map((number) => ((100n + number) << 40n) | (1n << 16n)) as [bigint, bigint];

/** Alice, bob and carol have a channel with each other. */
function triangle(): { net: FakeNet; alice: FakeNode; bob: FakeNode; carol: FakeNode } {
  const net = new FakeNet();
  net.open('alice', 'bob', BALANCE, BALANCE);
  net.open('bob', 'carol', BALANCE, BALANCE);
  net.open('carol', 'alice', BALANCE, BALANCE);
  net.boot();
  return { net, alice: net.node('alice'), bob: net.node('bob'), carol: net.node('carol') };
}

const payer = (node: FakeNode, name = 'agent'): Token =>
  node.tokens.create({ name, can: ['pay'], budget: { amountMsat: BUDGET, per: 'day' }, expiresAtMs: undefined }).token;

function invoiceOf(net: FakeNet, node: FakeNode, amountMsat: Msat): string {
  quietly(node.hub.createInvoice({ amountMsat }));
  run(net);
  return node.hub.listInvoices({ limit: 1 }).invoices[0]!.invoice!;
}

/** Resolves with how a request ended, once nothing more happens. */
async function ended<T>(net: FakeNet, request: Promise<T>): Promise<PromiseSettledResult<T>> {
  const settled = Promise.allSettled([request]);
  await net.settle();
  return (await settled)[0];
}

/** What a payment has cost this node. A circle brings all but its fees back. */
const costOf = ({ attempts, description }: PaymentRecord): Msat =>
  attempts
    .filter(({ status }) => status === 'succeeded')
    .reduce((sum, { route }) => sum + (description === 'rebalance' ? route.totalFeeMsat : route.totalAmountMsat), 0n);

describe('the budget of a token', () => {
  it('reserves the highest fee, and gets back what was not paid', async () => {
    const { net, alice, bob } = triangle();
    const token = payer(alice);
    const invoice = invoiceOf(net, bob, 1_000_000n);
    quietly(alice.hub.pay({ invoice, maxFeeMsat: 500_000n }, token.id));
    run(net, 1);
    expect(alice.hub.spentMsat(token)).toBe(1_500_000n);
    run(net);
    expect(alice.hub.spentMsat(token)).toBe(1_000_000n);
    quietly(alice.hub.pay({ invoice, maxFeeMsat: 500_000n }, token.id));
    run(net);
    expect(alice.hub.spentMsat(token)).toBe(1_000_000n);
    expect(alice.hub.listPayments({ tokenId: token.id }).total).toBe(1);
    expect(alice.hub.listPayments({ tokenId: token.id + 1 }).total).toBe(0);
    finish(net);
  });

  it('refuses what might cost a msat more than is left, also among payments of one turn', async () => {
    const { net, alice, bob } = triangle();
    const token = payer(alice);
    const pay = (amountMsat: Msat): Promise<PaymentRecord> =>
      alice.hub.keysend({ nodeId: bob.nodeId, amountMsat, maxFeeMsat: 0n }, token.id);
    const results = Promise.allSettled([pay(BUDGET - 5n), pay(6n), pay(5n), pay(1n)]);
    await net.settle();
    const [, tooMuch, last, nothingLeft] = await results;
    expect(tooMuch).toMatchObject({
      status: 'rejected',
      reason: { code: 'budget_exceeded', details: { token: 'agent', neededMsat: 6n, leftMsat: 5n } },
    });
    expect(last.status).toBe('fulfilled');
    expect(nothingLeft).toMatchObject({ reason: { message: expect.stringContaining('0 sat left') } });
    finish(net);
  });

  it('counts a payment for a day after its end, not after its start', async () => {
    const { net, alice, bob } = triangle();
    const token = payer(alice);
    const pay = (): Promise<PaymentRecord> =>
      alice.hub.keysend({ nodeId: bob.nodeId, amountMsat: BUDGET, maxFeeMsat: 0n }, token.id);
    quietly(pay());
    run(net, 1);
    net.clock.advance(2 * periodsMs.day);
    expect(await ended(net, pay())).toMatchObject({ reason: { code: 'budget_exceeded' } });
    net.clock.advance(periodsMs.day - 1);
    expect(await ended(net, pay())).toMatchObject({ reason: { code: 'budget_exceeded' } });
    net.clock.advance(1);
    expect(await ended(net, pay())).toMatchObject({ status: 'fulfilled' });
    finish(net);
  });

  it('takes only the fees of a circle, nothing for a probe, and leaves no open invoice if it refuses one', async () => {
    const { net, alice, bob } = triangle();
    const token = payer(alice);
    const circle = { amountMsat: 2n * BUDGET, from: TO_BOB, to: TO_CAROL };
    const [payment] = await Promise.all([
      alice.hub.rebalance({ ...circle, maxFeeMsat: BUDGET }, token.id),
      alice.hub.probe({ target: bob.nodeId, amountMsat: 2n * BUDGET }, token.id),
      net.settle(),
    ]);
    const { feeMsat } = alice.hub.getPayment(payment.paymentHash);
    expect(feeMsat).toBeGreaterThan(0n);
    expect(alice.hub.spentMsat(token)).toBe(feeMsat);
    const refused = alice.hub.rebalance({ ...circle, maxFeeMsat: BUDGET }, token.id);
    expect(await ended(net, refused)).toMatchObject({ reason: { code: 'budget_exceeded' } });
    expect(alice.hub.listInvoices({ status: 'open' }).total).toBe(0);
    finish(net);
  });

  it('does not let a token label a payment that it did not make', async () => {
    const { net, alice, bob } = triangle();
    const token = payer(alice);
    const invoice = invoiceOf(net, bob, 1_000_000n);
    await ended(net, alice.hub.pay({ invoice, label: 'rent' }));
    const again = await ended(net, alice.hub.pay({ invoice, label: 'mine' }, token.id));
    expect(again).toMatchObject({ value: { status: 'succeeded', label: 'rent' } });
    const own = invoiceOf(net, bob, 1_000_000n);
    for (const label of ['first', 'second']) await ended(net, alice.hub.pay({ invoice: own, label }, token.id));
    expect(alice.hub.listPayments({ tokenId: token.id }).payments).toMatchObject([{ label: 'second' }]);
    finish(net);
  });

  it('does not pay for a token that was revoked after its request had come', async () => {
    const { net, alice, bob } = triangle();
    const token = payer(alice);
    const paying = alice.hub.keysend({ nodeId: bob.nodeId, amountMsat: 1n }, token.id);
    alice.tokens.revoke('agent');
    expect(await ended(net, paying)).toMatchObject({ reason: { code: 'token_revoked' } });
    finish(net);
  });
});

describe('payments at random, many at once, with crashes', () => {
  const seeds = Array.from({ length: effort({ usual: 12, thorough: 400 }) }, (_, seed) => seed);
  it.each(seeds)('never cost more than the budget of any 24 hours, to the msat: seed %i', (seed) => {
    const random = new Seeded(`budget ${seed}`);
    const { net, alice, bob, carol } = triangle();
    const tokens = [payer(alice, 'one'), payer(alice, 'two')];
    const invoices: string[] = [];
    const begin = (): void => {
      const tokenId = random.pick(tokens).id;
      const payee = random.pick([bob, carol]);
      const amountMsat = BigInt(random.between(1, 4_000_000));
      const limits = random.chance(50) ? { maxFeeMsat: BigInt(random.between(0, 100_000)) } : {};
      const kind = random.between(0, 3);
      if (kind === 0) quietly(alice.hub.keysend({ nodeId: payee.nodeId, amountMsat, ...limits }, tokenId));
      if (kind === 1) {
        quietly(alice.hub.rebalance({ amountMsat, to: random.pick([TO_BOB, TO_CAROL]), ...limits }, tokenId));
      }
      if (kind > 1) quietly(alice.hub.pay({ invoice: random.pick(invoices), ...limits }, tokenId));
    };
    for (let round = 0; round < 12; round++) {
      revive(net);
      run(net);
      for (const node of [bob, carol]) invoices.push(invoiceOf(net, node, BigInt(random.between(1, 5_000_000))));
      for (let step = 0; step < 12; step++) {
        if (alice.isUp) begin();
        run(net, random.between(0, 6));
        if (random.chance(15)) random.pick(Object.values(fates))(random.pick(net.nodes));
        if (!alice.isUp && random.chance(50)) alice.boot();
      }
      net.clock.advance(random.between(0, periodsMs.day / 2));
    }
    revive(net);
    run(net);

    const { payments } = alice.hub.listPayments({ limit: 1_000 });
    expect(payments.every(({ status }) => status !== 'inFlight')).toBe(true);
    const total = payments.reduce((sum, payment) => sum + costOf(payment), 0n);
    expect(alice.localMsat).toBe(2n * BALANCE - total);
    for (const token of tokens) {
      const paid = payments.filter(({ tokenId }) => tokenId === token.id);
      const within = (untilMs: number): Msat =>
        paid
          .filter(({ finishedAtMs = 0 }) => finishedAtMs <= untilMs && finishedAtMs > untilMs - periodsMs.day)
          .reduce((sum, payment) => sum + costOf(payment), 0n);
      for (const { finishedAtMs = 0 } of paid) expect(within(finishedAtMs)).toBeLessThanOrEqual(BUDGET);
      // Whatever failed has given everything back.
      expect(alice.hub.spentMsat(token)).toBe(within(net.clock.now()));
    }
    expect(total).toBeGreaterThan(BUDGET);
    finish(net);
  });
});
