import { expect, it } from 'vitest';
import { termsOfLink, type Way } from '../../../../src/common/input/link-terms.ts';
import { ADDRESS, invoiceFor, offerFor } from './link-samples.ts';

const termsOf = (query: string, way: Way = 'lightning', isAmountOpen = true) =>
  termsOfLink(`bitcoin:${ADDRESS}?${query}`, way, { isAmountOpen });

it.each<[string, string, Way, bigint | undefined]>([
  ['three zeros as decimals', 'amount=1.000&label=amount=5', 'chain', 100_000_000_000n],
  ['capitals', `AMOUNT=.00000001&LIGHTNING=${invoiceFor().toUpperCase()}`, 'lightning', 1_000n],
  ['an amount of 0', 'amount=0', 'chain', undefined],
  ['an LNURL', 'amount=2.&lightning=lnurl1dp68gurn8ghj7', 'lightning', 200_000_000_000n],
  ['a fraction of a sat', `amount=0.000000015&lno=${offerFor()}`, 'offer', 1_500n],
  ['a rounded amount', `amount=0.00000002&lightning=${invoiceFor(1_001n)}`, 'lightning', undefined],
  ['the same, on chain', `amount=0.00000002&lightning=${invoiceFor(1_001n)}`, 'chain', 2_000n],
  ['an offer in dollars', `amount=0.001&lno=${offerFor(250n, 'USD')}`, 'lightning', undefined],
  ['an invoice in its label', `amount=0.001&label=${invoiceFor(5n)}&lno=${offerFor()}`, 'lightning', 100_000_000n],
])('a link with %s has no fault', (_, query, way, amountMsat) => {
  expect(termsOf(query, way)).toEqual({ amountMsat, warnings: [] });
});

it.each<[Way, string]>([
  ['chain', '21\u202f000'],
  ['lightning', '210\u202f000'],
  ['offer', '1.5'],
])('a link that contradicts itself says which amount counts for %s', (way, due) => {
  expect(termsOf(`amount=0.00021&lightning=${invoiceFor(210_000_000n)}&lno=${offerFor(1_500n)}`, way).warnings).toEqual(
    [
      'the link contradicts itself: its amount says 21\u202f000 sat, and its invoice says 210\u202f000 sat, and its offer says 1.5 ' +
        `sat. The amount that counts here is ${due} sat`,
    ],
  );
});

it.each(['1,5', '1e3', '-1', '.', '1.000.000', '1&amount=2', '5sat'])('amount=%s is never guessed', (amount) => {
  const fault = 'expected one amount in BTC';
  const warned = { amountMsat: undefined, warnings: [expect.stringContaining(fault)] };
  expect(() => termsOf(`amount=${amount}`, 'chain')).toThrow(fault);
  expect(() => termsOf(`amount=${amount}&lno=${offerFor()}`)).toThrow(fault);
  expect(termsOf(`amount=${amount}`, 'chain', false)).toEqual(warned);
  expect(termsOf(`amount=${amount}&lightning=${invoiceFor(1_000n)}`)).toEqual(warned);
});

it('a link that requires more is named, although its invoice can be paid', () => {
  expect(termsOf(`lightning=${invoiceFor(1_000n)}&req-pop=app`).warnings).toEqual([expect.stringContaining('req-')]);
});
