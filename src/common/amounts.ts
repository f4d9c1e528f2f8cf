/** Amounts in answers and messages, as people read them. */

import { toSatFloor, type Msat } from '../../protocols/units.ts';

/** Tells whether a number such as `1.420` is a whole one to those who write thousands with a point. */
export const looksLikeThousands = (number: string): boolean => /^-?[1-9][0-9]{0,2}\.[0-9]{3}$/.test(number);

/**
 * Returns a number in a form that nobody takes for thousands: `1.420` becomes `1.42`, and `1.425` becomes `1.4250`.
 * Any other number stays as it is. Every amount and price that people read passes here.
 */
export function unambiguous(number: string): string {
  if (!looksLikeThousands(number)) return number;
  return number.endsWith('0') ? number.replace(/\.?0+$/, '') : `${number}0`;
}

/** Writes msat as sat for programs, with three decimals or none. */
export function plainSat(amountMsat: Msat): string {
  const sign = amountMsat < 0n ? '-' : '';
  const size = amountMsat < 0n ? -amountMsat : amountMsat;
  const rest = size % 1_000n;
  return `${sign}${toSatFloor(size)}${rest === 0n ? '' : `.${rest.toString().padStart(3, '0')}`}`;
}

/** Writes msat as sat for people: `98995500n` is `98995.500`, and `12500n` is `12.5`. Whole sat have no decimals. */
export const formatMsat = (amountMsat: Msat): string => unambiguous(plainSat(amountMsat));
