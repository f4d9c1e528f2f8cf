/** Finds what a pasted word names in a node. */
import { z } from 'zod';
import { MAX_TEXT_LENGTH } from '../../../protocols/offer/limits.ts';
import { channelId } from '../fields.ts';
import { method } from '../method.ts';
import { CHANNEL, SCID } from './examples.ts';

const match = z
  .object({
    kind: z.enum(['payment', 'probe', 'invoice', 'forward', 'htlc', 'transaction', 'channel', 'node']).meta({
      description:
        'Kind of match. `htlc` means that the payment hash appears only in a channel, for example because this node ' +
        'rejected the payment',
    }),
    id: z.string().meta({ description: 'Payment hash, txid, channel id or node id' }),
    text: z.string().meta({ description: 'Human-readable description of the match; it may contain untrusted text' }),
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
            'Invoice, short channel id, alias, or the first 4 or more digits of a payment hash, txid, channel id or ' +
            'node id',
        }),
    }),
    output: z.object({
      matches: z.array(match),
      hasMore: z.boolean().meta({ description: 'Whether there are more matches than are listed' }),
    }),
    cli: { args: ['query'], example: `runnel search ${SCID}` },
    example: {
      input: { query: SCID },
      output: { matches: [{ kind: 'channel', id: CHANNEL, text: `${SCID} with bob` }], hasMore: false },
    },
  }),
};
