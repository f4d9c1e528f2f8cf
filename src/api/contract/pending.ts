/** Lists channels that open, close or have failed, with the outputs that they left on chain. */
import { z } from 'zod';
import { blockHeight, channelId, nodeId, shortChannelId } from '../fields.ts';
import { method } from '../method.ts';
import { pendingSplice } from './channel-types.ts';
import { BOB, CHANNEL, FUNDING_TXID, HASH, SCID, SECRET } from './examples.ts';
import { skippedRows } from './lists.ts';
import {
  alarm,
  htlcDeadline,
  pendingChannel,
  pendingTotals,
  waitingHtlcs,
  waitingTransaction,
} from './pending-types.ts';
import { stream } from './streams.ts';

const exampleTotals = { limboSat: '98745', recoveredSat: '0', lostSat: '0', feesSat: '2810' };

const exampleChannel = {
  channelId: CHANNEL,
  shortChannelId: SCID,
  nodeId: BOB,
  alias: 'bob',
  state: 'closing',
  text: 'closing by our commitment transaction: 2 of 100 confirmations, 1 output of ours unresolved',
  numHtlcs: 0,
  closing: {
    kind: 'local',
    txid: FUNDING_TXID,
    confirmations: 2,
    confirmationsNeeded: 100,
    blocksLeft: 98,
    feeSat: '2810',
    feeratePerKw: 2500,
    text: 'our commitment transaction',
  },
  outputs: [
    {
      kind: 'to_local',
      chart: 'balance-output',
      state: 'waiting',
      outpoint: `${FUNDING_TXID}:1`,
      amountSat: '98745',
      holder: 'nobody',
      account: 'limbo',
      waitsFor: 'delay',
      untilHeight: 251,
      blocksLeft: 142,
      what: 'our balance',
      text: '142 blocks until its CSV delay ends, at height 251',
    },
  ],
  totals: exampleTotals,
  reason: {
    by: 'local',
    code: 'force_close',
    text: 'closed by us: this node was told to close the channel without its peer',
  },
} satisfies z.input<typeof pendingChannel>;

export const exampleAlarm = {
  code: 'no_fee_coins',
  message: 'the wallet has no UTXOs for the fee of a transaction that must confirm before height 251',
  channelId: CHANNEL,
  sinceMs: 1_795_000_000_000,
  advice: 'send some sat to an address from `runnel newaddress`',
} satisfies z.input<typeof alarm>;

export const pendingMethods = {
  pending: method({
    summary: 'Show pending channels, and when their funds become available',
    description:
      'Lists each channel that is opening, closing or has failed, with the status of its on-chain outputs. Also ' +
      'lists pending splices, unconfirmed withdrawals and deposits, open channels with HTLCs in flight, HTLCs that ' +
      'expire within 24 blocks, and alarms.',
    http: { method: 'GET', path: '/v1/pending' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z
      .object({
        blockHeight,
        ...skippedRows,
        channels: z.array(pendingChannel),
        splices: z
          .array(
            pendingSplice.extend({
              channelId,
              shortChannelId: shortChannelId.optional(),
              nodeId,
              alias: z.string().optional(),
            }),
          )
          .optional()
          .meta({ description: 'Splices that are not locked yet, each with its channel and peer' }),
        deadlines: z.array(htlcDeadline),
        waitingHtlcs: z.array(waitingHtlcs).optional(),
        transactions: z
          .array(waitingTransaction)
          .meta({ description: 'Other unconfirmed transactions of the on-chain wallet' }),
        streams: z
          .array(stream)
          .optional()
          .meta({ description: 'Stream channels whose funds are waiting for confirmations or for a timelock' }),
        alarms: z.array(alarm),
        totals: pendingTotals,
      })
      .meta({ id: 'Pending' }),
    cli: { args: [], example: 'runnel pending' },
    example: {
      input: {},
      output: {
        blockHeight: 109,
        channels: [exampleChannel],
        deadlines: [
          {
            channelId: SECRET,
            shortChannelId: '104x1x0',
            htlcId: '3',
            direction: 'received',
            amountMsat: '250000',
            paymentHash: HASH,
            cltvExpiry: 121,
            blocksLeft: 12,
            text: 'HTLC 3 offered to us expires in 12 blocks, at height 121',
          },
        ],
        transactions: [{ txid: HASH, kind: 'withdrawal', amountSat: '50000', feeSat: '141' }],
        alarms: [exampleAlarm],
        totals: exampleTotals,
      },
    },
  }),
};
