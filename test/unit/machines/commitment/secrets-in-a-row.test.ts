import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { perCommitmentSecret, secretsOf } from '../../../../machines/commitment/secrets.ts';

it('derives the secrets of BOLT 3 in whatever order they are asked for', async () => {
  const seed = new Uint8Array(32).fill(7);
  const secretOf = secretsOf(seed);
  const number = fc.oneof(fc.nat(600), fc.constantFrom(254, 255, 256, 2 ** 32, 2 ** 48 - 1));
  await fc.assert(fc.property(number, (each) => void expect(secretOf(each)).toEqual(perCommitmentSecret(seed, each))));
});
