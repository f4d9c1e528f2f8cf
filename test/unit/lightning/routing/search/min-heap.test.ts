import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MinHeap } from '../../../../../src/lightning/routing/search/min-heap.ts';

describe('the heap', () => {
  it('gives back what it was given in order, and of equals the smaller first', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(50), { maxLength: 3000 }), (keys) => {
        const heap = new MinHeap();
        for (const [value, key] of keys.entries()) heap.push(key, value);
        const expected = [...keys.entries()].sort(([v, k], [w, l]) => k - l || v - w).map(([value]) => value);
        expect(keys.map(() => heap.pop())).toEqual(expected);
        expect(heap.pop()).toBe(-1);
      }),
    );
  });
});
