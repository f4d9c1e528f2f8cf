/** Whatever Runnel prints as an amount or a price looks like no other number, and is read back as the same. */
// @module-tag long
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import '../../../harness/property-seed.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { MAX_MSAT, type Msat } from '../../../../protocols/units.ts';
import { parseChannelRef, paymentRequest, shortChannelId } from '../../../../src/api/fields.ts';
import { formatMsat, grouped } from '../../../../src/common/amounts.ts';
import * as currencies from '../../../../src/common/currencies.ts';
import { MAX_FEERATE_PER_KW, minPerVbyte, parseFeerate, perVbyte } from '../../../../src/common/feerates.ts';
import { ambiguityOf, readAmountMsat } from '../../../../src/common/input/amounts.ts';
import { readSetting } from '../../../../src/common/input/field-values.ts';
import { publicUrl } from '../../../../src/common/input/own-address.ts';
import { namesCurrency, readFiatPrice, readRate } from '../../../../src/common/input/prices.ts';
import { readPpm } from '../../../../src/common/input/whole-numbers.ts';
import { formatWholeSat } from '../../../../src/common/short-amounts.ts';
import { amount } from '../../../../src/devnet/topology/fields.ts';
import { tariffOf, type Price } from '../../../../src/sdk/paywall/prices.ts';
import { priceText, readPrice } from '../../../../src/sdk/paywall/proxy/price-text.ts';
import { localPrice } from '../../../../src/web/checkout/local-price.ts';
import { amountOrPrice, satField } from '../../../../src/web/dashboard/actions/fields.ts';
import { satText } from '../../../../src/web/dashboard/lib/text.ts';
import { shortSat } from '../../../../src/web/dashboard/views/mesh/labels.ts';

const { CURRENCY_CODES, decimalsOf, decimalText, formatPrice, formatRate, priceOfMinorUnits, scaled } = currencies;

const THOUSANDS = /(?<![0-9.,]|[0-9]\s)[1-9][0-9]{0,2}\.[0-9]{3}(?![0-9.,])/;
/** Each number of digits is equally likely, and so are trailing zeros. */
const numbers = (maxDigits: number) =>
  fc
    .tuple(fc.integer({ min: 1, max: maxDigits }), fc.integer({ min: 0, max: 4 }))
    .chain(([digits, zeros]) =>
      fc.bigInt(1n, 10n ** BigInt(Math.max(1, digits - zeros)) - 1n).map((head) => head * 10n ** BigInt(zeros)),
    );
const amounts = fc.oneof(fc.bigInt(1_000n, 999_999n), numbers(18), fc.constant(MAX_MSAT));

describe('an amount', () => {
  const whole = (amountMsat: Msat): Msat => (amountMsat / 1_000n) * 1_000n;
  const threeDigits = (amountMsat: Msat): Msat =>
    BigInt(String(amountMsat).replace(/(?<=^...).+/, (rest) => '0'.repeat(rest.length)));
  /** Each printer has the amount that its text means, since some round down. */
  const printers: [name: string, print: (amountMsat: Msat) => string, meant?: (amountMsat: Msat) => Msat][] = [
    ['a table', formatMsat],
    ['a message in sat', (each) => formatMsat(each)],
    ['a message in msat', (each) => `${each} msat`],
    ["the buyer's page", formatMsat],
    ['the dashboard', satText],
    ['an overview', formatWholeSat, whole],
    ['the picture of a mesh', shortSat, (each) => threeDigits(whole(each))],
  ];

  it.each([
    [0n, '0 sat'],
    [1n, '0.001 sat'],
    [2_998n, '2_998 msat'],
    [-228_238n, '-228_238 msat'],
    [12_500n, '12.5 sat'],
    [100_010n, '100.01 sat'],
    [4_996_998n, '4_996.998 sat'],
    [14_989_999_390_000n, '14_989_999_390 sat'],
  ])('of %s msat is printed as %s', (amountMsat, text) => {
    expect(formatMsat(amountMsat)).toBe(text.replaceAll('_', '\u202f'));
  });

  it.each(printers)('in %s is read as the same everywhere', async (_, print, meant = (same) => same) => {
    const property = fc.property(amounts, (amountMsat) => {
      const [text, meantMsat] = [print(amountMsat), meant(amountMsat)];
      fc.pre(meantMsat > 0n);
      const withUnit = text.endsWith('sat') ? text : `${text} sat`;
      expect([THOUSANDS.test(text), ambiguityOf(text), namesCurrency(withUnit)]).toEqual([false, undefined, false]);
      const read = [
        readAmountMsat(text, { unit: 'sat', isWholeSat: false }),
        readAmountMsat(withUnit, { unit: 'msat', isWholeSat: false }),
        amountOrPrice({ amount: text }).amountMsat,
        String(readSetting('limit_msat', undefined, withUnit)),
        amount('msat', 0n, MAX_MSAT).parse(withUnit),
        tariffOf(readPrice(withUnit)).rateMsat,
      ];
      expect(read.map(String)).toEqual(read.map(() => String(meantMsat)));
      if (meantMsat % 1_000n !== 0n) return;
      const onChain = [
        satField({ text }, 'text'),
        String(readSetting('limit_sat', undefined, text)),
        amount('sat').parse(text),
      ];
      expect(onChain.map(String)).toEqual(onChain.map(() => String(meantMsat / 1_000n)));
    });
    await fc.assert(property, { numRuns: 200 });
  });

  it.each(['msat', 'maxMsat', 'msatPerSecond', 'msatPerByte'])(
    'as the price %s of a route is the same',
    async (kind) => {
      const property = fc.property(amounts, (amountMsat) => {
        const price = { [kind]: amountMsat } as unknown as Price;
        expect(priceText(price)).not.toMatch(THOUSANDS);
        expect([readPrice(priceText(price)), readPrice(priceText(price, { isForJson: true }))]).toEqual([price, price]);
      });
      await fc.assert(property);
    },
  );
});

