/** Writes feerates for people, and reads those that people write. The node counts in sat per 1,000 weight units. */
import { FLOOR_FEERATE_PER_KW } from '../../protocols/feerate.ts';

/** The highest feerate that a user may choose: ten times the highest that was ever paid. */
export const MAX_FEERATE_PER_KW = 2_500_000;

/** Converts sat per 1,000 weight units to the usual sat/vB, with one decimal: 253 becomes `1.0 sat/vB`. */
export function perVbyte(feeratePerKw: number): string {
  const tenths = Math.floor((feeratePerKw * 4) / 100);
  return `${Math.floor(tenths / 10)}.${tenths % 10} sat/vB`;
}

/** Writes a minimum feerate. It rounds up, so that a user who types the printed value meets the minimum. */
export const minPerVbyte = (feeratePerKw: number): string =>
  perVbyte(feeratePerKw === FLOOR_FEERATE_PER_KW ? feeratePerKw : Math.ceil(feeratePerKw / 25) * 25);

/** Says why a user may not choose this feerate, or returns undefined. A bare number is in sat/kw, so it names both units. */
export function feerateProblem(feeratePerKw: number): string | undefined {
  const isInRange = feeratePerKw >= FLOOR_FEERATE_PER_KW && feeratePerKw <= MAX_FEERATE_PER_KW;
  if (Number.isInteger(feeratePerKw) && isInRange) return undefined;
  const bounds = `from ${FLOOR_FEERATE_PER_KW} to ${MAX_FEERATE_PER_KW} sat/kw (1 to 10000 sat/vB)`;
  return `expected a feerate ${bounds}, got ${feeratePerKw} sat/kw`;
}

/** A virtual byte has 4 weight units, so 1 sat/vB is 250 sat/kw. `perkw` and `perkb` are Core Lightning's units. */
const PER_KW: readonly (readonly [unit: RegExp, satPerKw: number])[] = [
  [/^(|sats?\/kwu?|perkw)$/, 1],
  [/^sats?\/v?b(yte)?$/, 250],
  [/^(sats?\/kv?b(yte)?|perkb)$/, 0.25],
];

/**
 * Reads a feerate such as `10sat/vB` or `2500sat/kw`, as sat per 1,000 weight units, rounded up. Without a unit, it is
 * in that unit already. Returns undefined for anything else.
 */
export function parseFeerate(text: string): number | undefined {
  const compact = text
    .toLowerCase()
    .replaceAll(/\s+per\s+/g, '/')
    .replaceAll(/\s+/g, '');
  const [, number = '', unit = ''] = /^([0-9]{1,9}(?:\.[0-9]{1,3})?)([a-z/]*)$/.exec(compact) ?? [];
  const satPerKw = PER_KW.find(([pattern]) => pattern.test(unit))?.[1];
  if (number === '' || satPerKw === undefined || (unit === '' && number.includes('.'))) return undefined;
  // Thousandths are whole numbers, so that no rounding error of a decimal adds 1.
  const feerate = Math.ceil((Math.round(Number(number) * 1_000) * satPerKw) / 1_000);
  const isFloor = feerate < FLOOR_FEERATE_PER_KW && feerate >= 250 && unit !== '';
  return isFloor ? FLOOR_FEERATE_PER_KW : feerate;
}
