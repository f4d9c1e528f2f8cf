import { z } from 'zod';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { MAX_SATOSHIS, maxOf, minOf, type Sat } from '../../../protocols/units.ts';
import { amount, integer, type Tables } from '../../api/setting-values.ts';

const sat = amount(0n, MAX_SATOSHIS);
const capacity = amount(20_000n, MAX_SATOSHIS);

const provider = z
  .strictObject({
    capitalSat: sat
      .default(0n)
      .describe('Total capacity of the channels that the node offers to sell, in sat; 0 disables selling'),
    feeBaseSat: sat.default(500n).describe('Base price of a channel, on top of its on-chain fees, in sat'),
    feePpm: integer(0, 200_000)
      .default(3_000)
      .describe('Proportional price of a channel, in millionths of its capacity'),
    minChannelSat: capacity.default(100_000n).describe('Smallest channel that can be ordered, in sat'),
    maxChannelSat: capacity.default(10_000_000n).describe('Largest channel on sale, in sat'),
    jitChannelSat: capacity
      .default(500_000n)
      .describe('Capacity of a just-in-time channel, unless its first payment needs more, in sat'),
    leaseBlocks: integer(1, 105_120)
      .default(4_320)
      .describe('Blocks for which the node promises to keep a sold channel open'),
    unpaidBudgetSat: sat
      .default(100_000n)
      .describe(
        'Limit on losses in any 24 hours, in sat. It applies to unpaid channels, and to dust and force closes of ' +
          'sold channels. Both kinds together can reach 1.5 times the limit',
      ),
    maxReservations: integer(1, 1_000_000)
      .default(50_000)
      .describe(
        'Number of unexpired just-in-time invoices of all buyers at which a buyer without a confirmed channel gets ' +
          'no more; from half of this number, such a buyer may have two',
      ),
    batchSeconds: integer(0, 300)
      .default(5)
      .describe('Seconds that a paid order waits to be batched with other orders in one funding transaction'),
  })
  .describe('Selling inbound liquidity');

export const settings = { provider };

/** The terms on which an LSP sells channels. */
export type SellingSettings = Readonly<z.output<typeof provider>>;
export const defaultSelling: SellingSettings = provider.parse({});

/** A node without `selling` sells no channels. */
export const optionsOf = (tables: Tables<typeof settings>): { readonly selling?: SellingSettings } =>
  tables.provider.capitalSat > 0n ? { selling: tables.provider } : {};

/** Narrows the sizes on sale to those that the node may open at all. */
export function withinPolicy(terms: SellingSettings, policy: ChannelPolicy): SellingSettings {
  const maxChannelSat = minOf(terms.maxChannelSat, policy.maxFundingSatoshis);
  const within = (capacitySat: Sat): Sat => minOf(maxOf(capacitySat, policy.minFundingSatoshis), maxChannelSat);
  const sizes = { minChannelSat: within(terms.minChannelSat), jitChannelSat: within(terms.jitChannelSat) };
  return { ...terms, ...sizes, maxChannelSat };
}
