// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it } from 'vitest';
import { decodeFallback, encodeFallback, witnessAddress } from '../../../../protocols/invoice/fallback.ts';
import { description, minFinalCltvExpiryDelta } from '../../../../protocols/invoice/fields.ts';
import { encodePrefix } from '../../../../protocols/invoice/prefix.ts';
import { bytesToWords, numberToWords } from '../../../../protocols/invoice/words.ts';
import { encodeFeatureBits, namedFeatures } from '../../../../protocols/wire/features.ts';

it('tells a description with bad padding from one that is no UTF-8, and a long one from a malformed one', () => {
  expect(() => description.read([0, 1])).toThrow('padded with zero bits');
  expect(() => description.read(bytesToWords(Uint8Array.of(0xff)))).toThrow('expected UTF-8');
  expect(description.write('x'.repeat(639))).toHaveLength(1_023);
  expect(() => description.write('x'.repeat(640))).toThrow('at most 639 bytes, got 640');
});

it('takes a final CLTV delta from 0 to 2^32 - 1', () => {
  for (const value of [0, 0xffffffff])
    expect(minFinalCltvExpiryDelta.read(minFinalCltvExpiryDelta.write(value))).toBe(value);
  for (const value of [-1, 0.5, 2 ** 32]) expect(() => minFinalCltvExpiryDelta.write(value)).toThrow('whole number');
  expect(() => minFinalCltvExpiryDelta.read(numberToWords(2n ** 32n))).toThrow('at most');
});

it('takes an amount from 1 msat to all bitcoin', () => {
  expect([1n, 21n * 10n ** 17n].map((msat) => encodePrefix('bc', msat))).toEqual(['lnbc10p', 'lnbc21000000']);
  for (const msat of [0n, 21n * 10n ** 17n + 1n]) expect(() => encodePrefix('bc', msat)).toThrow('expected an amount');
});

it.each([
  [0, [20, 32]],
  [1, [2, 20, 21, 32, 40]],
  [16, [2, 20, 21, 32, 40]],
  [17, [20]],
  [18, [20]],
])('takes a fallback address of version %i only with its lengths', (version, valid) => {
  for (const length of [1, 2, 20, 21, 32, 40, 41]) {
    const program = new Uint8Array(length).fill(1);
    const words = [version, ...bytesToWords(program)];
    if (valid.includes(length)) expect(encodeFallback(decodeFallback(words, 'bc'), 'bc')).toEqual(words);
    else expect(() => decodeFallback(words, 'bc')).toThrow('fallbackAddresses');
    expect(witnessAddress(version, program, 'bc') !== undefined).toBe(version <= 16 && valid.includes(length));
  }
});

it('names both bits of a feature, and gives an unknown one its number', () => {
  expect(namedFeatures(encodeFeatureBits([22, 25, 101]))).toEqual([
    'option_anchors (required)',
    'option_route_blinding (optional)',
    'bit 101',
  ]);
});
