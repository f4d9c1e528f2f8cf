import { expect, it } from 'vitest';
import { isOnchain, uriAmountMsat } from '../../../../src/web/dashboard/lib/payee.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

it.each([
  [` "${ADDRESS}" `, true, undefined],
  ['1BvBMSEYstWetqTFn5Au4m4GFg7xJaNVN2', true, undefined],
  [`bitcoin:${ADDRESS}?amount=1.000&label=lightning=x`, true, 100_000_000_000n],
  [`BITCOIN:${ADDRESS}?AMOUNT=.00000001&LIGHTNING=LNBC1`, false, 1_000n],
  [`bitcoin:${ADDRESS}?amount=0&lightning=`, true, undefined],
  ['bitcoin:?lno=lno1abc&amount=2.', false, 200_000_000_000n],
  ['bc1alice@example.com', false, undefined],
])('reads the way and the amount of %s', (text, onchain, amountMsat) => {
  expect([isOnchain(text), uriAmountMsat(text)]).toEqual([onchain, amountMsat]);
});

it.each(['1,5', '1e3', '-1', '1.000.000', '1&amount=2', '5sat'])('refuses a URI with the amount %s', (amount) => {
  expect(() => uriAmountMsat(`bitcoin:${ADDRESS}?amount=${amount}`)).toThrow('expected one amount in BTC');
});
