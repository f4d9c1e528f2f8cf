import { expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { pooledRandomBytes } from '../../../../src/adapters/process/random.ts';

it('gives no bytes twice and none that it has wiped, across many pools', () => {
  const randomBytes = pooledRandomBytes();
  const sizes = Array.from({ length: 1_000 }, (_, index) => (index % 300 === 0 ? 4_112 : 16 * (1 + (index % 5))));
  const drawn = sizes.map(randomBytes);
  expect(drawn.map(({ length }) => length)).toEqual(sizes);
  const blocks = drawn.flatMap((bytes) => hexOf(bytes).match(/.{32}/g) ?? []);
  expect(new Set(['0'.repeat(32), ...blocks]).size).toBe(blocks.length + 1);
});
