/** Says what a transaction would cost, before it is made. */
import { z } from 'zod';
import { reserveWarning, bitcoinAddress, channelRef, feeratePerKw, integer, sat, txidRef } from '../fields.ts';
import { method } from '../method.ts';
import { ADDRESS } from './examples.ts';
import { MAX_CHANNELS_AT_ONCE } from './openings.ts';

/** The fields that each action needs. */
const NEEDED = {
  withdraw: 'address',
  open: 'amountSat',
  close: 'channel',
  bumpfee: 'txid',
  spliceIn: 'channel',
  spliceOut: 'channel',
} as const;

/** These actions need an amount as well, or `all`. */
const WITH_AMOUNT: ReadonlySet<string> = new Set(['withdraw', 'spliceIn', 'spliceOut']);

export const feeEstimatesMethods = {
  estimatefee: method({
    summary: 'Say what a transaction would cost, without making it',
    description:
      'Uses the coins and feerates of this moment. `withdraw`, `consolidate`, `open`, `splice`, `close` and `bumpfee` ' +
      'ask for it by themselves, and warn if the fee is more than a tenth of the amount.',
    http: { method: 'GET', path: '/v1/fees/estimate' },
    needs: ['read'],
    input: z
      .strictObject({
        action: z
          .enum(['withdraw', 'open', 'close', 'bumpfee', 'consolidate', 'spliceIn', 'spliceOut'])
          .meta({ description: 'What the transaction would do' }),
        address: bitcoinAddress.optional().meta({ description: 'Address that a withdrawal or a splice out would pay' }),
        amountSat: sat
          .optional()
          .meta({ description: 'Amount of a withdrawal or a splice, or capacity of all new channels' }),
        all: z.boolean().optional().meta({ description: 'The withdrawal or the splice would move all that it can' }),
        belowSat: sat.optional().meta({ description: 'Only coins below this amount would be merged' }),
        numChannels: integer(1, MAX_CHANNELS_AT_ONCE)
          .optional()
          .meta({ description: 'Number of channels that one transaction would fund (default: 1)' }),
        channel: channelRef.optional().meta({ description: 'Channel that would be closed or spliced' }),
        force: z.boolean().optional().meta({ description: 'The channel would be closed without the peer' }),
        txid: txidRef.optional().meta({ description: 'Transaction whose fee would be raised' }),
        feeratePerKw: feeratePerKw
          .optional()
          .meta({ description: 'Feerate in sat per 1,000 weight units (default: the estimate that the action uses)' }),
      })
      .superRefine((input, { addIssue }) => {
        if (input.action === 'consolidate') return;
        const needed = NEEDED[input.action];
        if (input[needed] === undefined)
          addIssue({ code: 'custom', path: [needed], message: `needed for ${input.action}` });
        if (WITH_AMOUNT.has(input.action) && (input.amountSat === undefined) !== (input.all === true))
          addIssue({ code: 'custom', path: ['amountSat'], message: 'expected either an amount or all, and not both' });
      }),
    output: z.object({
      feeSat: sat.meta({ description: 'Fee that this node would pay' }),
      amountSat: sat.meta({
        description:
          'Amount that the fee is paid for: what is sent or spliced, the capacity of the channels, or what returns',
      }),
      feeratePerKw: z.int().optional().meta({
        description:
          'Feerate that the node chose for a withdrawal, an opening or a splice; absent if the call named one',
      }),
      leaseWarning: z.string().optional().meta({
        description: 'Given if the close or splice would break the lease of a channel that this node has sold',
      }),
      doubtWarning: z.string().optional().meta({
        description:
          'Given for a force close if the peer has not confirmed the state of the channel since an unclean stop',
      }),
      reserveWarning: reserveWarning.meta({
        description: 'Present if the action would leave HTLCs in flight without the coins that their claims need',
      }),
    }),
    cli: {
      args: ['action'],
      flags: { feeratePerKw: '--feerate <feerate>' },
      example: `runnel estimatefee withdraw --address ${ADDRESS} --amount 50000 --feerate 10sat/vB`,
    },
    example: {
      input: { action: 'withdraw', address: ADDRESS, amountSat: '50000', feeratePerKw: 2500 },
      output: { feeSat: '1405', amountSat: '50000' },
    },
  }),
};
