/** Reads times as people write them. */
import type { TimeEdge } from '../api/fields.ts';
import { parseMilliseconds } from '../common/input/durations.ts';
import { unixMsOf, wallClockMs } from '../common/local-time.ts';

export const TIME_FORMS = '2026-12-31, "2026-12-31 14:30", 2026-12, yesterday or 7d (seven days ago)';

/** The unit is needed, and `m` is none, since some people mean months by it. */
const AGO = /^(\d[\d.]{0,9}\s?(?:[a-z]{2,12}|[a-ln-z]))(?:\s+ago)?$/;
/** A date that begins with its year has one meaning, whatever stands between its numbers. */
const DATE = /^(\d{4})(?:[-/.](\d\d?)(?:[-/.](\d\d?))?)?/;
const QUARTER = /^(\d{4})[-/ ]?q([1-4])$/;
const MONTHS = 'january february march april may june july august september october november december'.split(' ');
/** This matches a month's name or a quarter before its year. */
const NAMED = /^([a-z]{3,9}|q[1-4])[-/ ](\d{4})$/;
const CLOCK = /^[t ]\s*(\d\d?):(\d\d)(:\d\d)?(\.\d{1,9})?\s?(z|[+-]\d\d:?\d\d)?$/;

/** A year, a month from 0, and a day. Month and day may run over into the next. */
type Day = readonly [year: number, month: number, day: number];

/**
 * Returns a time as Unix milliseconds. A time without an offset is in `zone`, or else in the zone of this machine. A day,
 * month, quarter or year stands for its first or last millisecond, as `edge` says. Ten digits are Unix seconds, as the
 * API's JSON has them, and thirteen are milliseconds. Returns undefined for anything else.
 */
export function parseTimeMs(text: string, edge: TimeEdge, nowMs: number, zone?: string): number | undefined {
  const word = yearFirst(text.trim().toLowerCase());
  const now = new Date(wallClockMs(nowMs, zone));
  const dayFromNow = (days: number): Day => [now.getUTCFullYear(), now.getUTCMonth(), now.getUTCDate() + days];
  if (word === 'now') return nowMs;
  if (word === 'today') return edgeOf(edge, dayFromNow(0), dayFromNow(1), zone);
  if (word === 'yesterday') return edgeOf(edge, dayFromNow(-1), dayFromNow(0), zone);
  if (/^\d{10}$/.test(word)) return Number(word) * 1_000 + restOfSecond(edge);
  if (/^\d{13}$/.test(word)) return Number(word);
  const agoMs = parseMilliseconds(AGO.exec(word)?.[1] ?? '');
  if (agoMs !== undefined) return nowMs - Math.round(agoMs);
  const [, year, quarter] = QUARTER.exec(word)?.map(Number) ?? [];
  if (year === undefined || quarter === undefined) return parseDate(word, edge, zone);
  return edgeOf(edge, [year, quarter * 3 - 3, 1], [year, quarter * 3, 1], zone);
}

/** Turns `march 2026` into `2026-3`, and `q1 2026` into `2026-q1`. */
function yearFirst(word: string): string {
  const [, name, year] = NAMED.exec(word) ?? [];
  if (name === undefined) return word;
  return `${year}-${MONTHS.findIndex((month) => month.startsWith(name)) + 1 || name}`;
}

function parseDate(word: string, edge: TimeEdge, zone: string | undefined): number | undefined {
  const match = DATE.exec(word);
  if (match === null) return undefined;
  const [date, yearText, monthText, dayText] = match;
  const [year, month, day] = [Number(yearText), Number(monthText ?? 1) - 1, Number(dayText ?? 1)];
  const start = new Date(Date.UTC(year, month, day));
  // `Date` turns 30 February into 2 March.
  if (start.getUTCMonth() !== month || start.getUTCDate() !== day) return undefined;
  const rest = word.slice(date.length);
  if (rest !== '') return dayText === undefined ? undefined : parseClock(start, rest, edge, zone);
  if (monthText === undefined) return edgeOf(edge, [year, 0, 1], [year + 1, 0, 1], zone);
  if (dayText === undefined) return edgeOf(edge, [year, month, 1], [year, month + 1, 1], zone);
  return edgeOf(edge, [year, month, day], [year, month, day + 1], zone);
}

function parseClock(date: Date, text: string, edge: TimeEdge, zone: string | undefined): number | undefined {
  const match = CLOCK.exec(text);
  if (match === null) return undefined;
  const [, hour = '', minute = '', second = ':00', fraction = '', given] = match;
  const day = date.toISOString().slice(0, 'YYYY-MM-DD'.length);
  const offset = given?.replace(/^(...)(\d\d)$/, '$1:$2').toUpperCase() ?? 'Z';
  const parsedMs = Date.parse(`${day}T${hour.padStart(2, '0')}:${minute}${second}${fraction}${offset}`);
  if (Number.isNaN(parsedMs)) return undefined;
  const unixMs = given === undefined ? unixMsOf(parsedMs, zone) : parsedMs;
  return match[3] === undefined || fraction !== '' ? unixMs : unixMs + restOfSecond(edge);
}

const edgeOf = (edge: TimeEdge, start: Day, next: Day, zone: string | undefined): number =>
  edge === 'start' ? unixMsOf(Date.UTC(...start), zone) : unixMsOf(Date.UTC(...next), zone) - 1;

/** Tables show whole seconds. So a time that names its second includes all of it. */
const restOfSecond = (edge: TimeEdge): number => (edge === 'end' ? 999 : 0);
