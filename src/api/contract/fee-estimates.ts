/** Says what a transaction would cost, before it is made. */
import { z } from 'zod';
import { reserveWarning, bitcoinAddress, channelRef, feeratePerKw, integer, sat, txidRef } from '../fields.ts';
import { method, methodForPrograms } from '../method.ts';
import { ADDRESS } from './examples.ts';
import { MAX_CHANNELS_AT_ONCE } from './openings.ts';
import { recipients, RECIPIENTS_BODY_BYTES } from './recipients.ts';
import { leftBehind } from './unspendable.ts';
import { addUtxos, chosenUtxos, utxoFlag } from './utxo-choice.ts';
import { hasSigner } from './wallet.ts';

/** The fields that each action needs. */
const NEEDED = {
  withdraw: 'address',
  close: 'channel',
  bumpfee: 'txid',
  spliceIn: 'channel',
  spliceOut: 'channel',
} as const;

/** These actions need an amount as well, or `all`. */
const WITH_AMOUNT: ReadonlySet<string> = new Set(['withdraw', 'open', 'spliceIn', 'spliceOut']);

const WITH_UTXOS: ReadonlySet<string> = new Set(['withdraw', 'open', 'spliceIn']);

const estimate = z.object({
  feeSat: sat.meta({ description: 'Fee that this node would pay' }),
  amountSat: sat.meta({
    description:
      'Amount that the transaction moves: the amount sent or spliced, the capacity of the new channels, or the ' +
      'funds returned to the wallet',
  }),
  feeratePerKw: z.int().optional().meta({
    description:
      'Feerate in sat/kw that the node chose for a withdrawal, open or splice; absent if the request set a feerate',
  }),
  unspendable: leftBehind,
  leaseWarning: z.string().optional().meta({
    description: 'Present if the close or splice would break the lease of a channel that this node has sold',
  }),
  doubtWarning: z.string().optional().meta({
    description:
      'Present for a force close if the peer has not confirmed the state of the channel since an unclean shutdown',
  }),
  reserveWarning: reserveWarning.meta({
    description: 'Present if the action would leave too few UTXOs to claim the HTLCs in flight on chain',
  }),
  hasSigner,
});

export const feeEstimatesMethods = {
  estimatefee: method({
    summary: 'Estimate the fee of an on-chain transaction without sending it',
    description:
      'Uses the current UTXOs and feerates. `withdraw`, `consolidate`, `open`, `splice`, `close` and `bumpfee` run ' +
      'this estimate automatically, and warn if the fee exceeds 10 % of the amount.',
    http: { method: 'GET', path: '/v1/fees/estimate' },
    needs: ['read'],
    input: z
      .strictObject({
        action: z
          .enum(['withdraw', 'open', 'close', 'bumpfee', 'consolidate', 'spliceIn', 'spliceOut'])
          .meta({ description: 'Kind of transaction to estimate' }),
        address: bitcoinAddress.optional().meta({ description: 'Address that a withdrawal or a splice out would pay' }),
        amountSat: sat
          .optional()
          .meta({ description: 'Amount of a withdrawal or a splice, or capacity of all new channels' }),
        all: z
          .boolean()
          .optional()
          .meta({ description: 'Estimate a withdrawal, open or splice of all available funds' }),
        utxos: chosenUtxos,
        addUtxos,
        belowSat: sat.optional().meta({ description: 'Only UTXOs below this amount would be merged' }),
        numChannels: integer(1, MAX_CHANNELS_AT_ONCE)
          .optional()
          .meta({ description: 'Number of channels that one transaction would fund (default: 1)' }),
        channel: channelRef.optional().meta({ description: 'Channel that would be closed or spliced' }),
        force: z.boolean().optional().meta({ description: 'Estimate a force close' }),
        txid: txidRef.optional().meta({ description: 'Transaction whose fee would be raised' }),
        feeratePerKw: feeratePerKw
          .optional()
          .meta({ description: 'Feerate in sat/kw (default: the estimate that the action uses)' }),
      })
      .superRefine((input, { addIssue }) => {
        if (input.utxos !== undefined && !WITH_UTXOS.has(input.action))
          addIssue({ code: 'custom', path: ['utxos'], message: `expected none for ${input.action}` });
        if (input.all === true && (input.numChannels ?? 1) > 1)
          addIssue({ code: 'custom', path: ['all'], message: 'expected an amount for several channels' });
        const needed = input.action === 'consolidate' || input.action === 'open' ? undefined : NEEDED[input.action];
        if (needed !== undefined && input[needed] === undefined)
          addIssue({ code: 'custom', path: [needed], message: `needed for ${input.action}` });
        if (WITH_AMOUNT.has(input.action) && (input.amountSat === undefined) !== (input.all === true))
          addIssue({ code: 'custom', path: ['amountSat'], message: 'expected either an amount or all, and not both' });
      }),
    output: estimate,
    cli: {
      args: ['action'],
      flags: { ...utxoFlag, feeratePerKw: '--feerate <feerate>' },
      example: `runnel estimatefee withdraw --address ${ADDRESS} --amount 50000 --feerate 10sat/vB`,
    },
    example: {
      input: { action: 'withdraw', address: ADDRESS, amountSat: '50000', feeratePerKw: 2500 },
      output: { feeSat: '1405', amountSat: '50000' },
    },
  }),
  estimatewithdrawal: methodForPrograms({
    summary: 'Estimate the fee of a withdrawal to several addresses',
    description: 'This is `estimatefee` for a list of recipients, which would not fit in a URL.',
    http: {
      method: 'POST',
      path: '/v1/wallet/withdraw/estimate',
      bodyLimitBytes: RECIPIENTS_BODY_BYTES,
      onlyReads: true,
      needsChain: true,
    },
    needs: ['read'],
    input: z.strictObject({
      recipients,
      utxos: chosenUtxos,
      feeratePerKw: feeratePerKw
        .optional()
        .meta({ description: 'Feerate in sat/kw (default: the estimate for a 6-block target)' }),
    }),
    output: estimate.omit({ leaseWarning: true, doubtWarning: true }),
    example: {
      input: { recipients: [{ address: ADDRESS, amountSat: '50000' }], feeratePerKw: 2500 },
      output: { feeSat: '1405', amountSat: '50000' },
    },
  }),
};
