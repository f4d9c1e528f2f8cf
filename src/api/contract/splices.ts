/** Methods that resize a channel while it stays open, and that ask a channel and its peer to hold still. */
import { z } from 'zod';
import {
  bitcoinAddress,
  channelId,
  channelRef,
  count,
  feeratePerKw,
  outpoint,
  reserveWarning,
  sat,
  txid,
} from '../fields.ts';
import { method } from '../method.ts';
import { ADDRESS, CHANNEL, HASH, OUTPOINT, SCID } from './examples.ts';
import { keyFlag, spendingKey } from './idempotency.ts';

const options = {
  feeratePerKw: feeratePerKw
    .optional()
    .meta({ description: 'Feerate in sat per 1,000 weight units (default: an estimate for 6 blocks)' }),
  maxTotalSat: sat.optional().meta({ description: 'Splice nothing if amount and fee together would exceed this' }),
  idempotencyKey: spendingKey,
};

const hasOneAmount = (input: { readonly amountSat?: unknown; readonly all?: boolean | undefined }): boolean =>
  (input.amountSat === undefined) === (input.all === true);
const oneAmount = { error: 'expected either an amount or all, and not both', path: ['amountSat'] };

const begunSplice = z
  .object({
    channelId,
    txid: txid.meta({ description: 'Id of the splice. `bumpfee` takes it' }),
    spentOutpoint: outpoint.meta({ description: 'Funding output that the splice replaces' }),
    amountSat: sat.meta({ description: 'Amount that goes into the channel or to the address, without the fee' }),
    address: z.string().optional().meta({ description: 'Address that a splice out pays' }),
    feeSat: sat.meta({ description: 'Fee that this node pays' }),
    capacitySat: sat.meta({ description: 'Capacity of the channel once the splice is locked' }),
    warning: z.string().optional().meta({
      description: 'Present if the connection ended while both sides signed; the splice goes on when the peer is back',
    }),
    reserveWarning,
  })
  .meta({ id: 'BegunSplice' });

const flags = { feeratePerKw: '--feerate <feerate>', ...keyFlag };
const example = { channelId: CHANNEL, txid: HASH, spentOutpoint: OUTPOINT, amountSat: '50000' };

const PENDING =
  'The command returns once the splice is broadcast. Payments go on meanwhile. The channel has its new size when ' +
  'both sides have locked the splice, usually after 3 confirmations, and --wait returns only then. `runnel bumpfee` ' +
  'raises its fee. A channel has one pending splice at a time.';

export const splicesMethods = {
  spliceIn: method({
    summary: 'Add bitcoin from the on-chain wallet to an open channel',
    description: `The amount stays yours, and the wallet pays the fee on top of it. ${PENDING}`,
    http: { method: 'POST', path: '/v1/channels/{channel}/splice-in', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was spliced', shownBy: '`runnel channel <channel>`', survivesStop: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef,
        amountSat: sat.optional().meta({ description: 'Amount by which our balance and the capacity grow' }),
        all: z.boolean().optional().meta({
          description:
            'Add the whole confirmed balance, less the fee and what the wallet keeps. The amount `all` means the same',
        }),
        ...options,
      })
      .refine(hasOneAmount, oneAmount),
    output: begunSplice,
    cli: { verb: 'splice in', args: ['channel', 'amountSat'], flags, example: `runnel splice in ${SCID} 50000` },
    example: {
      input: { channel: SCID, amountSat: '50000' },
      output: { ...example, feeSat: '252', capacitySat: '150000' },
    },
  }),
  spliceOut: method({
    summary: 'Take bitcoin out of an open channel, to the on-chain wallet or to an address',
    description:
      'Our balance in the channel pays the amount and the fee, and must keep its reserve. On the command line, a ' +
      `\`bitcoin:\` link gives the amount unless you name one.\n\n${PENDING}`,
    http: { method: 'POST', path: '/v1/channels/{channel}/splice-out', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was spliced', shownBy: '`runnel channel <channel>`', survivesStop: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef,
        amountSat: sat.optional().meta({ description: 'Amount that the address receives' }),
        address: bitcoinAddress.optional().meta({ description: "Bitcoin address to pay (default: the node's wallet)" }),
        all: z.boolean().optional().meta({
          description: 'Take out all that the channel can spare, less the fee. The amount `all` means the same',
        }),
        breakLease: z
          .boolean()
          .optional()
          .meta({ description: 'Shrink a channel that this node has sold, although its lease has not ended' }),
        ...options,
      })
      .refine(hasOneAmount, oneAmount),
    output: begunSplice,
    cli: {
      verb: 'splice out',
      args: ['channel', 'amountSat', 'address'],
      flags,
      example: `runnel splice out ${SCID} 50000 ${ADDRESS}`,
    },
    example: {
      input: { channel: SCID, amountSat: '50000', address: ADDRESS },
      output: { ...example, address: ADDRESS, feeSat: '184', capacitySat: '49816' },
    },
  }),
  quiesce: method({
    summary: 'Bring a channel to rest for a minute, to test a peer or to watch the protocol',
    description:
      'Both sides finish their pending updates and send `stfu` (BOLT 2). Returns once the channel is quiescent. It ' +
      'then carries no payments until the connection ends: after a minute at the latest, or at once by ' +
      '`runnel disconnect --force`. The node reconnects by itself, and settles what was held back.',
    http: { method: 'POST', path: '/v1/channels/{channel}/quiesce', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ channel: channelRef }),
    output: z.object({
      channelId,
      initiator: z
        .enum(['local', 'remote'])
        .meta({ description: 'Side that asked first; the opener of the channel if both asked at once' }),
      numHtlcs: count.meta({ description: 'Number of HTLCs that rest in both commitments' }),
    }),
    cli: { args: ['channel'], example: `runnel quiesce ${SCID}` },
    example: { input: { channel: SCID }, output: { channelId: CHANNEL, initiator: 'local', numHtlcs: 0 } },
  }),
};
