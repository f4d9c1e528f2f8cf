/** Methods that open, show and close channels. */
import { z } from 'zod';
import {
  reserveWarning,
  slotsWarning,
  bitcoinAddress,
  channelId,
  channelRef,
  count,
  feeratePerKw,
  integer,
  msat,
  nodeRef,
  outpoint,
  payeeRule,
  sat,
  txid,
} from '../fields.ts';
import { method } from '../method.ts';
import { channelState } from './channel-state.ts';
import { channelDetail, channelSummary, journalEntry } from './channel-types.ts';
import { ADDRESS, BOB, CHANNEL, FUNDING_TXID, HASH, OUTPOINT, SCID, SECRET } from './examples.ts';
import { keyFlag, spendingKey } from './idempotency.ts';
import { channelFilters, skippedRows } from './lists.ts';
import { openingOptions, unsignedWarning } from './openings.ts';
import { dualFunding } from './pending-types.ts';
import { examplePolicy, setpolicy } from './policies.ts';
import { chosenUtxos, utxoFlag } from './utxo-choice.ts';

const exampleSummary = {
  channelId: CHANNEL,
  shortChannelId: SCID,
  nodeId: BOB,
  alias: 'bob',
  fundingOutpoint: OUTPOINT,
  state: 'normal',
  stateValue: {
    connection: 'online',
    lifecycle: 'normal',
    remoteCommitment: { awaitingRevocation: 'signedLast' },
    localCommitment: 'current',
    announcement: 'announced',
  },
  connection: 'online',
  opener: 'local',
  announced: true,
  capacitySat: '100000',
  localMsat: '98995500',
  remoteMsat: '1004500',
  spendableMsat: '96000000',
  receivableMsat: '4500',
  numHtlcs: 1,
} satisfies z.input<typeof channelSummary>;

const exampleLimits = {
  dustLimitSat: '354',
  channelReserveSat: '1000',
  maxHtlcValueInFlightMsat: '100000000',
  htlcMinimumMsat: '1',
  maxAcceptedHtlcs: 483,
  toSelfDelay: 144,
};

const exampleFollowing = { minPpm: 20, maxPpm: 500, step: 2, numSteps: 5, wantedStep: 3, nextChangeAt: 1_795_086_400 };

const exampleEntry = {
  sequence: 12,
  timeMs: 1_795_000_000_000,
  event: 'revoke_and_ack',
  wire: '0085',
  transitions: { remoteCommitment: 'signed' },
  htlcs: { 'offered 0': 'RCVD_ADD_REVOCATION' },
  text: '{"event":{"name":"revoke_and_ack","type":"message"},"sequence":12}',
  hash: CHANNEL,
};

const exampleDetail = {
  ...exampleSummary,
  feeratePerKw: 2500,
  fundingConfirmations: 6,
  minimumDepth: 3,
  commitments: {
    local: {
      commitmentNumber: 7,
      feeratePerKw: 2500,
      toLocalMsat: '98995500',
      toRemoteMsat: '1004500',
      numOfferedHtlcs: 0,
      numReceivedHtlcs: 0,
      txid: SECRET,
      feeSat: '2810',
      numTrimmed: 0,
      outputs: [
        {
          index: 0,
          kind: 'local_anchor',
          amountSat: '330',
          words: 'ours, for fee bumping by CPFP: we can spend it at once, anybody after 16 blocks',
        },
        {
          index: 1,
          kind: 'to_local',
          amountSat: '95525',
          words: 'ours: we can spend it after 144 blocks; with the revocation secret the peer can spend it at once',
        },
      ],
    },
    remote: {
      commitmentNumber: 8,
      feeratePerKw: 2500,
      toLocalMsat: '1004500',
      toRemoteMsat: '98995500',
      numOfferedHtlcs: 0,
      numReceivedHtlcs: 1,
      feeSat: '2810',
      numTrimmed: 1,
      outputs: [],
    },
  },
  limits: { local: exampleLimits, remote: { ...exampleLimits, maxHtlcValueInFlightMsat: '18446744073709551615' } },
  policies: { local: { ...examplePolicy, followsBalance: exampleFollowing }, remote: examplePolicy },
  htlcs: [
    {
      htlcId: '0',
      direction: 'offered',
      amountMsat: '250000',
      paymentHash: HASH,
      cltvExpiry: 151,
      state: 'RCVD_ADD_REVOCATION',
      inLocalCommitment: false,
      inRemoteCommitment: true,
    },
  ],
  journalTail: [exampleEntry],
} satisfies z.input<typeof channelDetail>;

