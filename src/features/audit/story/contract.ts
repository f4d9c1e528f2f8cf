/** Tells a channel's life in a few sentences, with the figures for its two pictures. */
import { z } from 'zod';
import { SCID } from '../../../api/contract/examples.ts';
import { channelRef, count, msat, paymentHash } from '../../../api/fields.ts';
import { methodForPrograms } from '../../../api/method.ts';
import { markKinds, parties, topics } from './types.ts';

const party = z.enum(parties).meta({
  description: '`undecided` while either side may still get the money; `unknown` if the journal cannot say whose it is',
});

const flow = z.object({
  opener: z.enum(['node', 'peer']),
  fundingMsat: msat,
  accepterMsat: msat.optional().meta({ description: 'Contribution of the accepter to a dual-funded channel' }),
  splices: z.array(
    z.object({
      capacityMsat: msat.meta({ description: 'Capacity after the splice' }),
      moves: z.array(z.object({ party, direction: z.enum(['in', 'out']), amountMsat: msat })),
    }),
  ),
  end: z.string().meta({ description: 'Title of the closing transaction, or of the balances if the channel is open' }),
  shares: z.array(
    z.object({
      party,
      amountMsat: msat.meta({ description: 'Sum of the parts, less the fees of the sweeps' }),
      parts: z.array(z.object({ what: z.string(), amountMsat: msat })),
      sweepFeesMsat: msat,
    }),
  ),
});

const story = z.object({
  aliases: z
    .object({ node: z.string().optional(), peer: z.string().optional() })
    .optional()
    .meta({ description: 'Names that the story uses for this node and for its peer' }),
  headline: z.string(),
  sentences: z.array(
    z.object({
      text: z.string(),
      topics: z
        .array(z.enum(topics))
        .meta({ description: 'What the sentence is about; `offered` and `received` mean HTLCs' }),
      sequence: count.optional().meta({ description: 'Journal entry that the sentence describes' }),
      paymentHash: paymentHash.optional(),
    }),
  ),
  caveat: z.string().optional().meta({ description: 'What the journal cannot know about the money' }),
  flow: flow
    .optional()
    .meta({ description: 'Where the money came from and went; absent if the channel was never funded' }),
});

const plot = z.object({
  points: z
    .array(z.object({ sequence: count, localMsat: msat, inHtlcsMsat: msat, remoteMsat: msat }))
    .meta({ description: 'Up to 400 points; the balances of each apply until the next point' }),
  marks: z.array(z.object({ sequence: count, kind: z.enum(markKinds), label: z.string() })),
});

export const journalstory = methodForPrograms({
  summary: 'Summarize what happened in a channel, and where its funds went',
  description:
    'The story is that of `runnel audit verify`. A journal of more than 2,000 entries is read at its checkpoints, ' +
    'and its story then gives the payments as one net amount.',
  http: { method: 'GET', path: '/v1/channels/{channel}/journal/story' },
  needs: ['read'],
  input: z.strictObject({ channel: channelRef }),
  output: z.object({ story: story.optional(), plot }),
  example: {
    input: { channel: SCID },
    output: {
      story: {
        headline: 'The channel is being opened',
        sentences: [{ text: 'This node began to open the channel with 500 000 sat.', topics: ['opening'] }],
      },
      plot: { points: [{ sequence: 1, localMsat: '500000000', inHtlcsMsat: '0', remoteMsat: '0' }], marks: [] },
    },
  },
});
