import { expect, it } from 'vitest';
import { quoteOfLink, type Fields } from '../../../../src/web/dashboard/actions/fields.ts';
import { isOnchain } from '../../../../src/web/dashboard/lib/payee.ts';
import { ADDRESS, invoiceFor } from '../../common/input/link-samples.ts';

it.each([
  [` "${ADDRESS}" `, true],
  ['1BvBMSEYstWetqTFn5Au4m4GFg7xJaNVN2', true],
  [`bitcoin:${ADDRESS}?amount=1.000&label=lightning=x`, true],
  [`BITCOIN:${ADDRESS}?AMOUNT=.00000001&LIGHTNING=LNBC1`, false],
  [`bitcoin:${ADDRESS}?amount=0&lightning=`, true],
  ['bitcoin:?lno=lno1abc&amount=2.', false],
  ['bc1alice@example.com', false],
])('reads the way of %s', (text, onchain) => expect(isOnchain(text)).toBe(onchain));

const echo = async (facts: Fields) => ({ facts, warnings: [] });

it.each([
  ['', undefined, '21000000msat', []],
  ['5', undefined, '5', []],
  ['', 210_000_000n, '', [expect.stringContaining('the link contradicts itself')]],
])('quotes a link with the typed amount "%s" and an invoice for %s msat', async (typed, asked, amountSat, warnings) => {
  const link = `bitcoin:${ADDRESS}?amount=0.00021&lightning=${invoiceFor(asked)}`;
  expect(await quoteOfLink({ amountSat: typed }, link, 'lightning', echo)).toMatchObject({
    facts: { amountSat },
    warnings,
  });
});
