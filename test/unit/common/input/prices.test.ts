import { expect, it } from 'vitest';
import {
  formatPrice,
  invoicedMsat,
  minorUnitsOf,
  priceMsat,
  priceOfMinorUnits,
} from '../../../../src/common/currencies.ts';
import { namesCurrency, readFiatPrice } from '../../../../src/common/input/prices.ts';

it.each([
  ['2.50 USD', ['2.50usd', '2.50 USD', 'USD 2.5', 'US$2.50', '$2.50 usd', ' "2.50\u00a0Usd"\n', '2.5000usd']],
  ['2.50 EUR', ['2,50eur', '€2.50', '2,50 €', '2.5 euros']],
  ['1\u202f234.50 EUR', ['1.234,50 €', '€1,234.50', '1\u202f234,5 EUR', "1'234.50eur"]],
  ['1\u202f500 JPY', ['1500jpy', '1,500 JPY', '1.500jpy', '１５００円', '1500.00jpy', '¥1500 JPY']],
  ['100\u202f000.00 INR', ['₹1,00,000']],
  ['0.125 KWD', ['0.125kwd']],
  ['1.125 KWD', ['1.125kwd', '1.1250kwd']],
  ['2.750 KWD', ['2.750 KWD', '2.75kwd']],
])('reads %s as people type it', (price, texts) => {
  expect(texts.map((text) => formatPrice(readFiatPrice(text)))).toEqual(texts.map(() => price));
  expect(texts.filter(namesCurrency)).toEqual(texts);
});

it.each([
  ['$2.50', '$ stands for several currencies'],
  ['¥300', 'JPY or CNY'],
  ['1,500usd', 'expected 1500 or 1.50, since'],
  ['1.500usd', 'expected 1500 or 1.50, since'],
  ['1,125kwd', 'expected 1125 or 1.125, since'],
  ['2.50jpy', 'no decimals in a price in JPY'],
  ['0.001usd', 'at most 2 decimals'],
  ['€2 USD', 'expected one currency'],
  ['2usx', 'ISO 4217'],
  ['1000sat', 'give bitcoin as an amount'],
  ['0usd', 'above 0'],
  ['.50 USD', 'a shell drops'],
  [`${'9'.repeat(16)}usd`, 'at most 15 digits'],
  ...['', '2.50', '-2usd', '1e3usd', '2 50 usd', '1.2.3usd', '1.000.50usd', '2²usd', '5k usd'].map((text) => [
    text,
    'expected a price with its currency',
  ]),
])('refuses %j with the cause', (text = '', cause) => {
  expect(() => readFiatPrice(text)).toThrow(cause);
});

it('takes no amount of bitcoin for a price', () => {
  expect(['1000', '5 sat', '5sats', '5msat', '0.1 BTC', 'any', 'tea'].filter(namesCurrency)).toEqual([]);
});

it('converts exactly, and rounds up', () => {
  // With floating point, 0.07 * 100 is above 7.
  expect(invoicedMsat(readFiatPrice('0.07usd'), '100000')).toBe(70_000n);
  expect(invoicedMsat(readFiatPrice('0.07usd'), '99999.99999999')).toBe(71_000n);
  expect(priceMsat(readFiatPrice('0.0001usd', { isFine: true }), '97000')).toBe(104n);
  expect(priceMsat(readFiatPrice('900719925474099.31idr'), '1000000000')).toBe(90_071_992_547_409_931n);
});

it.each([
  ['5jpy', 5n],
  ['5huf', 500n],
  ['5kwd', 5_000n],
])('%s has the minor units of ISO 4217', (text, minorUnits) => {
  const price = readFiatPrice(text);
  expect(minorUnitsOf(price)).toBe(minorUnits);
  expect(priceOfMinorUnits(minorUnits, price.currency)).toEqual(price);
});
