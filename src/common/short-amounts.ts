/** Converts and formats amounts as decimal strings and bigint, never as floating point. */

import { toMsat, toSatFloor, type Msat } from '../../protocols/units.ts';

export const msatOf = (decimal: string | undefined): Msat => BigInt(decimal ?? '0');
export const satToMsat = (decimal: string | undefined): Msat => toMsat(BigInt(decimal ?? '0'));

/** A narrow no-break space, which SI recommends between groups of digits: `1 234 567`. */
const SEPARATOR = '\u202f';

export function grouped(value: bigint): string {
  const sign = value < 0n ? '−' : '';
  const digits = (value < 0n ? -value : value).toString();
  return sign + digits.replace(/\B(?=(\d{3})+$)/g, SEPARATOR);
}

/**
 * Formats msat as sat with grouped digits, such as `1 234` or `1 234.500`. There are decimals only if the amount is not
 * a whole number of sat.
 */
export function formatGroupedMsat(amountMsat: Msat): string {
  const size = amountMsat < 0n ? -amountMsat : amountMsat;
  const sign = amountMsat < 0n ? '−' : '';
  const rest = size % 1_000n;
  return `${sign}${grouped(toSatFloor(size))}${rest === 0n ? '' : `.${rest.toString().padStart(3, '0')}`}`;
}

/** Formats msat as whole sat, for places where only the size of an amount matters. */
export const formatWholeSat = (amountMsat: Msat): string => grouped(toSatFloor(amountMsat));

/**
 * Returns the share of `part` in `whole`, from 0 to 1, for the length of a bar. An amount becomes a fraction only here.
 */
export function share(part: bigint, whole: bigint): number {
  if (whole <= 0n || part <= 0n) return 0;
  return part >= whole ? 1 : Number((part * 10_000n) / whole) / 10_000;
}
