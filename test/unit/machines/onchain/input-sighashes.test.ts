import { Transaction } from 'bitcoinjs-lib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { inputSighashes } from '../../../../machines/onchain/input-sighashes.ts';
import { hexOf } from '../../../../protocols/hex.ts';

const uint32 = fc.integer({ min: 0, max: 0xffff_ffff });
const amount = fc.bigInt(0n, 2n ** 63n - 1n);
/** The count before a script changes its form at these lengths. */
const longScript = fc.constantFrom(0xfc, 0xfd, 0xffff, 0x1_0000).map((length) => new Uint8Array(length).fill(7));
const script = fc.oneof(fc.uint8Array(), longScript);
const parts = fc.record({
  version: fc.nat(),
  lockTime: uint32,
  inputs: fc.array(fc.tuple(fc.uint8Array({ minLength: 32, maxLength: 32 }), uint32, uint32), { minLength: 1 }),
  outputs: fc.array(fc.tuple(script, amount), { maxLength: 3 }),
});

describe('the sighashes of inputs', () => {
  it('are those of bitcoinjs-lib', async () => {
    await fc.assert(
      fc.property(parts, script, amount, ({ version, lockTime, inputs, outputs }, scriptCode, amountSat) => {
        const transaction = Object.assign(new Transaction(), { version, locktime: lockTime });
        for (const input of inputs) transaction.addInput(...input);
        for (const output of outputs) transaction.addOutput(...output);
        const sighashes = inputSighashes(transaction);
        for (const index of inputs.keys()) {
          const expected = transaction.hashForWitnessV0(index, scriptCode, amountSat, Transaction.SIGHASH_ALL);
          expect(hexOf(sighashes(index, scriptCode, amountSat))).toBe(hexOf(expected));
        }
        expect(() => sighashes(inputs.length, scriptCode, amountSat)).toThrow(RangeError);
      }),
    );
  });
});
