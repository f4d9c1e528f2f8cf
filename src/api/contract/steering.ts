/** The fields by which a payer constrains a route. */
import { z } from 'zod';
import { channelRef, integer, msat, nodeRef } from '../fields.ts';

const MAX_ITEMS = 1_000;

const listOf = (item: typeof nodeRef, description: string) =>
  z
    .array(item)
    .min(1, { error: 'expected at least one item' })
    .max(MAX_ITEMS, { error: `expected at most ${MAX_ITEMS} items` })
    .optional()
    .meta({ description });

export const avoidFields = {
  avoidNodes: listOf(nodeRef, 'Nodes that must not forward the payment'),
  avoidChannels: listOf(channelRef, 'Channels that the route must not use, by their short channel ids'),
};
export const avoidFlags = { avoidNodes: '--avoid-node <nodes>', avoidChannels: '--avoid-channel <channels>' };

const weights = {
  attemptCostMsat: msat.optional().meta({
    description:
      'Extra fee that you would pay to avoid one failed attempt (default: 10 sat, or routing.attempt_cost_msat)',
  }),
  attemptCostPpm: integer(0, 1_000_000_000)
    .optional()
    .meta({
      description:
        'Proportional part of the attempt cost, in millionths of the amount (default: 500, or ' +
        'routing.attempt_cost_ppm)',
    }),
  timeValuePpb: integer(0, 1_000_000_000)
    .optional()
    .meta({
      description:
        'Extra fee that you would pay to shorten the timelock by one block, in billionths of the amount (default: ' +
        '15, or routing.time_value_ppb)',
    }),
};

export const steeringFields = {
  firstChannels: listOf(channelRef, 'Our channels over which the payment may leave (default: all)'),
  lastHop: nodeRef.optional().meta({ description: 'Node that must come right before the payee' }),
  ...avoidFields,
  ...weights,
};
export const steeringFlags = {
  firstChannels: '--first-channel <channels>',
  lastHop: '--last-hop <node>',
  ...avoidFlags,
  attemptCostMsat: '--attempt-cost <sat>',
  attemptCostPpm: '--attempt-ppm <millionths>',
  timeValuePpb: '--time-ppb <billionths>',
};

export const circular = z.boolean().optional().meta({
  description: "Allow paying this node's own invoice, out over one channel and back over another",
});

export const finalCltvDelta = (byDefault: number) =>
  integer(1, 2_016)
    .optional()
    .meta({ description: `The payee's min_final_cltv_expiry_delta, in blocks (default: ${byDefault})` });
export const finalCltvFlag = { finalCltvDelta: '--final-cltv-delta <blocks>' };

export const payerHints = {
  routeHints: z
    .array(z.string().max(1_000))
    .optional()
    .meta({ description: 'Further route hints to the payee, in the form that `invoice` takes' }),
};
export const hintsFlag = { routeHints: '--route-hints <hints>' };
