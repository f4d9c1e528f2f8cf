/** Amounts in answers and messages, as people read them. */

import { toSatFloor, type Msat } from '../../protocols/units.ts';

/**
 * Writes msat as sat: `98995500n` is `98995.500`. Whole sat have no decimals, since `10.000` is ten thousand to those
 * who write thousands with a point.
 */
export function formatMsat(amountMsat: Msat): string {
  const sign = amountMsat < 0n ? '-' : '';
  const size = amountMsat < 0n ? -amountMsat : amountMsat;
  const rest = size % 1_000n;
  return `${sign}${toSatFloor(size)}${rest === 0n ? '' : `.${rest.toString().padStart(3, '0')}`}`;
}
