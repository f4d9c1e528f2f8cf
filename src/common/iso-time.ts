const YEAR_10000_MS = Date.UTC(10_000, 0);

/**
 * Returns a time for programs: in ISO 8601, in UTC, to the millisecond. Returns undefined after the year 9999, since few
 * programs read years of more than four digits.
 */
export const isoTime = (unixMs: number): string | undefined =>
  unixMs < YEAR_10000_MS ? new Date(unixMs).toISOString() : undefined;
