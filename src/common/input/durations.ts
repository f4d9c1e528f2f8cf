/** Reads a stretch of time as people write it. Settings, topologies, scenarios and commands share this. */
import { looksLikeThousands } from '../amounts.ts';

const DAY_MS = 86_400_000;
/** A year has 365 days. Months differ in length, so they are no unit. */
const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^(ms|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1_000],
  [/^m$/, 60_000],
  [/^(mins?|minutes?)$/i, 60_000],
  [/^(h|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, DAY_MS],
  [/^(w|weeks?)$/i, 7 * DAY_MS],
  [/^(y|years?)$/i, 365 * DAY_MS],
];
const DURATION = /^([0-9]{1,12}(?:\.[0-9]{1,9})?|\.[0-9]{1,9})\s*([a-z]{0,12})$/i;

/**
 * Reads `150ms`, `1.5 s`, `15m`, `12h`, `30d` or `2 weeks` as milliseconds. A number alone is in `usualUnit`. Returns
 * undefined for anything else, also for `1.500 s`, which some people read as 1500 s, and for `1M`, which may be a month
 * or a million.
 */
export function parseMilliseconds(text: string, usualUnit: 'ms' | 's' = 'ms'): number | undefined {
  const [, number, unit = ''] = DURATION.exec(text.trim()) ?? [];
  const unitMs = UNITS.find(([name]) => name.test(unit || usualUnit))?.[1];
  if (number === undefined || unitMs === undefined || looksLikeThousands(number)) return undefined;
  return Number((Number(number) * unitMs).toPrecision(15));
}

/** Reads the same forms as whole seconds. A number alone is in seconds. */
export function parseWholeSeconds(text: string): number | undefined {
  const ms = parseMilliseconds(text, 's');
  return ms === undefined || ms % 1_000 !== 0 ? undefined : ms / 1_000;
}

/** Reads the seconds of a command. `15M` is 15 minutes there, since scripts rely on that. */
export const parseSeconds = (text: string): number | undefined => parseWholeSeconds(text.trim().replace(/M$/, 'm'));
