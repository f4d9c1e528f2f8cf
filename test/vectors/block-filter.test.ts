// @module-tag long
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { BlockFilterError, buildFilter, filterHasAll, filterMatches } from '../../protocols/bitcoin/block-filter.ts';
import { bytesOf } from '../../protocols/hex.ts';

const HASH = 'ab'.repeat(32);
const seeded = (seed: string, length: number): Uint8Array =>
  createHash('shake128', { outputLength: length }).update(seed).digest();
const scriptsOf = (seed: string, count: number): Uint8Array[] =>
  Array.from({ length: count }, (_, index) => Uint8Array.of(0, ...seeded(`${seed} ${index}`, 8 + (index % 40))));

describe('BIP 158: block filters', () => {
  it.each([1, 252, 253, 7_600, 65_536])('finds all of %i scripts, and notices one that was left out', (count) => {
    const scripts = scriptsOf('block', count);
    expect(filterHasAll(buildFilter(HASH, scripts), HASH, scripts)).toBe(true);
    expect(filterHasAll(buildFilter(HASH, scripts.slice(1)), HASH, scripts)).toBe(false);
  });

  it.each(['', 'fd', 'fd0100000000', 'fe40420f00', 'feffffffff', 'ff'.repeat(9), '01', '01ffffffffff', '0000'])(
    'refuses the bytes "%s"',
    (hex) => {
      expect(() => filterMatches(bytesOf(hex), HASH, [])).toThrow(BlockFilterError);
    },
  );

  it('refuses a damaged filter with its own error, or finds that it lacks a script', () => {
    const scripts = scriptsOf('block', 50);
    const filter = buildFilter(HASH, scripts);
    const outcomes = new Set<unknown>();
    for (let round = 0; round < 2_000; round++) {
      const [at = 0, mask = 0] = seeded(`damage ${round}`, 2);
      // The last byte ends with padding, which has no meaning.
      const damaged = filter.map((byte, index) => (index === at % (filter.length - 1) ? byte ^ (mask || 1) : byte));
      try {
        outcomes.add(filterHasAll(damaged, HASH, scripts));
      } catch (error) {
        outcomes.add((error as Error).name);
      }
    }
    expect(outcomes).toEqual(new Set([false, 'BlockFilterError']));
  });
});
