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
      htlcId: u64.optional().meta({ description: 'Absent if no outgoing HTLC was offered' }),
      requestedShortChannelId: shortChannelId.optional().meta({
        description: 'Channel that the payer requested; present if this node used a different channel to the same peer',
      }),
    }),
    settledByHook: z
      .literal(true)
      .optional()
      .meta({ description: 'A hook gave the preimage, so this node also keeps the outgoing amount' }),
    feeMsat: msat.meta({ description: 'Fee earned; 0 unless the forward is settled' }),
    lostMsat: msat
      .optional()
      .meta({ description: 'Amount that this node paid downstream and could not claim upstream' }),
    failureCode: z
      .string()
      .optional()
      .meta({ description: 'BOLT 4 failure name, if this node or a downstream node failed the payment' }),
    limit: z
      .enum(['slots', 'liquidity'])
      .optional()
      .meta({
        description:
          'Present if this node rejected the forward because the incoming peer had used up its share of the outgoing ' +
          'channel',
      }),
    ...withIso({ createdAtMs: unixMs, finishedAtMs: unixMs.optional() }),
  })
  .meta({ id: 'Forward' });

const SHARE = 'expected a share from 0 to 1, such as 0.5 for every second payment';

/** The node's API, the mesh's `hold`, the cluster's verb and a scenario's step all take these. */
export const keepTerms = {
  share: z.number({ error: SHARE }).min(0, { error: SHARE }).max(1, { error: SHARE }).optional().meta({
    description: 'Fraction of payments whose HTLCs are stalled, from 0 to 1 (default: 1); 0 fails all stalled HTLCs',
  }),
  untilBlocks: integer(1, 4_032).optional().meta({ description: 'Stop stalling after this many blocks' }),
  seconds: integer(1, 31_536_000).optional().meta({ description: 'Maximum time to stall each HTLC, in seconds' }),
  pastExpiry: z
    .boolean()
    .optional()
    .meta({ description: 'Stall HTLCs past their expiry, so that the peer has to force close the channel' }),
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
          'Fees earned in the requested time range and `channel`, excluding archived forwards. Present only on the ' +
          'first page, and only with a time or channel filter. Absent if `status` selects forwards that are not ' +
          'settled',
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
    summary: 'On regtest only: stall received HTLCs and fail them late, to test other nodes',
    description:
      'The node neither settles nor forwards a stalled HTLC. It fails the HTLC when the time or block limit is ' +
      'reached, and by default at least 6 blocks before the HTLC expires. Each call replaces the previous settings, ' +
      'and a restart clears them.',
    http: { method: 'POST', path: '/v1/regtest/keep-htlcs', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject(keepTerms),
    output: z.object({
      numHtlcs: count.meta({ description: 'Number of HTLCs that were stalled at the time of the call' }),
      amountMsat: msat.meta({ description: 'Total amount of the stalled HTLCs' }),
    }),
    example: { input: { share: 0.5, untilBlocks: 10 }, output: { numHtlcs: 0, amountMsat: '0' } },
  }),
};
