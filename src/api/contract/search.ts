/** Finds what a pasted word names in a node. */
import { z } from 'zod';
import { MAX_TEXT_LENGTH } from '../../../protocols/offer/limits.ts';
import { channelId } from '../fields.ts';
import { method } from '../method.ts';
import { CHANNEL, SCID } from './examples.ts';

const match = z
  .object({
    kind: z.enum(['payment', 'probe', 'invoice', 'forward', 'htlc', 'transaction', 'channel', 'node']).meta({
      description: '`htlc`: only a channel knows the payment hash, as of a payment that this node refused',
    }),
    id: z.string().meta({ description: 'Payment hash, txid, channel id or node id' }),
    text: z.string().meta({ description: 'Facts by which a person knows it; strangers may have written some' }),
    channelId: channelId.optional().meta({ description: 'Channel that a transaction belongs to' }),
  })
  .meta({ id: 'Match' });

export const searchMethods = {
  search: method({
    summary: 'Find a payment, a transaction, a channel or a node',
    http: { method: 'POST', path: '/v1/search', onlyReads: true, needsChain: true },
    needs: ['read'],
    input: z.strictObject({
      query: z
        .string()
        .max(MAX_TEXT_LENGTH, { error: `expected at most ${MAX_TEXT_LENGTH} characters` })
        .meta({
          description:
            'Payment hash, txid, channel id or node id, or the first 4 or more digits; invoice, short channel id or alias',
        }),
    }),
    output: z.object({
      matches: z.array(match),
      hasMore: z.boolean().meta({ description: 'More things match than are listed' }),
    }),
    cli: { args: ['query'], example: `runnel search ${SCID}` },
    example: {
      input: { query: SCID },
      output: { matches: [{ kind: 'channel', id: CHANNEL, text: `${SCID} with bob` }], hasMore: false },
    },
  }),
};
