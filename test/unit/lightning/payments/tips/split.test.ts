import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MAX_MSAT, type Msat } from '../../../../../protocols/units.ts';
import { sharesProblem, splitAmount, type Share } from '../../../../../src/lightning/payments/tips/split.ts';
import '../../../../harness/property-seed.ts';

const share = (index: number, split: number, isFee = false): Share => ({ nodeId: `node ${index}`, split, isFee });

/** Shares that add up to anything, and fees of up to 90 %, in any order. */
const shares = fc
  .tuple(
    fc.array(fc.record({ split: fc.integer({ min: 1, max: 999_999 }), isFee: fc.constant(false) }), { minLength: 1 }),
    fc.array(fc.record({ split: fc.integer({ min: 1, max: 30 }), isFee: fc.constant(true) }), { maxLength: 3 }),
    fc.boolean(),
  )
  .map(([splits, fees, areFeesFirst]) => (areFeesFirst ? [...fees, ...splits] : [...splits, ...fees]))
  .map((all) => all.map(({ split, isFee }, index) => share(index, split, isFee)));

it('gives each payee its share to the msat, and all of them the whole amount', async () => {
  await fc.assert(
    fc.property(fc.bigInt({ min: 1n, max: MAX_MSAT }), shares, (amountMsat, payees) => {
      expect(sharesProblem(payees)).toBeUndefined();
      const parts = splitAmount(amountMsat, payees);
      expect(parts.reduce((sum, part) => sum + part, 0n)).toBe(amountMsat);
      const feesMsat = parts.reduce((sum, part, index) => (payees[index]!.isFee ? sum + part : sum), 0n);
      const all = payees.reduce((sum, { split, isFee }) => (isFee ? sum : sum + BigInt(split)), 0n);
      payees.forEach(({ split, isFee }, index) => {
        const [of, whole] = isFee ? [100n, amountMsat] : [all, amountMsat - feesMsat];
        // Multiplied out, so that no digit is lost: the part differs from the exact share by less than 1 msat.
        const difference = parts[index]! * of - whole * BigInt(split);
        expect(difference > -of && difference < of).toBe(true);
      });
    }),
    { numRuns: 1_000 },
  );
});

it.each<[Msat, Share[], Msat[]]>([
  [1_000n, [share(0, 95), share(1, 5)], [950n, 50n]],
  [1_000n, [share(0, 1), share(1, 1), share(2, 1)], [333n, 333n, 334n]],
  [1_000n, [share(0, 1, true), share(1, 90), share(2, 10)], [10n, 891n, 99n]],
  [1n, [share(0, 1), share(1, 1)], [0n, 1n]],
])('splits %s msat', (amountMsat, payees, parts) => {
  expect(splitAmount(amountMsat, payees)).toEqual(parts);
});

it.each<[string, Share[]]>([
  ['at least one payee whose split is not a fee', [share(0, 5, true)]],
  ['fees of less than 100 % in total, got 100 %', [share(0, 1), share(1, 60, true), share(2, 40, true)]],
  ['each payee once', [share(0, 1), share(0, 2)]],
])('expects %s', (problem, payees) => {
  expect(sharesProblem(payees)).toContain(problem);
});