describe('in each currency', () => {
  const LOCALES = ['en-US', 'de-DE', 'fr-FR', 'de-CH', 'es-CL', 'hi-IN', 'ja-JP', 'pt-BR', 'sv-SE', 'ar-EG'];
  /** A currency such as KWD always has three decimals, and never more. */
  const misleadingIn = (currency: string) => (decimalsOf(currency) === 3 ? /[.,][0-9]{4}/ : THOUSANDS);

  it('a price is read as the same, also as a buyer sees it in any country', async () => {
    for (const currency of CURRENCY_CODES) {
      const property = fc.property(numbers(12), fc.constantFrom(...LOCALES), (minorUnits, locale) => {
        const price = priceOfMinorUnits(minorUnits, currency)!;
        for (const text of [formatPrice(price), localPrice(price, locale)]) {
          expect(text).not.toMatch(misleadingIn(currency));
          expect([namesCurrency(text), readFiatPrice(text)]).toEqual([true, price]);
        }
      });
      await fc.assert(property, {
        numRuns: 12,
        examples: [
          [1_425n, 'en-US'],
          [1_425n, 'de-DE'],
        ],
      });
    }
  });

  it('a rate and a fraction of a cent are read as the same', async () => {
    for (const currency of CURRENCY_CODES) {
      const property = fc.property(numbers(18), (value) => {
        const price = { amount: decimalText(value, currency), currency };
        const [rate, route] = [formatRate({ rate: price.amount, currency }), priceText({ price: formatPrice(price) })];
        if (decimalsOf(currency) !== 3) expect(`${rate}, ${route}`).not.toMatch(THOUSANDS);
        expect([readRate(rate), tariffOf(readPrice(route)).price]).toEqual([price, price]);
      });
      await fc.assert(property, { numRuns: 15, examples: [[scaled('1.425')], [scaled('12.5')]] });
    }
  });
});

describe('other figures are read as they are printed:', () => {
  it('a feerate', async () => {
    const property = fc.property(fc.integer({ min: 253, max: MAX_FEERATE_PER_KW }), (feeratePerKw) => {
      expect(perVbyte(parseFeerate(perVbyte(feeratePerKw)) ?? 0)).toBe(perVbyte(feeratePerKw));
      expect(parseFeerate(minPerVbyte(feeratePerKw))).toBeGreaterThanOrEqual(feeratePerKw);
    });
    await fc.assert(property);
  });

  it('a proportional fee', async () => {
    const property = fc.property(fc.nat(1_000_000), (ppm) => {
      const texts = [`${ppm} ppm`, `${grouped(String(ppm))} ppm`, `${ppm / 10_000} %`];
      expect(texts.map(readPpm)).toEqual([ppm, ppm, ppm]);
    });
    await fc.assert(property);
  });

  it('a short channel id, also with colons', async () => {
    const property = fc.property(fc.bigInt(0n, 2n ** 64n - 1n).map(formatScid), (id) => {
      for (const text of [id, id.replaceAll('x', ':')])
        expect([shortChannelId.parse(text), parseChannelRef(text)]).toEqual([
          id,
          { kind: 'shortChannelId', shortChannelId: id },
        ]);
    });
    await fc.assert(property);
  });

  it("the node's own Lightning address", () => {
    const urls = ['example.com', 'https://host:8443', 'http://localhost', 'http://127.0.0.1:9780', 'http://[::1]:9780'];
    for (const address of urls.map((url) => `alice@${new URL(publicUrl.parse(url)).host}`))
      expect(paymentRequest.parse(address)).toBe(address);
  });
});
