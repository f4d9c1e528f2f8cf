/** Lists the payments that this node forwarded for others, and makes a node of a test mesh keep HTLCs. */
import { z } from 'zod';
import { channelId, channelRef, count, integer, msat, paymentHash, shortChannelId, u64, unixMs } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { CHANNEL, HASH, SCID, SECRET } from './examples.ts';
import { history, pageEnd, paidWithin } from './lists.ts';

const forwardStatus = z.enum(['inFlight', 'settled', 'failed', 'lost']).meta({
  id: 'ForwardStatus',
  description: '`lost`: the outgoing HTLC was paid, but the incoming one was not, so this node lost the amount',
});

const end = {
  channelId: channelId.optional().meta({ description: 'Absent if the channel is not one of this node' }),
  shortChannelId: shortChannelId.optional(),
  amountMsat: msat,
};

export const forward = z
  .object({
    status: forwardStatus,
    state: z.string().meta({ description: 'State of the forward in its statechart' }),
    paymentHash,
    incoming: z.object({ ...end, htlcId: u64 }),
    outgoing: z.object({
      ...end,
      htlcId: u64.optional().meta({ description: 'Absent if no HTLC was sent on' }),
      requestedShortChannelId: shortChannelId.optional().meta({
        description: 'The channel that the payer named, if this node took another one to the same peer',
      }),
    }),
    feeMsat: msat.meta({ description: 'Fee earned; 0 unless the forward is settled' }),
    lostMsat: msat.optional().meta({ description: 'Amount that this node paid and did not get back' }),
    failureCode: z
      .string()
      .optional()
      .meta({ description: "BOLT 4's name of the failure, if this node or a node after it failed the payment" }),
    limit: z.enum(['slots', 'liquidity']).optional().meta({
      description: 'Present if this node refused the forward because its peer had its share of the outgoing channel',
    }),
    ...withIso({ createdAtMs: unixMs, finishedAtMs: unixMs.optional() }),
  })
  .meta({ id: 'Forward' });

const SHARE = 'expected a share from 0 to 1, such as 0.5 for every second payment';

/** The node's API, the mesh's `hold`, the cluster's verb and a scenario's step all take these. */
export const keepTerms = {
  share: z.number({ error: SHARE }).min(0, { error: SHARE }).max(1, { error: SHARE }).optional().meta({
    description: 'Part of the payments whose HTLCs are kept, from 0 to 1 (default: 1); 0 fails all kept ones',
  }),
  untilBlocks: integer(1, 4_032).optional().meta({ description: 'Blocks from now after which the keeping ends' }),
  seconds: integer(1, 31_536_000).optional().meta({ description: 'Seconds for which each HTLC is kept at most' }),
  pastExpiry: z
    .boolean()
    .optional()
    .meta({ description: 'Keep HTLCs beyond their expiry, so that the peer has to close the channel' }),
};

export const forwardsMethods = {
  forwards: method({
    summary: 'List the payments forwarded for others, and the fees earned',
    http: { method: 'GET', path: '/v1/forwards' },
    needs: ['read'],
    input: z.strictObject({
      status: forwardStatus.optional().meta({ description: 'Only forwards with this status' }),
      channel: channelRef.optional().meta({ description: 'Only forwards that came in or went out over this channel' }),
      ...history,
      ...paidWithin,
    }),
    output: z.object({
      total: count,
      feeMsat: msat.meta({ description: 'Fees earned by all forwards so far' }),
      limitedFeeMsat: msat.optional().meta({
        description:
          'Fees earned within the times and the `channel` asked for, if one of them is given, without archived forwards. ' +
          'Absent after the first page, and if `status` is another one than `settled`',
      }),
      lostMsat: msat.meta({ description: 'Amount lost by all forwards so far: see the status `lost`' }),
      forwards: z.array(forward),
      ...pageEnd,
    }),
    cli: { args: [], example: 'runnel forwards --status settled --limit 20' },
    example: {
      input: { status: 'settled', limit: 1 },
      output: {
        total: 12,
        feeMsat: '13200',
        lostMsat: '0',
        forwards: [
          {
            status: 'settled',
            state: 'settled',
            paymentHash: HASH,
            incoming: { channelId: CHANNEL, shortChannelId: SCID, htlcId: '4', amountMsat: '1001100' },
            outgoing: { channelId: SECRET, shortChannelId: '104x1x0', htlcId: '0', amountMsat: '1000000' },
            feeMsat: '1100',
            createdAtMs: 1_795_000_000_000,
            finishedAtMs: 1_795_000_000_400,
          },
        ],
      },
    },
  }),
  keephtlcs: methodForPrograms({
    summary: 'On regtest only: keep received HTLCs and fail them late, to test other nodes',
    description:
      'The node neither takes nor forwards such an HTLC. It fails it when the terms end, and 6 blocks before its ' +
      'expiry at the latest. New terms replace the old ones, and a restart ends them.',
    http: { method: 'POST', path: '/v1/regtest/keep-htlcs', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject(keepTerms),
    output: z.object({
      numHtlcs: count.meta({ description: 'Number of HTLCs that the node kept when the call came' }),
      amountMsat: msat.meta({ description: 'Their amount' }),
    }),
    example: { input: { share: 0.5, untilBlocks: 10 }, output: { numHtlcs: 0, amountMsat: '0' } },
  }),
};
