import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { localTime, localTimeToMs } from '../../../src/common/local-time.ts';

describe('local time', () => {
  const before = process.env.TZ;
  const inZone = (zone: string): void => void (process.env.TZ = zone);
  beforeEach(() => inZone('Europe/Berlin'));
  afterEach(() => {
    if (before === undefined) delete process.env.TZ;
    else process.env.TZ = before;
  });

  it('is written with its offset from UTC', () => {
    expect(localTime(Date.UTC(2026, 6, 1, 12, 3, 7, 999))).toBe('2026-07-01 14:03:07+02:00');
    expect(localTimeToMs(Date.UTC(2026, 6, 1, 12, 3, 7, 9))).toBe('2026-07-01 14:03:07.009+02:00');
  });

  it('tells the two hours apart that have the same name at the end of summer time', () => {
    const changeMs = Date.UTC(2026, 9, 25, 1);
    expect(localTime(changeMs - 1)).toBe('2026-10-25 02:59:59+02:00');
    expect(localTime(changeMs)).toBe('2026-10-25 02:00:00+01:00');
  });

  it('has the offset of the time itself, not that of today', () => {
    expect(localTime(Date.UTC(2026, 0, 1))).toBe('2026-01-01 01:00:00+01:00');
  });

  it.each([
    ['Asia/Kolkata', '2026-01-01 05:30:00+05:30'],
    ['America/St_Johns', '2025-12-31 20:30:00-03:30'],
    ['UTC', '2026-01-01 00:00:00+00:00'],
    ['no such zone', '2026-01-01 00:00:00+00:00'],
    ['', '2026-01-01 00:00:00+00:00'],
  ])('names the same moment in the zone "%s"', (zone, expected) => {
    inZone(zone);
    const timeMs = Date.UTC(2026, 0, 1);
    expect(localTime(timeMs)).toBe(expected);
    expect(new Date(expected.replace(' ', 'T')).getTime()).toBe(timeMs);
  });

  it('names the same moment where the offset once had seconds', () => {
    inZone('Africa/Monrovia');
    expect(new Date(localTime(0).replace(' ', 'T')).getTime()).toBe(0);
  });

  it('says "never" where an invoice expires later than any calendar reaches', () => {
    expect(localTime(Date.UTC(9999, 11, 30))).toMatch(/^9999-12-30 /);
    expect(localTime(Date.UTC(10_000, 0, 1))).toBe('never');
    expect(localTime(Number.MAX_SAFE_INTEGER)).toBe('never');
  });
});
