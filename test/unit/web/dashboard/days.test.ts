import { describe, expect, it } from 'vitest';
import { everyDay, firstMidnight } from '../../../../src/web/dashboard/lib/days.ts';

const daysFrom = (first: Date, now: Date, ...sums: { day: string }[]) =>
  everyDay(sums, first, now).map(({ day, sum }) => (sum === undefined ? day : `${day} sold`));

describe('the days of a period', () => {
  it('are all there, up to today and over the end of a month', () => {
    const now = new Date(2026, 11, 2, 0, 5);
    const first = firstMidnight(4, now);
    expect(first).toEqual(new Date(2026, 10, 29));
    expect(daysFrom(first, now, { day: '2026-12-01' })).toEqual([
      '2026-11-29',
      '2026-11-30',
      '2026-12-01 sold',
      '2026-12-02',
    ]);
  });

  it('may be more for a node in another time zone', () => {
    const now = new Date(2026, 11, 2, 23, 55);
    const sums = [{ day: '2026-12-03' }, { day: '2026-12-01' }];
    expect(daysFrom(firstMidnight(1, now), now, ...sums)).toEqual(['2026-12-01 sold', '2026-12-02', '2026-12-03 sold']);
  });

  it('have one entry each when the clocks change', () => {
    const now = new Date(2026, 9, 31, 12);
    expect(new Set(daysFrom(firstMidnight(300, now), now)).size).toBe(300);
  });
});
