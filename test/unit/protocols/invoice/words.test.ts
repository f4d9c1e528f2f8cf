import { bech32 } from '@scure/base';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { bytesToWords, wordsToBytes } from '../../../../protocols/invoice/words.ts';

it('turns bytes into words as @scure/base does', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 70, size: 'max' }), (bytes) => {
      expect(bytesToWords(bytes)).toEqual(bech32.toWords(bytes));
    }),
  );
});

it('turns words into bytes, and refuses their padding, as @scure/base does', async () => {
  const word = fc.oneof(fc.nat(31), fc.constantFrom(0, 8, 16));
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 40, size: 'max' }), (words) => {
      expect(wordsToBytes(words)).toEqual(bech32.fromWordsUnsafe(words) ?? undefined);
    }),
    { numRuns: 500 },
  );
});
