// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { channelOf, usable } from '../../../harness/endings/endings.ts';

const DELAY_MS = 5_000;

async function setUp() {
  const { mesh, alice, bob } = await SplicedChannel.open();
  onTestFinished(() => mesh.end());
  alice.options = { signingDelayMs: DELAY_MS };
  await mesh.outcome(alice.stop());
  alice.start();
  await usable(mesh);
  async function pay(times: number): Promise<void> {
    for (let time = 0; time < times; time++) {
      await mesh.outcome(mesh.pay(alice, bob, 1_000n));
      await mesh.runFor(1_000);
    }
  }
  return { mesh, alice, bob, pay, bobs: () => channelOf(bob, alice) };
}

it('a single payment is acknowledged at once, also after a pause in a row of them', async () => {
  const { mesh, pay, bobs } = await setUp();
  await pay(1);
  expect(bobs().htlcs.size).toBe(0);
  await pay(2);
  await mesh.runFor(DELAY_MS);
  await pay(1);
  expect(bobs().htlcs.size).toBe(0);
});

it('payments in a row share the payer’s signatures, and the last one gets its own after the delay', async () => {
  const { mesh, pay, bobs } = await setUp();
  await pay(2);
  const before = bobs().data.localCommitmentNumber;
  await pay(5);
  expect([bobs().data.localCommitmentNumber - before, bobs().htlcs.size]).toEqual([5, 1]);
  await mesh.runFor(DELAY_MS);
  expect(bobs().htlcs.size).toBe(0);
});

it('a failure is acknowledged at once, since it counts only then', async () => {
  const { mesh, alice, bob, pay, bobs } = await setUp();
  const { invoice, paymentHash } = await mesh.outcome(
    bob.node.payments.createInvoice({ amountMsat: 1n, description: '' }),
  );
  await mesh.outcome(bob.node.payments.cancelInvoice(paymentHash));
  await pay(2);
  await mesh.outcome(alice.node.payments.pay({ invoice: invoice! }));
  await mesh.runFor(1_000);
  expect([alice.node.payments.getPayment(paymentHash).status, bobs().htlcs.size]).toEqual(['failed', 0]);
});

it('a node that begins to close the channel signs at once', async () => {
  const { mesh, alice, pay, bobs } = await setUp();
  await pay(2);
  expect(bobs().htlcs.size).toBe(1);
  const closing = mesh.close(alice, 0);
  await mesh.runFor(1_000);
  expect(bobs().htlcs.size).toBe(0);
  await mesh.outcome(closing);
});

it('a node that stops signs first, so that its peer need not go to the chain', async () => {
  const { mesh, alice, pay, bobs } = await setUp();
  await pay(2);
  expect(bobs().htlcs.size).toBe(1);
  await mesh.outcome(alice.stop());
  await mesh.runFor(1_000);
  expect(bobs().htlcs.size).toBe(0);
});
