/** Says how a neighbour keeps a transaction in the mempool and out of the blocks. */
import type { Transaction } from 'bitcoinjs-lib';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import { feeOf } from '../../../bitcoin/sweep/fee-policy.ts';
import type { FeeMarket } from './market.ts';
import type { Pin } from './moves.ts';
import type { Spending } from './purse.ts';

/** These are the descendants of each kind of pin, by their number of extra outputs. A mempool allows 25 in a family. */
export const DESCENDANTS: Readonly<Record<Pin, readonly number[]>> = {
  two: [0, 0],
  many: Array.from({ length: 24 }, () => 0),
  large: [1_000],
};
/** Pins are made anew after each eviction. Heavy ones take long to play, so later ones are small. */
export const MAX_HEAVY_PINS = 4;
/** The child of a commitment weighs less than this. With so many extra outputs it just keeps to BIP 431, rule 5. */
const [CHILD_WEIGHT, LARGE_CHILD_WEIGHT, LARGE_CHILD_BALLAST] = [800, 4_000, 19];

/** A replacement must pay all fees of a large descendant, so that pays as much as it can without getting mined. */
export const pinningPerKw = (market: FeeMarket, ballast: number): number =>
  Math.max(market.lowestPerKw, ballast > 0 ? Math.floor(market.askedPerKw() / 2) : 0);

/** Returns the terms of a child that lifts its commitment over the mempool's floor, in place of one with `rivalSat`. */
export function childTerms(commitment: Transaction, market: FeeMarket, isLarge: boolean, rivalSat: Sat = 0n): Spending {
  const [ballast, weight] = isLarge ? [LARGE_CHILD_BALLAST, LARGE_CHILD_WEIGHT] : [0, CHILD_WEIGHT];
  const liftingSat = BigInt(Math.ceil(((commitment.weight() + weight) * pinningPerKw(market, ballast)) / 1_000));
  return { ballast, leastFeeSat: maxOf(liftingSat, rivalSat + feeOf(weight, INCREMENTAL_FEERATE_PER_KW)) };
}
