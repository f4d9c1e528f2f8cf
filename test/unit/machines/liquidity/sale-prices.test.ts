import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { feeShares } from '../../../../machines/liquidity/sale-prices.ts';
import { sumOf } from '../../../../protocols/units.ts';

it('the shares of a fee add up to it and leave each part its minimum, whenever that is possible', async () => {
  const amounts = fc.array(fc.bigInt(1n, 5_000n), { minLength: 1, maxLength: 8 });
  const property = fc.property(amounts, fc.bigInt(0n, 9_000n), fc.bigInt(1n, 500n), (parts, fee, minimum) => {
    const shares = feeShares(parts, fee, minimum);
    const isPossible = parts.every((part) => part >= minimum) && sumOf(parts) - fee >= minimum * BigInt(parts.length);
    expect(shares && sumOf(shares)).toBe(isPossible ? fee : undefined);
    expect((shares ?? []).filter((share, place) => share < 0n || parts[place]! - share < minimum)).toEqual([]);
  });
  await fc.assert(property, { seed: 52, numRuns: 1_000 });
});
