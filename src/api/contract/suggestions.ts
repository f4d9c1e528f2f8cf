/** Suggests peers for a new channel. */
import { z } from 'zod';
import { nodeId, sat } from '../fields.ts';
import { method } from '../method.ts';
import { BOB } from './examples.ts';

export const suggestionsMethods = {
  suggest: method({
    summary: 'Suggest peers to open a channel with',
    description:
      'Names up to three reachable nodes from the graph, and spends nothing. Each adds the most to the routes of this ' +
      "node's channels and of the other suggestions. Of peers that are nearly as good, the smallest is preferred.\n\n" +
      'A peer may still be offline, or refuse the channel.',
    http: { method: 'GET', path: '/v1/suggestions' },
    needs: ['read'],
    input: z
      .strictObject({
        amountSat: sat.optional().meta({ description: 'Capacity of the channel that you want to open' }),
        all: z
          .boolean()
          .optional()
          .meta({ description: 'Take the largest channel that the wallet can fund. Same as the amount `all`' }),
      })
      .refine((input) => (input.amountSat === undefined) === (input.all === true), {
        error: 'expected either an amount or all, and not both',
        path: ['amountSat'],
      }),
    output: z.object({
      amountSat: sat,
      peers: z.array(z.object({ nodeId, alias: z.string().optional(), reason: z.string() })),
      advice: z
        .string()
        .optional()
        .meta({ description: 'What to do; present if there is no peer to suggest, or the graph is still loading' }),
    }),
    cli: { args: ['amountSat'], example: 'runnel suggest 1000000' },
    example: {
      input: { amountSat: '1000000' },
      output: {
        amountSat: '1000000',
        peers: [
          {
            nodeId: BOB,
            alias: 'bob',
            reason: 'best route to 46 % of the network; 12 channels, median fee 100 ppm',
          },
        ],
      },
    },
  }),
};
