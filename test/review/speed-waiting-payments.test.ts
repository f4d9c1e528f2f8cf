/** Made by a model. Tries payments whose route search waits for a later turn, in a whole node. */
import { expect, it, vi } from 'vitest';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { SEARCH_STEPS_PER_TURN } from '../../src/lightning/payments/sending/payment-sender.ts';
import { openBetween } from '../harness/endings/endings.ts';
import { meshOf } from '../harness/losses/attacks.ts';

/** Each search of the payer takes all steps of its turn. */
async function hardSearches() {
  const mesh = await meshOf('waiting payments', ['payer', 'payee']);
  const [payer, payee] = mesh.nodes as [MeshNode, MeshNode];
  await openBetween(mesh, payer, payee, 1_000_000n, 0n);
  const { router, payments } = payer.node;
  const findParts = router.findParts.bind(router);
  vi.spyOn(router, 'findParts').mockImplementation((request, maxParts, budget) => {
    const result = findParts(request, maxParts, budget);
    budget?.spend(SEARCH_STEPS_PER_TURN);
    return result;
  });
  const pay = () => payments.keysend({ nodeId: payee.nodeId, amountMsat: 1_000_000n });
  return { mesh, payer, pay };
}

it('a payment that is canceled while its search waits sends no HTLC', async () => {
  const { mesh, payer, pay } = await hardSearches();
  const { payments } = payer.node;
  const first = pay();
  const second = pay().then((payment) => {
    expect(payment.attempts).toEqual([]);
    payments.cancelPayment(payment.paymentHash, payment.paymentIndex);
    return payment;
  });
  const begun = await mesh.outcome(Promise.all([first, second]));
  await mesh.runFor(2_000);
  expect(begun.map(({ paymentHash }) => payments.getPayment(paymentHash))).toMatchObject([
    { status: 'succeeded' },
    { status: 'failed', failure: { code: 'canceled' }, attempts: [] },
  ]);
});

it('payments whose searches wait fail after a crash, as queued payments do, and send nothing', async () => {
  const { mesh, payer, pay } = await hardSearches();
  const paying = Promise.all([pay(), pay(), pay()]).then((payments) => (payer.crash(), payments));
  const begun = await mesh.outcome(paying);
  expect(begun.map(({ attempts }) => attempts.length)).toEqual([1, 0, 0]);
  payer.start();
  await mesh.until('it is up', () => payer.isReady);
  await mesh.runFor(40_000);
  const statuses = begun.map(({ paymentHash }) => payer.node.payments.getPayment(paymentHash).status);
  expect(statuses).toEqual(['succeeded', 'failed', 'failed']);
  expect([...payer.node.channels.all()].map(({ data }) => data.toLocalMsat)).toEqual([999_000_000n]);
});
