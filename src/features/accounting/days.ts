import { timeInZone } from '../../common/local-time.ts';
import type { Books, Period } from './books.ts';
import { sumsOf, type Sums } from './sums.ts';

/** Every zone's day begins at a quarter of an hour of UTC. Asking for the date of each entry would be slow. */
const QUARTER_HOUR_MS = 900_000;

/** Adds up the entries of a period by the days of a time zone, oldest first. */
export async function sumsByDay(books: Books, period: Period, zone: string | undefined): Promise<Map<string, Sums>> {
  const byDay = new Map<string, Sums>();
  let last = { quarter: -1, day: '' };
  await books.forEach(period, (entry) => {
    const quarter = Math.floor(entry.timeMs / QUARTER_HOUR_MS);
    if (quarter !== last.quarter) last = { quarter, day: timeInZone(entry.timeMs, zone).slice(0, 'YYYY-MM-DD'.length) };
    sumsOf(byDay, last.day).add(entry);
  });
  return byDay;
}
