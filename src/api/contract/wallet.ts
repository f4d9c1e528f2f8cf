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
import { history, pageEnd } from './lists.ts';
import { risk } from './risk.ts';

export const onchainBalance = z.object({
  confirmedSat: sat.meta({ description: 'Confirmed balance; `reservedForFeesSat` of it cannot be spent' }),
  unconfirmedSat: sat.meta({ description: 'Balance in transactions that wait for a block, such as change' }),
  immatureSat: sat.meta({ description: 'Balance from mining rewards younger than 100 blocks, not yet spendable' }),
  reservedSat: sat.meta({ description: 'Balance set aside for transactions that are being made' }),
  reservedForFeesSat: sat.meta({
    description: 'Part of the confirmed balance that the node keeps to pay fees when channels close',
  }),
  warning: z.string().optional().meta({ description: 'Present if the confirmed balance is too small for these fees' }),
});

const balance = z
  .object({
    onchain: onchainBalance,
    channels: z.object({
      localMsat: msat.meta({ description: 'Our balance in open channels' }),
      remoteMsat: msat.meta({ description: "The peers' balance in open channels" }),
      offeredHtlcsMsat: msat.meta({ description: 'Total of the HTLCs in flight that we offered' }),
      receivedHtlcsMsat: msat.meta({ description: 'Total of the HTLCs in flight that were offered to us' }),
      openingMsat: msat.meta({ description: 'Our balance in channels that are opening, and what pending splices add' }),
      closingMsat: msat.meta({ description: 'Our balance in channels that are closing, not yet in the wallet' }),
    }),
    risk: risk.optional(),
  })
  .meta({ id: 'Balance' });

const utxo = z
  .object({
    outpoint,
    amountSat: sat,
    address: z.string(),
    confirmations: count,
    reserved: z.boolean(),
  })
  .meta({ id: 'Utxo' });

export const transaction = z
  .object({
    txid,
    kind: z
      .enum(['deposit', 'withdrawal', 'channelOpen', 'channelClose', 'sweep', 'fee', 'spliceIn', 'spliceOut'])
      .meta({
        description:
          '`sweep`: it collected money from a closed channel. `fee`: it only paid fees, for itself or for another ' +
          'transaction',
      }),
    byTower: z.boolean().optional().meta({ description: "Present for a sweep that is a tower's penalty" }),
    inSat: sat.meta({ description: 'Amount that the wallet gained' }),
    outSat: sat.meta({ description: 'Amount that the wallet lost, with the fee and without change' }),
    feeSat: sat.optional().meta({
      description: 'Fee that this node paid. `inSat` and `outSat` have taken it into account. Absent if unknown',
    }),
    channels: z.array(z.object({ channelId, shortChannelId: shortChannelId.optional() })).meta({
      description: 'Channels of this node that the transaction opened, spliced or closed, or collected money from',
    }),
    streams: z
      .array(outpoint)
      .optional()
      .meta({ description: 'The same for stream channels. Absent if there are none' }),
    confirmations: count,
    blockHeight: blockHeight.optional(),
    ...withIso({
      time: unixSeconds.optional().meta({
        description: 'Time of the block, in Unix seconds; absent while no block holds the transaction',
      }),
    }),
    label: label.optional().meta({ description: 'Name that only you see' }),
  })
  .meta({ id: 'WalletTransaction' });

const warning = z.string().optional().meta({
  description: 'Present if the chain did not take the transaction yet; the node sends it again with each block',
});

