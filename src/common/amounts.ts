/** The one format of amounts that people read. `readAmountMsat` reads each of them back as the same amount. */

import { toMsat, toSatFloor, type Msat, type Sat } from '../../protocols/units.ts';

/**
 * A narrow no-break space, which SI recommends between groups of digits. A comma or a point would be a decimal mark to
 * some readers, and a shell would split the number at a plain space.
 */
const SEPARATOR = '\u202f';

/** Groups the digits before the decimal point: `1 234 567.5`. */
export const grouped = (number: bigint | string): string =>
  String(number).replace(/[0-9]+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, SEPARATOR));

/** Removes the separators from the numbers in a text, for places that take only ASCII. */
export const ungrouped = (text: string): string => text.replaceAll(SEPARATOR, '');

/** Tells whether a number such as `1.420` is a whole one to those who write thousands with a point. */
export const looksLikeThousands = (number: string): boolean => /^-?[1-9][0-9]{0,2}\.[0-9]{3}$/.test(number);

/** Writes msat as sat for programs, with three decimals or none. */
export function plainSat(amountMsat: Msat): string {
  const sign = amountMsat < 0n ? '-' : '';
  const size = amountMsat < 0n ? -amountMsat : amountMsat;
  const rest = size % 1_000n;
  return `${sign}${toSatFloor(size)}${rest === 0n ? '' : `.${rest.toString().padStart(3, '0')}`}`;
}

/** Returns the number and the unit of `formatMsat`, for pages that style them differently. */
export function amountParts(amountMsat: Msat): { readonly number: string; readonly unit: 'sat' | 'msat' } {
  const sat = plainSat(amountMsat).replace(/(\.[0-9]*[1-9])0+$/, '$1');
  return looksLikeThousands(sat)
    ? { number: grouped(amountMsat), unit: 'msat' }
    : { number: grouped(sat), unit: 'sat' };
}

/**
 * Writes an amount with its unit: `250 000 sat`, `4 996.998 sat` or `12.5 sat`. Some people would read `2.998 sat` as
 * thousands, so that amount is written as `2 998 msat`.
 */
export function formatMsat(amountMsat: Msat): string {
  const { number, unit } = amountParts(amountMsat);
  return `${number} ${unit}`;
}

export const formatSat = (amountSat: Sat): string => formatMsat(toMsat(amountSat));
