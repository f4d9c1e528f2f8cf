/** Puts sums by day in order for a chart. A day is a text such as `2026-12-01`. */
import { localTime } from '../../../common/local-time.ts';

const dayOf = (date: Date): string => localTime(date.getTime()).slice(0, 'YYYY-MM-DD'.length);

/** Returns the midnight with which a period of so many days begins that ends today. */
export function firstMidnight(days: number, now: Date): Date {
  return new Date(now.getFullYear(), now.getMonth(), now.getDate() - days + 1);
}

/**
 * Returns every day from `first` to `now`, each with its sum if it has one. A node in another time zone may have a day
 * more at either end.
 */
export function everyDay<Sum extends { readonly day?: string | undefined }>(
  sums: readonly Sum[],
  first: Date,
  now: Date,
): readonly { readonly day: string; readonly sum: Sum | undefined }[] {
  const byDay = new Map<string, Sum | undefined>();
  for (let date = first; date <= now; date = new Date(date.getFullYear(), date.getMonth(), date.getDate() + 1)) {
    byDay.set(dayOf(date), undefined);
  }
  for (const sum of sums) if (sum.day !== undefined) byDay.set(sum.day, sum);
  return [...byDay].map(([day, sum]) => ({ day, sum })).toSorted((a, b) => (a.day < b.day ? -1 : 1));
}
