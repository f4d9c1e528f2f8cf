/** Reads the period of the books and its time zone from the command line. */
import type { TimeEdge } from '../../../api/fields.ts';
import { UsageError } from '../../../cli/exit.ts';
import { parseTimeMs } from '../../../cli/times.ts';
import { pastedWord } from '../../../common/input/clean.ts';
import { timeInZone } from '../../../common/local-time.ts';
import { BOOKS_EXAMPLE, DATE_FORMS } from './options.ts';

export interface PeriodOptions {
  readonly from?: string;
  readonly to?: string;
  readonly period?: string;
  readonly zone?: string;
}

/** Both ends belong to the period. Without one, it runs from the node's beginning, or until now. */
export interface ZonedPeriod {
  readonly since: number | undefined;
  readonly until: number | undefined;
  readonly zone: string;
}

/** No block is older. The API would take a time in 1973 or earlier for seconds. */
const BITCOIN_MS = Date.UTC(2009, 0, 1);

const refuse = (message: string): never => {
  throw new UsageError(message, BOOKS_EXAMPLE);
};

/** Throws `UsageError`. */
export function readPeriod({ from, to, period, zone: name }: PeriodOptions, nowMs: number): ZonedPeriod {
  if (period !== undefined && (from ?? to) !== undefined) refuse('--period names both ends: leave out --from and --to');
  const zone = readZone(name);
  const read = (flag: string, text: string | undefined, edge: TimeEdge): number | undefined =>
    text === undefined
      ? undefined
      : (parseTimeMs(pastedWord(text), edge, nowMs, zone) ?? refuse(`${flag}: ${whyNot(text)}`));
  const since = read('--from', from, 'start') ?? read('--period', period, 'start');
  const until = read('--to', to, 'end') ?? read('--period', period, 'end');
  if (since !== undefined && until !== undefined) {
    if (until < since)
      refuse(`--to (${timeInZone(until, zone)}) is before --from (${timeInZone(since, zone)}): swap them`);
    if (period !== undefined && until - since < 1_000)
      refuse(`--period: ${JSON.stringify(period)} is one moment: name a day, month, quarter or year, or use --from`);
  }
  if (until !== undefined && until < BITCOIN_MS)
    refuse('the period ends before 2009, when Bitcoin began: check the year');
  return { since: since !== undefined && since < BITCOIN_MS ? undefined : since, until, zone };
}

function whyNot(text: string): string {
  const shown = JSON.stringify(text);
  if (/^\s*\d\d?[-/.]\d\d?[-/.]/.test(text))
    return `countries differ on the order of day and month in ${shown}: write year-month-day, such as 2026-03-31`;
  if (/^\s*\d{4}[-/.]\d\d?([-/.]\d\d?)?\s*$/.test(text))
    return `the calendar has no ${shown}: write year-month-day, or 2026-02 for a whole month`;
  return `expected a date such as ${DATE_FORMS}, got ${shown}`;
}

/** Abbreviations are refused: `BST` would be Bangladesh, and `EST` would have no summer time. */
function readZone(given: string | undefined): string {
  // A machine whose zone has no name that is known keeps its clocks on UTC.
  if (given === undefined) return knownZone(new Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC') ?? 'UTC';
  const name = pastedWord(given).replaceAll(' ', '_');
  const zone = /^(utc|gmt)$|\//i.test(name) ? knownZone(name) : undefined;
  // Some zones resolve to a former name, such as Asia/Calcutta.
  if (zone !== undefined) return zone.toLowerCase() === name.toLowerCase() ? zone : name;
  const city = `/${name.toLowerCase().split('/').at(-1)}`;
  const meant = Intl.supportedValuesOf('timeZone').find((each) => each.toLowerCase().endsWith(city));
  const expected = `--zone: expected the IANA name of a time zone, got ${JSON.stringify(given)}`;
  return refuse(
    `${expected}: ${meant === undefined ? 'write one such as Europe/Berlin, America/New_York or UTC' : `write ${meant}`}`,
  );
}

function knownZone(timeZone: string): string | undefined {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
