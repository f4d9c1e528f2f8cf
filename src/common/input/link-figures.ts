/** Reads the figures of a link as people type them. Each reader returns undefined for text that is no such figure. */
import { parseMilliseconds } from './durations.ts';

const FIGURE = /^\s*([0-9]{1,12}(?:\.[0-9]{1,9})?|\.[0-9]{1,9})\s*([a-z%/]{0,8})\s*$/i;

const reader =
  (units: Readonly<Record<string, number>>) =>
  (text: string): number | undefined => {
    const [, number, unit = ''] = FIGURE.exec(text.slice(0, 64)) ?? [];
    // `kB/s` counts bytes, which is eight times as much.
    if (number === undefined || /^[kKMG]B/.test(unit) || !Object.hasOwn(units, unit.toLowerCase())) return undefined;
    return Number((Number(number) * (units[unit.toLowerCase()] ?? 1)).toPrecision(12));
  };

/** No link takes thousands of seconds, so `1.500 s` has decimals. A further zero says so. */
export const readMilliseconds = (text: string): number | undefined =>
  parseMilliseconds(text.replace(/\.[0-9]{3}(?![0-9])/, (decimals) => `${decimals}0`));

/** Reads `0.01` or `1%`. */
export const readShare = reader({ '': 1, '%': 0.01 });

const rates = (prefix: string, kbps: number): [string, number][] =>
  ['', 'bps', 'bit', 'bit/s'].map((ending) => [prefix + ending, kbps]);

/** Reads `256`, `256kbps` or `2 Mbit/s`. */
export const readKbps = reader(
  Object.fromEntries([['', 1], ...rates('k', 1), ...rates('m', 1_000), ...rates('g', 1_000_000)]),
);
