/** Converts and formats amounts as decimal strings and bigint, never as floating point. */

import { toMsat, toSatFloor, type Msat } from '../../protocols/units.ts';
import { formatMsat } from './amounts.ts';

export const msatOf = (decimal: string | undefined): Msat => BigInt(decimal ?? '0');
export const satToMsat = (decimal: string | undefined): Msat => toMsat(BigInt(decimal ?? '0'));

/** A narrow no-break space, which SI recommends between groups of digits: `1 234 567`. */
const SEPARATOR = '\u202f';

/** Groups the digits before the point, and writes a true minus sign. */
const inGroups = (number: string): string =>
  number.replace('-', '−').replace(/[0-9]+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, SEPARATOR));

/** Takes the separators out of the numbers in a text. */
export const ungrouped = (text: string): string => text.replaceAll(SEPARATOR, '');

export const grouped = (value: bigint): string => inGroups(value.toString());

/** Formats msat as `formatMsat` does, with grouped digits: `1 234` or `1 234.500`. */
export const formatGroupedMsat = (amountMsat: Msat): string => inGroups(formatMsat(amountMsat));

/** Formats msat as whole sat, for places where only the size of an amount matters. */
export const formatWholeSat = (amountMsat: Msat): string => grouped(toSatFloor(amountMsat));

/**
 * Returns the share of `part` in `whole`, from 0 to 1, for the length of a bar. An amount becomes a fraction only here.
 */
export function share(part: bigint, whole: bigint): number {
  if (whole <= 0n || part <= 0n) return 0;
  return part >= whole ? 1 : Number((part * 10_000n) / whole) / 10_000;
}
