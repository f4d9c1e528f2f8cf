import { z } from 'zod';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { defaultSelling } from '../../features/selling/settings.ts';
import { amount, integer } from '../../api/setting-values.ts';

const sat = amount(0n, MAX_SATOSHIS);
const capacity = amount(20_000n, MAX_SATOSHIS);

/** The table `[provider]`. */
export const providerSettings = z
  .strictObject({
    capitalSat: sat
      .default(defaultSelling.capitalSat)
      .describe('Total capacity of the channels that the node offers to sell, in sat; with 0 it sells none'),
    feeBaseSat: sat
      .default(defaultSelling.feeBaseSat)
      .describe('Price of each channel beyond its on-chain fees, in sat'),
    feePpm: integer(0, 200_000)
      .default(defaultSelling.feePpm)
      .describe("Price for each million sat of a channel's capacity, in sat"),
    minChannelSat: capacity
      .default(defaultSelling.minChannelSat)
      .describe('Smallest channel that can be ordered, in sat'),
    maxChannelSat: capacity.default(defaultSelling.maxChannelSat).describe('Largest channel on sale, in sat'),
    jitChannelSat: capacity
      .default(defaultSelling.jitChannelSat)
      .describe('Capacity of a just-in-time channel, unless its first payment needs more, in sat'),
    leaseBlocks: integer(1, 105_120)
      .default(defaultSelling.leaseBlocks)
      .describe('Blocks for which the node promises to keep a sold channel open'),
    unpaidBudgetSat: sat
      .default(defaultSelling.unpaidBudgetSat)
      .describe(
        'What the node may lose in any 24 hours on unpaid channels, or on dust and force closes of sold ones, in sat; both together can cost half as much again',
      ),
    batchSeconds: integer(0, 300)
      .default(defaultSelling.batchSeconds)
      .describe('Seconds for which a paid order waits for others that can share its funding transaction'),
  })
  .describe('Selling inbound liquidity');