const closeResult = channelSummary
  .extend({
    reserveWarning,
    closingTxid: txid.optional().meta({
      description: 'Txid of the closing transaction; present for a force close or a fee bump',
    }),
    raisedBy: z
      .object({ txid, kind: z.enum(['replacement', 'child']), feeSat: sat })
      .optional()
      .meta({
        description: 'RBF or CPFP transaction; present if `feeratePerKw` was set for an unconfirmed close',
      }),
    ifForced: z
      .object({
        delayBlocks: count.meta({
          description: 'CSV delay: blocks that our funds stay locked after a force close confirms',
        }),
        feeSat: sat.meta({
          description: 'Fee of the commitment transaction, excluding the fee to sweep our funds',
        }),
      })
      .optional()
      .meta({ description: 'Cost of a force close; present if the peer is offline' }),
  })
  .meta({ id: 'ChannelClose' });

export const channelsMethods = {
  open: method({
    summary: 'Open a channel with a peer',
    description:
      "Funds a channel from the on-chain wallet. If the node cannot find the peer's address, run `runnel connect` " +
      'first. The command returns once the funding transaction is broadcast. With --wait, it returns once the ' +
      'channel is usable, usually after 3 confirmations.\n\n' +
      `${payeeRule}`,
    http: { method: 'POST', path: '/v1/channels', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was funded', shownBy: '`runnel channels`' },
    needs: 'all',
    input: z
      .strictObject({
        nodeId: nodeRef,
        amountSat: sat.optional().meta({
          description: 'Our contribution, which is the whole capacity unless the channel is dual-funded',
        }),
        all: z.boolean().optional().meta({
          description:
            'Use the whole confirmed balance or all chosen UTXOs, less the fee and the fee reserve, up to the largest channel. Same as the amount `all`',
        }),
        utxos: chosenUtxos,
        maxTotalSat: sat
          .optional()
          .meta({ description: 'Fail if the amount plus the estimated fee would exceed this limit' }),
        pushMsat: msat.optional().meta({ description: 'Part of the capacity to give to the peer (default: 0)' }),
        private: z
          .boolean()
          .optional()
          .meta({ description: 'Do not announce the channel to the network: others cannot route payments through it' }),
        ...openingOptions,
        feeratePerKw: feeratePerKw.optional().meta({
          description: 'Feerate of the funding transaction, in sat/kw (default: the estimate for a 6-block target)',
        }),
        idempotencyKey: spendingKey,
      })
      .refine((input) => (input.amountSat === undefined) === (input.all === true), {
        error: 'expected either an amount or all, and not both',
        path: ['amountSat'],
      }),
    output: z.object({
      channelId,
      amountSat: sat.optional().meta({ description: 'Our contribution; present if the call gave `all`' }),
      fundingOutpoint: outpoint,
      fundingTxid: txid,
      dualFunding: dualFunding.optional(),
      warning: unsignedWarning,
      reserveWarning,
      slotsWarning,
    }),
    cli: {
      args: ['nodeId', 'amountSat'],
      flags: {
        pushMsat: '--push-msat <msat>',
        feeratePerKw: '--feerate <feerate>',
        closeTo: '--close-to <address>',
        ...keyFlag,
        ...utxoFlag,
      },
      example: `runnel open ${BOB} 100000`,
    },
    example: {
      input: { nodeId: BOB, amountSat: '100000', pushMsat: '1000000' },
      output: { channelId: CHANNEL, fundingOutpoint: OUTPOINT, fundingTxid: FUNDING_TXID },
    },
  }),
  channels: method({
    summary: 'List the channels, with their outbound and inbound liquidity',
    http: { method: 'GET', path: '/v1/channels' },
    needs: ['read'],
    input: z.strictObject({
      nodeId: nodeRef.optional().meta({ description: 'Only channels with this peer' }),
      state: channelState.optional().meta({ description: 'Only channels in this state' }),
      closed: z.boolean().optional().meta({ description: 'Include closed channels' }),
      ...channelFilters,
    }),
    output: z.object({
      channels: z.array(channelSummary),
      ...skippedRows,
      total: count
        .optional()
        .meta({ description: 'With `limit`, `offset`, `search` or `attention`: the number of channels that match' }),
      numNeedingAttention: count.optional().meta({ description: 'Number of matching channels that need attention' }),
    }),
    cli: { args: [], example: 'runnel channels' },
    example: { input: {}, output: { channels: [exampleSummary] } },
  }),
  channel: method({
    summary: 'Show one channel',
    description:
      "Shows the channel's states, commitment transactions, HTLCs, limits, fees and latest journal entries. For a " +
      'closing channel, it also shows the reason for the close, and the closing and sweep transactions. The ' +
      'command prints only a summary unless --verbose is set.',
    http: { method: 'GET', path: '/v1/channels/{channel}' },
    needs: ['read'],
    input: z.strictObject({ channel: channelRef }),
    output: channelDetail,
    cli: { args: ['channel'], example: `runnel channel ${SCID}` },
    example: { input: { channel: SCID }, output: exampleDetail },
  }),
  journal: method({
    summary: "Read a channel's journal: everything that ever happened to it",
    description:
      'Each entry records an event or a peer message, the resulting changes, and the hash of the previous entry. ' +
      '`runnel moment` shows the whole channel as it was after an entry.',
    http: { method: 'GET', path: '/v1/channels/{channel}/journal' },
    needs: ['read'],
    input: z.strictObject({
      channel: channelRef,
      from: count.optional().meta({ description: 'Number of the first entry to show (default: 0)' }),
      limit: integer(1, 1_000).optional().meta({ description: 'Maximum number of entries to show (default: 100)' }),
      decode: z.boolean().optional().meta({ description: 'Show the fields of each event and message' }),
    }),
    output: z.object({
      channelId,
      first: count.meta({ description: 'Number of the oldest entry that is still in the journal' }),
      total: count.meta({ description: 'Number of entries ever written' }),
      ...skippedRows,
      entries: z.array(journalEntry),
    }),
    cli: { args: ['channel'], example: `runnel journal ${SCID} --from 10 --limit 20` },
    example: {
      input: { channel: SCID, from: 12, limit: 1 },
      output: { channelId: CHANNEL, first: 0, total: 40, entries: [exampleEntry] },
    },
  }),
  setpolicy,
  close: method({
    summary: 'Close a channel cooperatively, or force close it',
    description:
      'Starts a cooperative close and returns. The close completes once the peer is online, no HTLC is in flight, ' +
      'and any pending splice is locked. With --wait, the command returns once the closing transaction confirms.\n\n' +
      'If the peer supports option_simple_close, the side that requests the close pays the fee. Otherwise the ' +
      'channel opener pays.\n\n' +
      'With --force, the node broadcasts its commitment transaction. This costs more than a cooperative close, and ' +
      "locks our funds for the channel's CSV delay (often 144 blocks, about a day).\n\n" +
      'If the channel is already closing, --feerate raises the fee. During negotiation, the node proposes the new ' +
      'fee if it can be the side that pays. Once the closing transaction is broadcast, --feerate works like ' +
      '`bumpfee`.',
    http: { method: 'POST', path: '/v1/channels/{channel}/close', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef,
        address: bitcoinAddress
          .optional()
          .meta({ description: "Bitcoin address that receives our balance (default: the node's wallet)" }),
        feeratePerKw: feeratePerKw.optional().meta({
          description: 'Feerate of the closing transaction, in sat/kw (default: the estimate for a 6-block target)',
        }),
        force: z
          .boolean()
          .optional()
          .meta({ description: 'Force close: broadcast our commitment, and wait for the CSV delay' }),
        breakLease: z
          .boolean()
          .optional()
          .meta({ description: 'Close a channel that this node sold, even though its lease has not expired' }),
      })
      .refine(({ force, address }) => force !== true || address === undefined, {
        error: "expected no address together with force: a force close always pays to the node's wallet",
        path: ['address'],
      })
      .refine(({ force, feeratePerKw: given }) => force !== true || given === undefined, {
        error:
          'expected no feerate together with force: the node raises the fee of its commitment transaction ' +
          'automatically',
        path: ['feeratePerKw'],
      }),
    output: closeResult,
    cli: { args: ['channel'], flags: { feeratePerKw: '--feerate <feerate>' }, example: `runnel close ${SCID}` },
    example: { input: { channel: SCID, address: ADDRESS }, output: { ...exampleSummary, state: 'shuttingDown' } },
  }),
};
