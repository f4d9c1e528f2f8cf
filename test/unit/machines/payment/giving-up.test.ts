// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it } from 'vitest';
import { paymentMachine } from '../../../../machines/payment/payment.machine.ts';
import { stepOnce } from '../../../../machines/payment/stepping.ts';

it.each([
  [{}, /max_accepted_htlcs/],
  [{ isChainOld: true }, /Nothing was sent/],
  [{ isPeerOffline: true }, /shows it online/],
  [{ isRouteBusy: true }, /fewer payments/],
])('tells the payer what a queued payment has waited for in vain: %j', (why, message) => {
  const { state, data } = stepOnce(
    paymentMachine,
    'queued',
    { amountMsat: 1_000n, parts: [] },
    { type: 'giveUp', ...why },
  );
  expect([state, data.failure.message]).toEqual(['failed', expect.stringMatching(message)]);
});
