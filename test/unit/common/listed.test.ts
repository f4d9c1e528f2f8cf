import { expect, it } from 'vitest';
import { listed } from '../../../src/common/listed.ts';

it.each([0, 1, 2, 3, 4])('joins %i phrases as British English does', (count) => {
  const phrases = ['a', 'b', 'c', 'd'].slice(0, count);
  expect(listed([false, ...phrases, undefined])).toBe(new Intl.ListFormat('en-GB').format(phrases));
});
