import { HARDENED_OFFSET, HDKey } from '@scure/bip32';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ExtendedKey } from '../../../../src/bitcoin/keys/extended-key.ts';

describe('an extended key', () => {
  it('has the secret and the fingerprint that @scure/bip32 derives, on any path', async () => {
    const seeds = fc.uint8Array({ minLength: 16, maxLength: 64 });
    const indexes = fc.oneof(fc.nat(2 ** 31 - 1), fc.constantFrom(0, 255, 256, 2 ** 31 - 1));
    const paths = fc.array(fc.record({ index: indexes, isHardened: fc.boolean() }), { maxLength: 5 });
    await fc.assert(
      fc.property(seeds, paths, (seed, path) => {
        let [own, theirs] = [ExtendedKey.fromSeed(seed), HDKey.fromMasterSeed(seed)];
        for (const { index, isHardened } of path) {
          own = isHardened ? own.hardened(index) : own.child(index);
          theirs = theirs.deriveChild(isHardened ? HARDENED_OFFSET + index : index);
        }
        expect(own.secretKey).toEqual(theirs.privateKey);
        expect(Buffer.from(own.fingerprint).readUInt32BE()).toBe(theirs.fingerprint);
      }),
    );
  });

  it.each([-1, 0.5, 2 ** 31])('has no child with the index %d', (index) => {
    const key = ExtendedKey.fromSeed(new Uint8Array(64));
    expect(() => key.child(index)).toThrow(`from 0 to 2^31-1, not ${index}`);
    expect(() => key.hardened(index)).toThrow(`from 0 to 2^31-1, not ${index}`);
  });

  it.each([15, 65])('comes from no seed of %d bytes', (length) => {
    expect(() => ExtendedKey.fromSeed(new Uint8Array(length))).toThrow('a seed has 16 to 64 bytes');
  });
});
