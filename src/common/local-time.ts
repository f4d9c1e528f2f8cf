/**
 * Writes times for people: the local time with its offset from UTC, as in `2026-07-01 14:03:07+02:00`. The offset is
 * that of the time itself, so the two hours with the same name at the end of summer time differ.
 *
 * A `zone` is an IANA name, such as `Europe/Berlin`. Without one, the zone is that of this machine.
 */

/** Later times have years of more than four digits. Only invoices that do not expire name them. */
const LAST_MS = Date.UTC(9999, 11, 31);

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Returns a time to the second, or `never` for a time after the year 9999. */
export const localTime = (unixMs: number): string => timeInZone(unixMs, undefined);

/** Returns a time to the millisecond, for journals and logs. */
export const localTimeToMs = (unixMs: number): string => written(unixMs, 'YYYY-MM-DD hh:mm:ss.mmm'.length, undefined);

/** Returns a time to the second, as the clocks of a zone show it. */
export const timeInZone = (unixMs: number, zone: string | undefined): string =>
  written(unixMs, 'YYYY-MM-DD hh:mm:ss'.length, zone);

/** Returns what the clocks of a zone show at a time, as the Unix milliseconds at which those of UTC show the same. */
export const wallClockMs = (unixMs: number, zone: string | undefined): number =>
  unixMs + offsetMinutes(unixMs, zone) * MINUTE_MS;

/**
 * Undoes `wallClockMs`. As with `Date`, an hour that comes twice means its first time, and one that is skipped means the
 * hour after it.
 */
export function unixMsOf(wallMs: number, zone: string | undefined): number {
  const byOffsetAt = (nearMs: number): number => wallMs - offsetMinutes(nearMs, zone) * MINUTE_MS;
  const [before, after] = [byOffsetAt(wallMs - DAY_MS), byOffsetAt(wallMs + DAY_MS)];
  return [before, after].find((unixMs) => wallClockMs(unixMs, zone) === wallMs) ?? before;
}

const formats = new Map<string, Intl.DateTimeFormat>();

/**
 * A few zones had offsets with seconds, until 1972. Time and offset still name the right moment together, since both use
 * whole minutes.
 */
function offsetMinutes(unixMs: number, zone: string | undefined): number {
  if (zone === undefined) return -Math.trunc(new Date(unixMs).getTimezoneOffset());
  const format = formats.get(zone) ?? new Intl.DateTimeFormat('en-US', { timeZone: zone, timeZoneName: 'longOffset' });
  formats.set(zone, format);
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(unixMs)) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}

function written(unixMs: number, length: number, zone: string | undefined): string {
  if (!(unixMs < LAST_MS)) return 'never';
  const offset = offsetMinutes(unixMs, zone);
  const shifted = new Date(unixMs + offset * MINUTE_MS).toISOString().replace('T', ' ').slice(0, length);
  const two = (value: number): string => Math.trunc(value).toString().padStart(2, '0');
  const size = Math.abs(offset);
  return `${shifted}${offset < 0 ? '-' : '+'}${two(size / 60)}:${two(size % 60)}`;
}
