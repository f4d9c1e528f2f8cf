/** Uses the on-chain wallet, and shows the balances of wallet and channels. */
import { z } from 'zod';
import {
  reserveWarning,
  bitcoinAddress,
  blockHeight,
  channelId,
  channelRef,
  count,
  feeratePerKw,
  hex,
  msat,
  outpoint,
  sat,
  shortChannelId,
  txid,
  txidRef,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ADDRESS, CHANNEL, FUNDING_TXID, HASH, OUTPOINT, SCID } from './examples.ts';
import { keyFlag, spendingKey } from './idempotency.ts';
import { label } from './labels.ts';
import { history, pageEnd, skippedRows } from './lists.ts';
import { recipients, RECIPIENTS_BODY_BYTES } from './recipients.ts';
import { risk } from './risk.ts';
import { depositNote, leftBehind, unspendable } from './unspendable.ts';
import { addUtxos, chosenUtxos, freezeMethods, utxoFlag } from './utxo-choice.ts';

export const hasSigner = z.literal(true).optional().meta({
  description:
    'Present if the wallet belongs to a validating signer, whose machine is the place to get a deposit address',
});

export const addressWarning = z.string().optional().meta({
  description: 'Present on a node with a validating signer, since a compromised node could show a false address',
});

export const onchainBalance = z.object({
  confirmedSat: sat.meta({ description: 'Confirmed balance, including `reservedForFeesSat`, which cannot be spent' }),
  unconfirmedSat: sat.meta({ description: 'Balance in unconfirmed transactions, such as deposits and change' }),
  unconfirmedDepositsSat: sat.optional().meta({
    description: 'Part of `unconfirmedSat` that is in deposits, which their senders can still replace; absent if none',
  }),
  immatureSat: sat.meta({ description: 'Balance from mining rewards younger than 100 blocks, not yet spendable' }),
  reservedSat: sat.meta({ description: 'Balance locked for transactions that are being built' }),
  frozenSat: sat.optional().meta({ description: 'Part of these balances that is in frozen UTXOs; absent if none' }),
  reservedForFeesSat: sat.meta({
    description: 'Fee reserve: the part of the confirmed balance that the node keeps to pay fees when channels close',
  }),
  warning: z
    .string()
    .optional()
    .meta({ description: 'Present if the confirmed balance is below the required fee reserve' }),
  hasSigner,
  depositNote,
});

const balance = z
  .object({
    onchain: onchainBalance,
    channels: z.object({
      localMsat: msat.meta({ description: 'Our balance in open channels' }),
      remoteMsat: msat.meta({ description: "The peers' balance in open channels" }),
      offeredHtlcsMsat: msat.meta({ description: 'Total of the HTLCs in flight that we offered' }),
      receivedHtlcsMsat: msat.meta({ description: 'Total of the HTLCs in flight that were offered to us' }),
      openingMsat: msat.meta({
        description: 'Our balance in channels that are opening, plus the amount that pending splices add',
      }),
      closingMsat: msat.meta({ description: 'Our balance in channels that are closing, not yet in the wallet' }),
    }),
    risk: risk.optional(),
    unspendable: z.array(unspendable).optional().meta({ description: 'Absent if all on-chain funds can be spent' }),
  })
  .meta({ id: 'Balance' });

const utxo = z
  .object({
    outpoint,
    amountSat: sat,
    address: z.string(),
    confirmations: count,
    reserved: z.boolean(),
    frozen: z.boolean().optional().meta({ description: 'Present if the UTXO is frozen' }),
  })
  .meta({ id: 'Utxo' });

export const transaction = z
  .object({
    txid,
    kind: z
      .enum(['deposit', 'withdrawal', 'channelOpen', 'channelClose', 'sweep', 'fee', 'spliceIn', 'spliceOut'])
      .meta({
        description:
          'Kind of transaction. A `sweep` claims funds from a closed channel. A `fee` transaction only pays fees, ' +
          'such as a CPFP or a consolidation',
      }),
    byTower: z.boolean().optional().meta({ description: "Present for a sweep that is a tower's penalty" }),
    inSat: sat.meta({ description: 'Amount that the wallet gained' }),
    outSat: sat.meta({ description: 'Amount that left the wallet, including the fee and excluding change' }),
    feeSat: sat.optional().meta({
      description: 'Fee that this node paid. `inSat` and `outSat` already reflect it. Absent if unknown',
    }),
    channels: z.array(z.object({ channelId, shortChannelId: shortChannelId.optional() })).meta({
      description: 'Channels that the transaction opened, spliced, closed or swept',
    }),
    streams: z
      .array(outpoint)
      .optional()
      .meta({ description: 'Stream channels that the transaction belongs to. Absent if there are none' }),
    confirmations: count,
    blockHeight: blockHeight.optional(),
    ...withIso({
      time: unixSeconds.optional().meta({
        description: 'Time of the block, in Unix seconds; absent while the transaction is unconfirmed',
      }),
    }),
    label: label.optional().meta({ description: 'Private label' }),
  })
  .meta({ id: 'WalletTransaction' });

