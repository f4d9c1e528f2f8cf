/** Says what a sale has cost its provider, and what it counts against the daily budget. */
import type { SaleCosts } from '../../../machines/liquidity/sale.ts';
import { maxOf, toSatFloor, type Sat } from '../../../protocols/units.ts';
import type { Sale } from './sale-store.ts';

/** Returns a sale's on-chain fees. The fee of the close is an estimate until the close confirms. */
export function chainFeesSat({ costSat, fundingFeeSat = costSat }: Sale, costs: SaleCosts | undefined): Sat {
  const { childFeeSat = 0n, closeFeesSat } = costs ?? {};
  return childFeeSat + (closeFeesSat === undefined ? costSat : fundingFeeSat + closeFeesSat);
}

/**
 * Returns what the node has lost or may lose on a sale with these costs. The held payment of an order counts as paid.
 * Dust in flight counts once it exceeds the price, and then with the force close that would burn it.
 */
export function exposureSat(sale: Sale, costs?: SaleCosts, dustSat: Sat = 0n): Sat {
  const { kind, state, paidAtMs, riskSat, feeMsat } = sale;
  const spentSat = chainFeesSat(sale, costs) + (costs?.lostSat ?? 0n);
  const forcedSat = riskSat + (costs?.childFeeSat ?? 0n);
  const isCovered = paidAtMs !== undefined || (kind === 'order' && (state === 'opening' || state === 'settling'));
  if (!isCovered) return maxOf(forcedSat, spentSat);
  const priceSat = toSatFloor(feeMsat);
  const mayBurn = dustSat > priceSat && costs?.closeFeesSat === undefined;
  return maxOf((mayBurn ? forcedSat + dustSat : spentSat) - priceSat, 0n);
}

/** Returns the part of a sale's exposure that has come about after `sinceMs`. */
export function exposureSinceSat(sale: Sale, sinceMs: number, dustSat: Sat = 0n): Sat {
  const { funding, costs = [] } = sale;
  const nowSat = exposureSat(sale, costs.at(-1), dustSat);
  if (nowSat === 0n || (funding?.atMs ?? Infinity) > sinceMs) return nowSat;
  const earlier = costs.findLast(({ atMs }) => atMs <= sinceMs);
  return maxOf(nowSat - exposureSat(sale, earlier), 0n);
}
