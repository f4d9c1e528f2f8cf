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
import { chosenUtxos, utxoFlag } from './utxo-choice.ts';

const options = {
  feeratePerKw: feeratePerKw
    .optional()
    .meta({ description: 'Feerate in sat/kw (default: the estimate for a 6-block target)' }),
  maxTotalSat: sat.optional().meta({ description: 'Fail if the amount plus the fee would exceed this limit' }),
  idempotencyKey: spendingKey,
};

const hasOneAmount = (input: { readonly amountSat?: unknown; readonly all?: boolean | undefined }): boolean =>
  (input.amountSat === undefined) === (input.all === true);
const oneAmount = { error: 'expected either an amount or all, and not both', path: ['amountSat'] };

const begunSplice = z
  .object({
    channelId,
    txid: txid.meta({ description: 'Txid of the splice, which you can pass to `bumpfee`' }),
    spentOutpoint: outpoint.meta({ description: 'Funding output that the splice replaces' }),
    amountSat: sat.meta({ description: 'Amount that goes into the channel or to the address, without the fee' }),
    address: z.string().optional().meta({ description: 'Address that a splice out pays' }),
    feeSat: sat.meta({ description: 'Fee that this node pays' }),
    capacitySat: sat.meta({ description: 'Capacity of the channel once the splice is locked' }),
    warning: z.string().optional().meta({
      description: 'Present if the peer disconnected during signing; the splice continues when the peer reconnects',
    }),
    reserveWarning,
  })
  .meta({ id: 'BegunSplice' });

const flags = { feeratePerKw: '--feerate <feerate>', ...keyFlag };
const example = { channelId: CHANNEL, txid: HASH, spentOutpoint: OUTPOINT, amountSat: '50000' };

const PENDING =
  'The command returns once the splice is broadcast, and the channel stays usable while it confirms. The new ' +
  'capacity applies once both sides have locked the splice, usually after 3 confirmations. With --wait, the command ' +
  'returns only then. `runnel bumpfee` raises the fee of the splice. A channel can have only one pending splice at a ' +
  'time.';

export const splicesMethods = {
  spliceIn: method({
    summary: 'Add bitcoin from the on-chain wallet to an open channel',
    description: `The amount is added to our channel balance, and the wallet pays the fee on top. ${PENDING}`,
    http: { method: 'POST', path: '/v1/channels/{channel}/splice-in', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was spliced', shownBy: '`runnel channel <channel>`', survivesStop: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef,
        amountSat: sat.optional().meta({ description: 'Amount by which our balance and the capacity grow' }),
        all: z.boolean().optional().meta({
          description:
            'Add the whole confirmed balance or all chosen UTXOs, less the fee and the fee reserve. Same as the amount `all`',
        }),
        utxos: chosenUtxos,
        ...options,
      })
      .refine(hasOneAmount, oneAmount),
    output: begunSplice,
    cli: {
      verb: 'splice in',
      args: ['channel', 'amountSat'],
      flags: { ...flags, ...utxoFlag },
      example: `runnel splice in ${SCID} 50000`,
    },
    example: {
      input: { channel: SCID, amountSat: '50000' },
      output: { ...example, feeSat: '252', capacitySat: '150000' },
    },
  }),
  spliceOut: method({
    summary: 'Move bitcoin from an open channel to the on-chain wallet or to an address',
    description:
      'Our balance in the channel pays the amount and the fee, and must stay above the channel reserve. On the ' +
      'command line, a `bitcoin:` link can supply the amount.\n\n' +
      `${PENDING}`,
    http: { method: 'POST', path: '/v1/channels/{channel}/splice-out', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was spliced', shownBy: '`runnel channel <channel>`', survivesStop: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef,
        amountSat: sat.optional().meta({ description: 'Amount that the address receives' }),
        address: bitcoinAddress.optional().meta({ description: "Bitcoin address to pay (default: the node's wallet)" }),
        all: z.boolean().optional().meta({
          description: 'Splice out the maximum possible amount, less the fee. Same as the amount `all`',
        }),
        breakLease: z
          .boolean()
          .optional()
          .meta({ description: 'Shrink a channel that this node sold, even though its lease has not expired' }),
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
    summary: 'Create a channel quiescent for up to a minute, to test a peer or watch the protocol',
    description:
      'Both sides finish their pending updates and send `stfu` (BOLT 2). The command returns once the channel is ' +
      'quiescent. The channel then carries no payments until the node disconnects, which it does within a minute. ' +
      '`runnel disconnect --force` ends quiescence at once. The node reconnects automatically, and sends the ' +
      'deferred updates.',
    http: { method: 'POST', path: '/v1/channels/{channel}/quiesce', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ channel: channelRef }),
    output: z.object({
      channelId,
      initiator: z
        .enum(['local', 'remote'])
        .meta({ description: 'Side that requested quiescence; the channel opener if both requested it at once' }),
      numHtlcs: count.meta({ description: 'Number of HTLCs that remain in both commitments' }),
    }),
    cli: { args: ['channel'], example: `runnel quiesce ${SCID}` },
    example: { input: { channel: SCID }, output: { channelId: CHANNEL, initiator: 'local', numHtlcs: 0 } },
  }),
};