export const walletMethods = {
  newaddress: method({
    summary: 'Make a new on-chain address to receive bitcoin',
    description:
      'After 10,000 addresses in a row that nobody has paid, the node gives these out again, the oldest first. So a ' +
      'restore from the seed finds every coin.',
    http: { method: 'POST', path: '/v1/wallet/addresses', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({
      address: z.string(),
      reused: z.boolean().optional().meta({ description: 'Present if the node has given this address out before' }),
    }),
    cli: { args: [], qr: 'address', example: 'runnel newaddress' },
    example: { input: {}, output: { address: ADDRESS } },
  }),
  balance: method({
    summary: 'Show the balances of the wallet and the channels, and the money at risk',
    http: { method: 'GET', path: '/v1/balance' },
    needs: ['read'],
    input: z.strictObject({
      risk: z
        .boolean()
        .optional()
        .meta({ description: 'Show the money at risk by its kind and by peer, with the limits' }),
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
    summary: 'List the unspent outputs of the on-chain wallet',
    http: { method: 'GET', path: '/v1/wallet/utxos' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ utxos: z.array(utxo) }),
    cli: { args: [], example: 'runnel utxos' },
    example: {
      input: {},
      output: {
        utxos: [{ outpoint: OUTPOINT, amountSat: '4899390', address: ADDRESS, confirmations: 6, reserved: false }],
      },
    },
  }),
  transactions: method({
    summary: 'List what came into the on-chain wallet and what left it',
    description:
      'The sum of what came in, minus the sum of what left, is the balance of the wallet. Replaced transactions and ' +
      'unconfirmed dual fundings are left out.',
    http: { method: 'GET', path: '/v1/wallet/transactions' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef.optional().meta({ description: 'Only transactions of this channel' }),
      ...history,
    }),
    output: z.object({ total: count, transactions: z.array(transaction), ...pageEnd }),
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
    summary: 'Send bitcoin from the on-chain wallet to an address',
    description:
      'Name an amount, or --all for the whole confirmed balance less the fee. The wallet keeps 10000 sat for each ' +
      'channel (100000 sat at most), or more while HTLCs are in flight, to pay fees when channels close. After ' +
      '--all this reserve is change, and counts again once it has confirmed. On the command line, the amount may be ' +
      '`all`, and a `bitcoin:` link gives the amount unless you name one.',
    http: { method: 'POST', path: '/v1/wallet/withdraw', onlyReads: false, needsChain: true },
    spends: { done: 'the transaction was sent', shownBy: '`runnel transactions`' },
    needs: 'all',
    input: z
      .strictObject({
        address: bitcoinAddress.meta({ description: 'Bitcoin address to pay' }),
        amountSat: sat.optional().meta({ description: 'Amount to send' }),
        all: z
          .boolean()
          .optional()
          .meta({ description: 'Send the whole confirmed balance, less the fee and what the wallet keeps' }),
        feeratePerKw: feeratePerKw
          .optional()
          .meta({ description: 'Feerate in sat per 1,000 weight units (default: an estimate for 6 blocks)' }),
        label: label.optional().meta({ description: 'Name for the transaction that only you see' }),
        maxTotalSat: sat.optional().meta({ description: 'Send nothing if amount and fee together would exceed this' }),
        idempotencyKey: spendingKey,
      })
      .refine((input) => (input.amountSat === undefined) === (input.all === true), {
        error: 'expected either an amount or all, and not both',
        path: ['amountSat'],
      }),
    output: z.object({ txid, amountSat: sat, feeSat: sat, rawTransaction: hex, warning, reserveWarning }),
    cli: {
      args: ['address', 'amountSat'],
      flags: { ...keyFlag, feeratePerKw: '--feerate <feerate>' },
      example: `runnel withdraw ${ADDRESS} 50000`,
    },
    example: {
      input: { address: ADDRESS, amountSat: '50000' },
      output: { txid: FUNDING_TXID, amountSat: '50000', feeSat: '141', rawTransaction: '0200' },
    },
  }),
  consolidate: method({
    summary: 'Merge coins of the on-chain wallet into one',
    description:
      'One transaction can spend at most 1,469 coins, and each costs a fee, so merge them while feerates are low. The ' +
      'smallest confirmed coins go first. Coins that are not worth their fee stay, and so do enough of the largest to ' +
      'pay fees when channels close. Everybody can see on the chain that the merged coins had one owner.',
    http: { method: 'POST', path: '/v1/wallet/consolidate', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      belowSat: sat.optional().meta({ description: 'Merge only coins below this amount' }),
      feeratePerKw: feeratePerKw
        .optional()
        .meta({ description: 'Feerate in sat per 1,000 weight units (default: an estimate for 6 blocks)' }),
      label: label.optional().meta({ description: 'Name for the transaction that only you see' }),
    }),
    output: z.object({
      txid,
      numMerged: count.meta({ description: 'Number of coins that the transaction spends' }),
      numLeft: count.meta({ description: 'Number of coins for which the transaction had no room' }),
      amountSat: sat.meta({ description: 'Amount of the new coin' }),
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
    summary: 'Raise the fee of a transaction that waits for a block, by RBF or CPFP',
    description:
      'A withdrawal is replaced by one that pays a higher fee, taken from its change (or, after --all, from the ' +
      'amount sent). So are transactions that merge coins, or collect money from a closed channel.\n\n' +
      'A splice that this node began is replaced together with the peer, which must be online. Its change pays the ' +
      'higher fee, or else our balance in the channel.\n\n' +
      'A dual funding is replaced likewise, by either side that has coins in it.\n\n' +
      'A cooperative close is replaced by one whose whole fee this node pays, if the peer has option_simple_close and ' +
      'signs it. For other transactions that fund or close a channel the node makes a second transaction, which ' +
      'spends an output of the first and pays for both (CPFP).',
    http: { method: 'POST', path: '/v1/wallet/bumpfee', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      txid: txidRef.meta({
        description: 'Transaction that waits for a block: its txid, or the first 4 or more digits',
      }),
      feeratePerKw: feeratePerKw
        .optional()
        .meta({ description: 'New feerate in sat per 1,000 weight units (default: an estimate for 2 blocks)' }),
    }),
    output: z.object({
      txid: txid.meta({ description: 'Id of the new transaction' }),
      kind: z.enum(['replacement', 'child']),
      bumpedTxid: txid.meta({
        description:
          'Transaction that the new one replaces or spends: the one named, or the last one that builds on it',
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
