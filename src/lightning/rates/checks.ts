/** Decides whether the answers of sources give a rate that can be believed. */
import { maxOf, minOf } from '../../../protocols/units.ts';
import { decimalText, formatRate, scaled } from '../../common/currencies.ts';
import { FIXED, RateError, type ExchangeRate, type RateAnswer, type RateSettings } from './rate.ts';

const HOUR_MS = 3_600_000;
/** Smaller numbers are seconds. As milliseconds they would be in 1973 or earlier. */
const FIRST_MS = 100_000_000_000;

/** Reads one source's answer. Throws an error that says what is wrong with it, and never quotes it. */
export function readAnswer(
  { rate, time }: RateAnswer,
  currency: string,
  nowMs: number,
  { maxAgeSeconds }: RateSettings,
): Pick<ExchangeRate, 'rate' | 'timeMs'> {
  if (rate === undefined || rate === null) throw new Error(`it has no rate for ${currency}`);
  const text = typeof rate === 'object' ? '' : String(rate);
  if (!/^[0-9]{1,15}(\.[0-9]{1,40})?$/.test(text)) throw new Error('its rate is not a number such as 97000.50');
  if (scaled(text, 0) === 0n) throw new Error(`its rate is below 1: expected what one bitcoin costs in ${currency}`);
  const timeMs = time === undefined ? nowMs : timeMsOf(time);
  if (!Number.isFinite(timeMs)) throw new Error('its time is neither Unix time nor ISO 8601 with a zone');
  const ageSeconds = Math.ceil((nowMs - timeMs) / 1_000);
  if (ageSeconds > maxAgeSeconds)
    throw new Error(`its rate is ${ageSeconds} s old, and rates.max_age_seconds is ${maxAgeSeconds}`);
  if (-ageSeconds > maxAgeSeconds) throw new Error(`its time is ${-ageSeconds} s ahead of this machine's clock`);
  return { rate: decimalText(scaled(text), currency), timeMs: Math.floor(Math.min(timeMs, nowMs)) };
}

function timeMsOf(time: unknown): number {
  if (time instanceof Date) return time.getTime();
  if (typeof time !== 'string' && typeof time !== 'number') return NaN;
  if (/^[0-9-]{10}T[0-9:.]+(Z|[+-][0-9:]+)$/.test(String(time))) return Date.parse(String(time));
  return Number(time) * (Number(time) < FIRST_MS ? 1_000 : 1);
}

/** Tells whether the higher of two rates exceeds the lower by at most so many percent. */
function isNear(one: ExchangeRate, other: ExchangeRate, percent: number): boolean {
  const [a, b] = [scaled(one.rate), scaled(other.rate)];
  return maxOf(a, b) * 100n <= minOf(a, b) * BigInt(100 + percent);
}

/** Returns the median, and of two middle rates the lower. Throws `RateError` unless most rates are near it. */
export function agreedRate(
  rates: readonly ExchangeRate[],
  { maxSpreadPercent, minSources }: RateSettings,
): ExchangeRate {
  const sorted = rates.toSorted((a, b) => Number(scaled(a.rate) - scaled(b.rate)));
  const median = sorted[(sorted.length - 1) >> 1];
  if (median === undefined) throw new RangeError('expected at least one rate');
  const agreeing = sorted.filter((rate) => isNear(rate, median, maxSpreadPercent)).length;
  if (agreeing * 2 > sorted.length && agreeing >= minSources) return median;
  const said = sorted.map((each) => `${each.source} says ${formatRate(each)}`).join(', ');
  throw new RateError(
    'rate_disputed',
    `the rates for ${median.currency} differ by more than ${maxSpreadPercent} %: ${said}`,
  );
}

export function checkBounds(found: ExchangeRate, { bounds }: RateSettings): void {
  const rate = scaled(found.rate);
  for (const { currency, lowest, highest } of bounds) {
    if (currency === found.currency && (rate < scaled(lowest) || rate > scaled(highest)))
      throw new RateError(
        'rate_out_of_bounds',
        `${claimOf(found)}, which is outside the range ${formatRate({ rate: lowest, currency })} to ` +
          `${formatRate({ rate: highest, currency })}`,
      );
  }
}

/**
 * Compares a rate with each earlier one, so that a source cannot get far by small steps. The limit grows with the
 * square root of the hours between them, as the moves of a market do.
 */
export function checkJump(
  found: ExchangeRate,
  earlier: readonly ExchangeRate[],
  { maxJumpPercent }: RateSettings,
): void {
  if (found.source === FIXED) return;
  for (const before of earlier) {
    const passedMs = Math.max(0, found.timeMs - before.timeMs);
    const percent = Math.floor(maxJumpPercent * Math.sqrt(Math.max(1, passedMs / HOUR_MS)));
    if (isNear(found, before, percent)) continue;
    const then = `${formatRate(before)} of ${Math.round(passedMs / 60_000)} min before`;
    throw new RateError('rate_jumped', `${claimOf(found)}, more than ${percent} % away from the ${then}`);
  }
}

const claimOf = ({ source, rate, currency }: ExchangeRate): string =>
  `the source ${source} says that a bitcoin costs ${formatRate({ rate, currency })}`;
