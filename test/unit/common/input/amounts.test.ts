import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import '../../../harness/property-seed.ts';
import { formatMsat } from '../../../../src/common/amounts.ts';
import { readAmountMsat, type AmountField } from '../../../../src/common/input/amounts.ts';
import { InputError } from '../../../../src/common/input/errors.ts';

const sat: AmountField = { unit: 'sat', isWholeSat: false };
const msat: AmountField = { unit: 'msat', isWholeSat: false };
const onChain: AmountField = { unit: 'sat', isWholeSat: true };

describe('an amount', () => {
  it.each([
    ['0', sat, 0n],
    ['1.5', sat, 1_500n],
    ['1.001', sat, 1_001n],
    ['1.500', sat, 1_500n],
    ['1000.000', sat, 1_000_000n],
    ['1.000 btc', sat, 100_000_000_000n],
    ['7', msat, 7n],
    ['7sat', msat, 7_000n],
    ['7 MSAT', sat, 7n],
    [' 1000 sats ', sat, 1_000_000n],
    ['1 000', sat, 1_000_000n],
    ['1\u202f234\u202f567.5', sat, 1_234_567_500n],
    ["1'000", sat, 1_000_000n],
    ['1,000,000', sat, 1_000_000_000n],
    ['1,000.5', sat, 1_000_500n],
    ['1.000.000', sat, 1_000_000_000n],
    ['0.00000001btc', sat, 1_000n],
    ['21000000btc', sat, 2_100_000_000_000_000_000n],
    ['999000', onChain, 999_000_000n],
    ['0.001 BTC', onChain, 100_000_000n],
    ['2000msat', onChain, 2_000n],
  ])('%j in %o is %d msat', (text, field, amountMsat) => {
    expect(readAmountMsat(text, field)).toBe(amountMsat);
  });

  it.each([
    ['', sat],
    ['.', sat],
    ['1.', sat],
    ['.5', sat],
    ['-1', sat],
    ['+1', sat],
    ['1e3', sat],
    ['0x10', sat],
    ['1.0001', sat],
    ['1.1msat', sat],
    ['1 euro', sat],
    ['٣', sat],
    ['1 00', sat],
    ['1 000,000', sat],
    ['1.000.000.5', sat],
    ['9'.repeat(20), sat],
    ['9'.repeat(100_000), sat],
  ])('%j is refused with the forms that are accepted', (text, field) => {
    expect(() => readAmountMsat(text, field)).toThrow(/^expected an amount in sat, such as 1000, 1 000, 1000\.5/);
  });

  it.each([
    ['999.000', onChain, /without a point, since some people write thousands with one/],
    ['999.000sat', onChain, /without a point/],
    ['1500msat', onChain, /a whole number of sat/],
    ['1Msat', sat, /Msat could also mean millions/],
    ['1 Msats', onChain, /Msats could also mean millions/],
    ['1,000', sat, /without a comma/],
    ['10.000', sat, /expected 10 or 10000 without a point/],
    ['2.000', msat, /expected 2 or 2000 without a point/],
    ['0,01 btc', onChain, /decimals follow a point/],
  ])('%j in %o is refused, since people read it differently', (text, field, message) => {
    expect(() => readAmountMsat(text, field)).toThrow(message);
  });

  it('reads back as it was written, to the msat', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: 0n, max: 2_100_000_000_000_000_000n }), (amountMsat) => {
        expect(readAmountMsat(formatMsat(amountMsat), sat)).toBe(amountMsat);
      }),
    );
  });

  it('is read digit by digit, or refused', async () => {
    const character = fc.constantFrom(..."0123456789., '_msatbcMSATBC-");
    await fc.assert(
      fc.property(fc.string({ unit: character, maxLength: 24 }), fc.constantFrom(sat, msat, onChain), (text, field) => {
        let amountMsat: bigint;
        try {
          amountMsat = readAmountMsat(text, field);
        } catch (error) {
          expect(error).toBeInstanceOf(InputError);
          return;
        }
        const significant = (digits: string): string => digits.replace(/[^0-9]/g, '').replace(/^0+|0+$/g, '');
        expect(significant(amountMsat.toString())).toBe(significant(text));
      }),
      { numRuns: 2_000 },
    );
  });
});
