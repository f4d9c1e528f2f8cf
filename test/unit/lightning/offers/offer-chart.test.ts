import { expect, it } from 'vitest';
import { stepOffer } from '../../../../machines/offer/offer.ts';

const twice = { isSingleUse: false, uses: 2, receivedMsat: 2_000n };

it('takes off its sums what the chain gives back, and a use once nothing of a payment is left', () => {
  const part = stepOffer('active', twice, { type: 'takenBack', amountMsat: 400n, isAll: false });
  const rest = stepOffer('disabled', part.data, { type: 'takenBack', amountMsat: 600n, isAll: true });
  expect([part.data, rest.data]).toMatchObject([
    { uses: 2, receivedMsat: 1_600n },
    { uses: 1, receivedMsat: 1_000n },
  ]);
});

it('counts a payment whose last part comes after the expiry, and lets no second one use a single offer', () => {
  const unused = { isSingleUse: true, uses: 0, receivedMsat: 0n };
  expect(stepOffer('expired', unused, { type: 'paid', amountMsat: 5n })).toEqual({
    state: 'used',
    data: { isSingleUse: true, uses: 1, receivedMsat: 5n },
    effects: [{ type: 'withdrawInvoices' }],
  });
});
