import { describe, expect, it } from 'vitest';
import { ampInvoiceSecret } from '../../../../../src/lightning/payments/receiving/amp-ids.ts';
import { useOf } from '../../../../../src/lightning/payments/receiving/arrivals.ts';
import { fake, filled, type Fake } from '../../../../harness/fakes.ts';

const paymentData = { paymentSecret: filled(1), totalMsat: 1_000n };

describe('the use of an HTLC that ends at this node', () => {
  it.each<Fake[]>([
    ['a payment secret', { paymentData }, 'invoice'],
    ['a keysend preimage', { keysendPreimage: filled(2) }, 'spontaneous'],
    ['a keysend preimage and a payment secret', { keysendPreimage: filled(2), paymentData }, 'spontaneous'],
    ["AMP and the payer's own secret", { amp: {}, paymentData }, 'spontaneous'],
    ['AMP and no secret', { amp: {} }, 'spontaneous'],
    [
      "AMP and an invoice's secret",
      { amp: {}, paymentData: { ...paymentData, paymentSecret: ampInvoiceSecret(filled(1)) } },
      'invoice',
    ],
  ])('with %s', (_, payload, purpose) => {
    expect(useOf({ amtToForwardMsat: 1_000n, ...payload }, () => undefined).purpose).toBe(purpose);
  });

  // The sum is that of the onions' amounts, even if an HTLC pays more.
  const parts = [{ amtToForwardMsat: 600n, amountMsat: 900n }];
  it.each<Fake[]>([
    ['open', 999n, true, []],
    ['open', 1_000n, false, []],
    ['collecting', 399n, true, parts],
    ['collecting', 400n, false, parts],
    ['settled', 1n, false, []],
    [undefined, 1n, false, []],
  ])(
    'for an invoice in the state %s, with %s msat, is undecided: %s',
    (state, amtToForwardMsat, isUndecided, earlierParts) => {
      const invoice = state && { actor: { state, data: { parts } } };
      expect(useOf(fake({ amtToForwardMsat, paymentData }), () => invoice)).toEqual({
        purpose: 'invoice',
        isUndecided,
        earlierParts,
      });
    },
  );
});
