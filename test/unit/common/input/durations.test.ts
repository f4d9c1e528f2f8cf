import { expect, it } from 'vitest';
import { z } from 'zod';
import { parseSeconds } from '../../../../src/common/input/durations.ts';
import { readValue } from '../../../../src/common/input/field-values.ts';
import { readMilliseconds } from '../../../../src/common/input/link-figures.ts';

it.each(['pauseMs', 'max_age_seconds'])('refuses 1M for %s, since it may be a month or a million', (key) => {
  expect(() => readValue(key, z.int(), '1M')).toThrow(/expected .* a duration/);
  expect(readValue(key, z.int(), '1m')).toBe(key === 'pauseMs' ? 60_000 : 60);
});

it('keeps what commands have always taken', () => {
  expect(['15M', '15 m', '2H', '1.500s'].map(parseSeconds)).toEqual([900, 900, 7_200, undefined]);
  expect(['1.500s', '150MS', '1M'].map(readMilliseconds)).toEqual([1_500, 150, undefined]);
});
