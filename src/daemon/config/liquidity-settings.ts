import { z } from 'zod';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { nodeId } from '../../api/fields.ts';
import { defaultBuying } from '../../node/liquidity/buying/settings.ts';
import { amount, list } from './values.ts';

const sat = amount(0n, MAX_SATOSHIS);

/** The table `[liquidity]`. */
export const liquiditySettings = z
  .strictObject({
    maxPriceSat: sat
      .default(defaultBuying.maxPriceSat)
      .describe('Highest price at which the node buys a channel by itself, in sat; with 0 it buys none'),
    monthlyBudgetSat: sat
      .default(defaultBuying.monthlyBudgetSat)
      .describe('Most that the node spends in any 30 days on channels that it buys by itself, in sat'),
    keepInboundSat: sat
      .default(defaultBuying.keepInboundSat)
      .describe('The node orders a channel when it can receive less than this, in sat'),
    maxTrustedSat: sat
      .default(defaultBuying.maxTrustedSat)
      .describe('Most that the node receives over just-in-time channels before they confirm, in sat'),
    providers: list(nodeId, 16, '<node id>')
      .default([])
      .describe('Node ids of the only providers to ask; without any, the node finds providers by gossip'),
  })
  .describe('Buying inbound liquidity');
