/** Plans the payments that a cluster makes to show what it can do. */
import type { Msat, Sat } from '../../../protocols/units.ts';
import type { Seeded } from '../testing/seeded.ts';
import { SHORTCUT_SAT, distancesFrom, range, type Edge } from './topology.ts';

export const MAX_HOPS = 4;

export interface PlannedPayment {
  readonly from: number;
  readonly to: number;
  readonly amountMsat: Msat;
  readonly kind: 'invoice' | 'keysend';
  /** The smallest number of channels that the payment can take. */
  readonly hops: number;
  /** Without it, the payer has its usual limit. */
  readonly maxFeeMsat?: Msat;
}

/**
 * Holds a payer and a payee that are a given number of channels apart. The distance counts for small amounts, which
 * shortcuts can carry, or for large ones, which they cannot.
 */
interface Pair {
  readonly from: number;
  readonly to: number;
  readonly isLarge: boolean;
}

/**
 * Plans `count` payments over one to four hops, in turn, as far as the topology has nodes at such distances. Every
 * second payment of a length goes in the opposite direction of the one before, so that balances stay near the middle.
 * Every third payment is a keysend.
 */
export function planPayments(edges: readonly Edge[], nodes: number, count: number, random: Seeded): PlannedPayment[] {
  const distances = range(1, MAX_HOPS + 1)
    .map((hops) => ({ hops, pairs: pairsOf(hops, edges, nodes) }))
    .filter(({ pairs }) => pairs.length > 0);
  const last = new Map<number, Pair>();
  return range(0, count).flatMap((index): PlannedPayment[] => {
    const choice = distances[index % distances.length];
    if (choice === undefined) return [];
    const before = last.get(choice.hops);
    const pair =
      before === undefined ? random.pickIfAny(choice.pairs) : { ...before, from: before.to, to: before.from };
    if (pair === undefined) return [];
    if (before === undefined) last.set(choice.hops, pair);
    else last.delete(choice.hops);
    const kind = index % 3 === 2 ? 'keysend' : 'invoice';
    return [{ from: pair.from, to: pair.to, amountMsat: amount(pair.isLarge, random), kind, hops: choice.hops }];
  });
}

/** Returns the pairs of nodes at this distance for small amounts, or for large ones if there are none. */
function pairsOf(hops: number, edges: readonly Edge[], nodes: number): Pair[] {
  const over = (capacitySat: Sat, isLarge: boolean): Pair[] =>
    range(0, nodes).flatMap((from) =>
      [...distancesFrom(from, edges, capacitySat)]
        .filter(([, distance]) => distance === hops)
        .map(([to]) => ({ from, to, isLarge })),
    );
  const small = over(0n, false);
  return small.length > 0 ? small : over(SHORTCUT_SAT + 1n, true);
}

/**
 * Returns an amount of 1,000 to 50,000 sat, or one that is larger than any shortcut. It has a fraction of a satoshi, so
 * that any rounding would be noticed.
 */
function amount(isLarge: boolean, random: Seeded): Msat {
  if (isLarge) return SHORTCUT_SAT * 1_100n + BigInt(random.below(300_000_000));
  return 1_000_000n + BigInt(random.below(49_000_000));
}
