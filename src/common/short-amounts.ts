/** Converts and formats amounts as decimal strings and bigint, never as floating point. */

import { toMsat, toSatFloor, type Msat } from '../../protocols/units.ts';
import { grouped } from './amounts.ts';

export const msatOf = (decimal: string | undefined): Msat => BigInt(decimal ?? '0');
export const satToMsat = (decimal: string | undefined): Msat => toMsat(BigInt(decimal ?? '0'));

/** Formats msat as whole sat, for places where only the size of an amount matters. */
export const formatWholeSat = (amountMsat: Msat): string => grouped(toSatFloor(amountMsat));

/**
 * Returns the share of `part` in `whole`, from 0 to 1, for the length of a bar. An amount becomes a fraction only here.
 */
export function share(part: bigint, whole: bigint): number {
  if (whole <= 0n || part <= 0n) return 0;
  return part >= whole ? 1 : Number((part * 10_000n) / whole) / 10_000;
}
