/** Describes the on-chain funds that the node cannot spend now. */
import { z } from 'zod';
import { blockHeight, sat } from '../fields.ts';

export const unspendable = z
  .object({
    cause: z.enum([
      'deposit',
      'change',
      'long_chain',
      'zero_conf',
      'replaceable',
      'dual_funding',
      'reserved',
      'replaced_sweep',
      'immature',
      'frozen',
      'uneconomical',
      'reserve',
      'reserve_htlcs',
      'reserve_closed',
      'closing',
    ]),
    amountSat: sat,
    untilHeight: blockHeight
      .optional()
      .meta({ description: 'Earliest block height at which the cause ends, if known' }),
    text: z.string().meta({ description: 'Human-readable amount and cause, and when the cause ends' }),
  })
  .meta({ id: 'Unspendable', description: 'Funds that cannot be spent on chain now, and the reason' });

export type Unspendable = z.output<typeof unspendable>;

export const leftBehind = z
  .array(unspendable)
  .optional()
  .meta({ description: 'What a withdrawal of all funds leaves behind, and why; absent if nothing' });

export const depositNote = z.string().optional().meta({
  description: 'Present if the node sees no mempool, as a light node does, and so shows only confirmed deposits',
});
