import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { clampMsat, forwardingFeeMsat, MAX_AMOUNT_MSAT } from '../../../../src/lightning/routing/msat.ts';

describe('amounts in the router', () => {
  const u32 = fc.nat(2 ** 32 - 1);

  it('computes fees exactly as BOLT 7 has them, or above every limit', async () => {
    await fc.assert(
      fc.property(fc.maxSafeNat(), u32, u32, (amount, base, ppm) => {
        const exact = BigInt(base) + (BigInt(amount) * BigInt(ppm)) / 1_000_000n;
        const fee = forwardingFeeMsat(amount, base, ppm);
        if (exact <= BigInt(MAX_AMOUNT_MSAT)) expect(BigInt(fee)).toBe(exact);
        else expect(fee).toBeGreaterThan(MAX_AMOUNT_MSAT);
      }),
      { numRuns: 5_000 },
    );
  });

  it('rounds down just below a whole msat, at the top of the range too', () => {
    for (const millions of [1, 4_294_967, 9_007_199_254]) {
      expect(forwardingFeeMsat(millions * 1e6 - 1, 0, 1)).toBe(millions - 1);
      expect(forwardingFeeMsat(millions * 1e6, 0, 1)).toBe(millions);
    }
  });

  it('clamps bounds that float64 cannot hold', () => {
    expect(clampMsat(2n ** 64n - 1n)).toBe(MAX_AMOUNT_MSAT);
    expect(clampMsat(-1n)).toBe(0);
    expect(clampMsat(123n)).toBe(123);
  });
});
