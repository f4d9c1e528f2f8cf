import { maxOf, minOf, type Sat } from '../../../protocols/units.ts';
import type { FeeRange } from '../effects.ts';

export const isIn = (fee: Sat, range: FeeRange): boolean => fee >= range.minFeeSatoshis && fee <= range.maxFeeSatoshis;

export const isBetween = (fee: bigint, a: bigint, b: bigint): boolean => fee > minOf(a, b) && fee < maxOf(a, b);

/** Clamps `fee` to `range`. */
export const clamp = (fee: Sat, range: FeeRange): Sat => minOf(maxOf(fee, range.minFeeSatoshis), range.maxFeeSatoshis);

/** Returns the intersection of the two ranges, or undefined if they do not overlap. */
export function overlapOf(a: FeeRange, b: FeeRange): FeeRange | undefined {
  const minFeeSatoshis = maxOf(a.minFeeSatoshis, b.minFeeSatoshis);
  const maxFeeSatoshis = minOf(a.maxFeeSatoshis, b.maxFeeSatoshis);
  return minFeeSatoshis > maxFeeSatoshis ? undefined : { minFeeSatoshis, maxFeeSatoshis };
}
