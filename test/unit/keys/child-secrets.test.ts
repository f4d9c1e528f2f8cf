import { HDKey } from '@scure/bip32';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { childSecret } from '../../../src/keys/child-secrets.ts';

describe('the secret of a child', () => {
  it('is that of @scure/bip32', () => {
    const seeds = fc.uint8Array({ minLength: 64, maxLength: 64 });
    const indexes = fc.oneof(fc.nat(2 ** 32 - 1), fc.constantFrom(0, 255, 256, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1));
    fc.assert(
      fc.property(seeds, indexes, (seed, index) => {
        const parent = HDKey.fromMasterSeed(seed);
        expect(childSecret(parent, index)).toEqual(parent.deriveChild(index).privateKey);
      }),
    );
  });

  it.each([-1, 0.5, 2 ** 32])('is refused for the index %d', (index) => {
    expect(() => childSecret(HDKey.fromMasterSeed(new Uint8Array(64)), index)).toThrow(/index|number/i);
  });
});