const warning = z.string().optional().meta({
  description:
    'Present if the chain backend has not accepted the transaction yet; the node rebroadcasts it with each block',
});

export const addressType = z.enum(['p2wpkh', 'p2tr'], { error: 'expected p2wpkh (native segwit) or p2tr (Taproot)' });

export const walletMethods = {
  newaddress: method({
    summary: 'Create a new on-chain address to receive bitcoin',
    description:
      'After 10,000 consecutive unused addresses, the node reuses them, oldest first. This gap limit ensures that a ' +
      'restore from the seed finds every UTXO. With a validating signer, take the address from `runnel signer status` ' +
      "on the signer's machine instead.",
    http: { method: 'POST', path: '/v1/wallet/addresses', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      type: addressType.optional().meta({
        description: 'p2wpkh (native segwit) or p2tr (Taproot); the default is the setting wallet.address_type',
      }),
    }),
    output: z.object({
      address: z.string(),
      reused: z.boolean().optional().meta({ description: 'Present if the node has given this address out before' }),
      addressWarning,
      depositNote,
    }),
    cli: { args: ['type'], qr: 'address', example: 'runnel newaddress p2tr' },
    example: { input: {}, output: { address: ADDRESS } },
  }),
  descriptors: method({
    summary: 'Show the watch-only descriptors of the on-chain wallet',
    description:
      'With these descriptors, another wallet can watch all addresses of the node, but cannot spend from them. They ' +
      'do not cover the funds in channels.',
    http: { method: 'GET', path: '/v1/wallet/descriptors' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({
      descriptors: z.array(
        z.object({
          descriptor: z.string().meta({ description: 'With its checksum (BIP 380)' }),
          type: addressType,
          isChange: z.boolean(),
          nextIndex: z.int().meta({ description: 'Index of the next address: watch at least this many' }),
        }),
      ),
    }),
    cli: { args: [], example: 'runnel descriptors' },
    example: {
      input: {},
      output: {
        descriptors: [
          { descriptor: 'tr([73c5da0a/86h/0h/0h]xpub6BgB…/0/*)#se42yddx', type: 'p2tr', isChange: false, nextIndex: 2 },
        ],
      },
    },
  }),
  balance: method({
    summary: 'Show the balances of the wallet and the channels, and the money at risk',
    http: { method: 'GET', path: '/v1/balance' },
    needs: ['read'],
    input: z.strictObject({
      risk: z
        .boolean()
        .optional()
        .meta({ description: 'Break down the money at risk by kind and by peer, and show the limits' }),
    }),
    output: balance,
    cli: { args: [], example: 'runnel balance' },
    example: {
      input: {},
      output: {
        onchain: {
          confirmedSat: '4899390',
          unconfirmedSat: '0',
          immatureSat: '0',
          reservedSat: '0',
          reservedForFeesSat: '10000',
        },
        channels: {
          localMsat: '98995500',
          remoteMsat: '1004500',
          offeredHtlcsMsat: '0',
          receivedHtlcsMsat: '0',
          openingMsat: '0',
          closingMsat: '0',
        },
        risk: { totalSat: '0' },
      },
    },
  }),
  utxos: method({
    summary: 'List the UTXOs of the on-chain wallet',
    http: { method: 'GET', path: '/v1/wallet/utxos' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ utxos: z.array(utxo), hasSigner, depositNote, ...skippedRows }),
    cli: { args: [], example: 'runnel utxos' },
    example: {
      input: {},
      output: {
        utxos: [{ outpoint: OUTPOINT, amountSat: '4899390', address: ADDRESS, confirmations: 6, reserved: false }],
      },
    },
  }),
  ...freezeMethods,
  confirmloss: method({
    summary: 'Accept unbacked HTLCs again after a loss',
    description:
      'Use this after the alarm unbacked_stopped. The node then again accepts HTLCs that its wallet could not ' +
      'enforce, and so can lose channel.max_unbacked_sat once more. A single deposit of the lost amount has the same effect, and is safer.',
    http: { method: 'POST', path: '/v1/wallet/confirmloss', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({
      lostSat: sat.meta({
        description: 'Total of the HTLCs that were not claimed in time since the last confirmation',
      }),
      maxUnbackedSat: sat.meta({ description: 'The limit on unbacked HTLCs that now applies' }),
    }),
    cli: { args: [], example: 'runnel confirmloss' },
    example: { input: {}, output: { lostSat: '250000', maxUnbackedSat: '250000' } },
  }),
  transactions: method({
    summary: 'List the transactions of the on-chain wallet',
    description:
      'The amounts received minus the amounts sent equal the wallet balance, with its unconfirmed deposits. The list omits replaced transactions, ' +
      'and unconfirmed funding transactions of dual-funded channels.',
    http: { method: 'GET', path: '/v1/wallet/transactions' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef.optional().meta({ description: 'Only transactions of this channel' }),
      ...history,
    }),
    output: z.object({ total: count, transactions: z.array(transaction), hasSigner, depositNote, ...pageEnd }),
    cli: { args: [], example: 'runnel transactions --since 2026-12-01' },
    example: {
      input: { limit: 1 },
      output: {
        total: 3,
        transactions: [
          {
            txid: FUNDING_TXID,
            kind: 'channelOpen',
            inSat: '0',
            outSat: '100610',
            feeSat: '610',
            channels: [{ channelId: CHANNEL, shortChannelId: SCID }],
            confirmations: 6,
            blockHeight: 103,
            time: 1_795_000_000,
          },
        ],
      },
    },
  }),
  withdraw: method({
    summary: 'Send bitcoin from the on-chain wallet to one or more addresses',
    description:
      'Give an amount, or --all for the whole confirmed balance less the fee. The wallet keeps a fee reserve for ' +
      'closing channels: channel.fee_reserve_sat, or more while HTLCs are in flight. With ' +
      '--all, the reserve returns to the wallet as change, and is available again once it confirms. On the command ' +
      'line, the amount may be `all`, or come from a `bitcoin:` link.\n\n' +
      'One transaction can pay up to 1,000 recipients, each address once. In the API, give `recipients` in place of ' +
      '`address` and the amount. On the command line, add more addresses and amounts, or name a list with --file.',
    http: {
      method: 'POST',
      path: '/v1/wallet/withdraw',
      bodyLimitBytes: RECIPIENTS_BODY_BYTES,
      onlyReads: false,
      needsChain: true,
    },
    spends: { done: 'the transaction was sent', shownBy: '`runnel transactions`' },
    needs: 'all',
    input: z
      .strictObject({
        address: bitcoinAddress.optional().meta({ description: 'Bitcoin address to pay' }),
        amountSat: sat.optional().meta({ description: 'Amount to send' }),
        recipients: recipients.optional(),
        all: z.boolean().optional().meta({
          description: 'Send the whole confirmed balance or all chosen UTXOs, less the fee and the fee reserve',
        }),
        utxos: chosenUtxos,
        feeratePerKw: feeratePerKw
          .optional()
          .meta({ description: 'Feerate in sat/kw (default: the estimate for a 6-block target)' }),
        label: label.optional().meta({ description: 'Private label for the transaction' }),
        maxTotalSat: sat
          .optional()
          .meta({ description: 'Fail if the total amount plus the fee would exceed this limit' }),
        idempotencyKey: spendingKey,
      })
      .superRefine((input, { addIssue }) => {
        const refuse = (field: string, message: string): void => addIssue({ code: 'custom', path: [field], message });
        if (input.recipients !== undefined) {
          if ((input.address ?? input.amountSat) !== undefined || input.all === true)
            refuse(
              'recipients',
              'expected no address, amount or all beside recipients, which each have their own amount',
            );
        } else if (input.address === undefined) refuse('address', 'expected an address, or recipients');
        else if ((input.amountSat === undefined) !== (input.all === true))
          refuse('amountSat', 'expected either an amount or all, and not both');
      }),
    output: z.object({
      txid,
      numRecipients: count.optional().meta({ description: 'Present if the request had `recipients`' }),
      amountSat: sat.meta({ description: 'Amount sent, to all recipients together' }),
      feeSat: sat,
      unspendable: leftBehind,
      rawTransaction: hex,
      warning,
      reserveWarning,
    }),
    cli: {
      args: ['address', 'amountSat', 'recipients'],
      flags: { ...keyFlag, ...utxoFlag, feeratePerKw: '--feerate <feerate>' },
      example: `runnel withdraw ${ADDRESS} 50000`,
    },
    example: {
      input: { address: ADDRESS, amountSat: '50000' },
      output: { txid: FUNDING_TXID, amountSat: '50000', feeSat: '141', rawTransaction: '0200' },
    },
  }),
  consolidate: method({
    summary: 'Merge UTXOs of the on-chain wallet into one',
    description:
      'A transaction can spend at most 1,469 UTXOs, and each input adds to its fee, so consolidate while feerates ' +
      'are low. The node merges the smallest confirmed UTXOs first. It skips UTXOs that cost more to spend than they ' +
      'are worth, and keeps enough large UTXOs for the fee reserve. Consolidating reveals on chain that the UTXOs ' +
      'have the same owner.',
    http: { method: 'POST', path: '/v1/wallet/consolidate', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      belowSat: sat.optional().meta({ description: 'Merge only UTXOs below this amount' }),
      feeratePerKw: feeratePerKw
        .optional()
        .meta({ description: 'Feerate in sat/kw (default: the estimate for a 6-block target)' }),
      label: label.optional().meta({ description: 'Private label for the transaction' }),
    }),
    output: z.object({
      txid,
      numMerged: count.meta({ description: 'Number of UTXOs that the transaction spends' }),
      numLeft: count.meta({ description: 'Number of UTXOs that did not fit in the transaction' }),
      amountSat: sat.meta({ description: 'Amount of the new UTXO' }),
      feeSat: sat,
      rawTransaction: hex,
      warning,
    }),
    cli: {
      args: [],
      flags: { feeratePerKw: '--feerate <feerate>' },
      example: 'runnel consolidate --below 100000',
    },
    example: {
      input: { belowSat: '100000' },
      output: { txid: HASH, numMerged: 20, numLeft: 0, amountSat: '198581', feeSat: '1419', rawTransaction: '0200' },
    },
  }),
  bumpfee: method({
    summary: 'Raise the fee of an unconfirmed transaction, by RBF or CPFP',
    description:
      'Withdrawals, consolidations and sweeps are replaced by RBF. The extra fee comes from the change, or from the ' +
      'amount sent if you used --all.\n\n' +
      'A splice that this node initiated is replaced by RBF, for which the peer must be online. The extra fee comes ' +
      "from the splice's change output, or else from our channel balance.\n\n" +
      'The funding transaction of a dual-funded channel is replaced in the same way, by either side that contributed ' +
      'inputs.\n\n' +
      'A cooperative close is replaced by RBF if the peer supports option_simple_close and signs the replacement. ' +
      'This node then pays the whole fee. Other funding and closing transactions are fee-bumped by CPFP.\n\n' +
      'A deposit is fee-bumped by CPFP. The fee comes from the deposit alone, and may take at most half of it.',
    http: { method: 'POST', path: '/v1/wallet/bumpfee', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      txid: txidRef.meta({
        description: 'Txid of the unconfirmed transaction, or its first 4 or more digits',
      }),
      feeratePerKw: feeratePerKw
        .optional()
        .meta({ description: 'New feerate in sat/kw (default: the estimate for a 2-block target)' }),
      addUtxos,
    }),
    output: z.object({
      txid: txid.meta({ description: 'Id of the new transaction' }),
      kind: z.enum(['replacement', 'child']),
      bumpedTxid: txid.meta({
        description:
          'Transaction that was replaced (RBF) or spent (CPFP). This is the requested transaction or its latest ' +
          'descendant',
      }),
      feeSat: sat.meta({ description: 'Fee of the new transaction' }),
      rawTransaction: hex,
      warning,
      reserveWarning,
    }),
    cli: {
      args: ['txid'],
      flags: { feeratePerKw: '--feerate <feerate>' },
      example: `runnel bumpfee ${FUNDING_TXID} --feerate 2500`,
    },
    example: {
      input: { txid: FUNDING_TXID, feeratePerKw: 2500 },
      output: { txid: HASH, kind: 'child', bumpedTxid: FUNDING_TXID, feeSat: '2320', rawTransaction: '0200' },
    },
  }),
};
