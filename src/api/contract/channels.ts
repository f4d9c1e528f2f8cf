/** Methods that open, show and close channels, and set their fees. */
import { z } from 'zod';
import {
  reserveWarning,
  bitcoinAddress,
  channelId,
  channelRef,
  count,
  feeBaseMsat,
  feeratePerKw,
  integer,
  msat,
  nodeRef,
  outpoint,
  payeeRule,
  sat,
  shortChannelId,
  txid,
} from '../fields.ts';
import { method } from '../method.ts';
import { channelState } from './channel-state.ts';
import { channelDetail, channelSummary, journalEntry, localPolicy } from './channel-types.ts';
import { ADDRESS, BOB, CHANNEL, FUNDING_TXID, HASH, OUTPOINT, SCID, SECRET } from './examples.ts';
import { keyFlag, spendingKey } from './idempotency.ts';
import { openingOptions, unsignedWarning } from './openings.ts';
import { dualFunding } from './pending-types.ts';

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

const examplePolicy = {
  feeBaseMsat: '1000',
  feeProportionalMillionths: 100,
  cltvExpiryDelta: 40,
  htlcMinimumMsat: '1',
  htlcMaximumMsat: '100000000',
  disabled: false,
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
          words: 'ours, to raise the fee with; anybody can spend it after 16 blocks',
        },
        {
          index: 1,
          kind: 'to_local',
          amountSat: '95525',
          words: 'ours after 144 blocks; with the revocation secret the peer can take it at once',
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

const ppm = integer(0, 1_000_000);

const closeResult = channelSummary
  .extend({
    reserveWarning,
    closingTxid: txid.optional().meta({
      description:
        'Present for a force close, and if the fee of a waiting transaction was raised: the transaction that ' +
        'closes the channel',
    }),
    raisedBy: z
      .object({ txid, kind: z.enum(['replacement', 'child']), feeSat: sat })
      .optional()
      .meta({
        description:
          'Transaction that raises the fee of the closing transaction; present if `feeratePerKw` was set while ' +
          'that waited for a block',
      }),
    ifForced: z
      .object({
        delayBlocks: count.meta({
          description: 'Blocks that our money stays locked after a force close is in a block',
        }),
        feeSat: sat.meta({
          description: 'Fee of the commitment transaction; the fee to collect our money comes on top',
        }),
      })
      .optional()
      .meta({ description: 'Present if the peer is offline: what a force close would cost' }),
  })
  .meta({ id: 'ChannelClose' });

export const channelsMethods = {
  open: method({
    summary: 'Open a channel with a peer',
    description:
      'A peer that the node cannot find by its id needs `runnel connect` with its address first. ' +
      'The amount moves from the on-chain wallet into the channel, ' +
      'and stays yours. The command returns once the funding transaction is broadcast. The channel can be used after ' +
      `some confirmations, usually 3, and --wait returns only then.\n\n${payeeRule}`,
    http: { method: 'POST', path: '/v1/channels', onlyReads: false, needsChain: true },
    spends: { done: 'the channel was funded', shownBy: '`runnel channels`' },
    needs: 'all',
    input: z.strictObject({
      nodeId: nodeRef,
      amountSat: sat.meta({
        description: 'Amount that we put in: the whole capacity, unless the peer adds to a dual funding',
      }),
      pushMsat: msat.optional().meta({ description: 'Part of the capacity to give to the peer (default: 0)' }),
      private: z
        .boolean()
        .optional()
        .meta({ description: 'Do not announce the channel to the network: others cannot route payments through it' }),
      ...openingOptions,
      feeratePerKw: feeratePerKw.optional().meta({
        description:
          'Feerate of the funding transaction, in sat per 1,000 weight units (default: an estimate for 6 blocks)',
      }),
      idempotencyKey: spendingKey,
    }),
    output: z.object({
      channelId,
      fundingOutpoint: outpoint,
      fundingTxid: txid,
      dualFunding: dualFunding.optional(),
      warning: unsignedWarning,
      reserveWarning,
    }),
    cli: {
      args: ['nodeId', 'amountSat'],
      flags: {
        pushMsat: '--push-msat <msat>',
        feeratePerKw: '--feerate <feerate>',
        closeTo: '--close-to <address>',
        ...keyFlag,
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
    }),
    output: z.object({ channels: z.array(channelSummary) }),
    cli: { args: [], example: 'runnel channels' },
    example: { input: {}, output: { channels: [exampleSummary] } },
  }),
  channel: method({
    summary: 'Show everything about one channel',
    description:
      'Shows its states, commitment transactions, HTLCs, limits, fees and the last entries of its journal. For a ' +
      'channel that closes, it also shows why, and each transaction on the way back to the wallet.',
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
      'Each entry holds one event or one message of the peer, what it changed, and the hash of the entry before. ' +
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
      first: count.meta({ description: 'Number of the oldest entry that the journal still holds' }),
      total: count.meta({ description: 'Number of entries ever written' }),
      entries: z.array(journalEntry),
    }),
    cli: { args: ['channel'], example: `runnel journal ${SCID} --from 10 --limit 20` },
    example: {
      input: { channel: SCID, from: 12, limit: 1 },
      output: { channelId: CHANNEL, first: 0, total: 40, entries: [exampleEntry] },
    },
  }),
  setpolicy: method({
    summary: 'Set the fees for forwarding payments through our channels',
    description:
      'Sets one channel, or all present channels if none is named. Options that are left out keep their values. ' +
      'New channels start with the [policy] of runneld.toml.\n\n' +
      'With --follow-balance the proportional fee moves between --min-ppm and --max-ppm: the less of the channel ' +
      'is on our side, the higher the fee. --ppm sets a fixed fee again. In the API, `followBalance: false` ' +
      'without a new fee fixes the present one.',
    http: { method: 'POST', path: '/v1/policy', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef.optional().meta({ description: 'Channel to set (default: all)' }),
        feeBaseMsat: feeBaseMsat.optional().meta({ description: 'Flat fee for each forwarded payment part' }),
        feeProportionalMillionths: ppm
          .optional()
          .meta({ description: 'Proportional fee, in millionths of the forwarded amount' }),
        // The configuration has the same limit. With fewer blocks, an HTLC could be lost between its incoming and its
        // outgoing side.
        cltvExpiryDelta: integer(34, 2_016)
          .optional()
          .meta({ description: 'Blocks between the expiries of the incoming and the outgoing HTLC, 34 to 2016' }),
        followBalance: z
          .boolean()
          .optional()
          .meta({ description: 'Let the proportional fee follow the balance, between --min-ppm and --max-ppm' }),
        minPpm: ppm.optional().meta({
          description:
            'With --follow-balance: lowest proportional fee, charged while nearly all of the channel is on our side',
        }),
        maxPpm: ppm.optional().meta({
          description: 'With --follow-balance: highest proportional fee, charged while nearly nothing is on our side',
        }),
      })
      .refine(
        ({ followBalance, feeProportionalMillionths }) =>
          followBalance !== true || feeProportionalMillionths === undefined,
        {
          error: 'expected no fixed fee together with followBalance, which sets the fee itself',
          path: ['feeProportionalMillionths'],
        },
      )
      .refine(({ followBalance, minPpm, maxPpm }) => followBalance === true || (minPpm ?? maxPpm) === undefined, {
        error: 'needed with minPpm and maxPpm',
        path: ['followBalance'],
      }),
    output: z.object({
      channels: z.array(z.object({ channelId, shortChannelId: shortChannelId.optional(), policy: localPolicy })),
    }),
    cli: {
      args: ['channel'],
      flags: {
        feeBaseMsat: '--base-msat <msat>',
        feeProportionalMillionths: '--ppm <millionths>',
        cltvExpiryDelta: '--cltv-delta <blocks>',
        minPpm: '--min-ppm <millionths>',
        maxPpm: '--max-ppm <millionths>',
      },
      example: `runnel setpolicy ${SCID} --base-msat 1000 --ppm 100 --cltv-delta 40`,
    },
    example: {
      input: { channel: SCID, feeBaseMsat: '1000', feeProportionalMillionths: 100, cltvExpiryDelta: 40 },
      output: { channels: [{ channelId: CHANNEL, shortChannelId: SCID, policy: examplePolicy }] },
    },
  }),
  close: method({
    summary: 'Close a channel cooperatively, or force close it',
    description:
      'Starts a cooperative close and returns. The close completes once the peer is online and no HTLC is in flight; ' +
      'our money is then in the wallet at once. --wait returns once the closing transaction is in a block.\n\n' +
      'A pending splice must be locked before the close goes on.\n\n' +
      'If the peer has option_simple_close, the side that asks for the close pays its fee. Otherwise the side that ' +
      'opened the channel does.\n\n' +
      'With --force the node closes the channel without the peer, by its own commitment transaction. This costs ' +
      'more, and our money stays locked for a number of blocks that was agreed on when the channel was opened ' +
      '(often 144, a day).\n\n' +
      'A channel that is closing already: with --feerate, `close` raises the fee. While both sides still ' +
      'negotiate, it makes a new offer, if this node can pay the fee. While the closing transaction waits for a ' +
      'block, it works like `bumpfee`.',
    http: { method: 'POST', path: '/v1/channels/{channel}/close', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z
      .strictObject({
        channel: channelRef,
        address: bitcoinAddress
          .optional()
          .meta({ description: "Bitcoin address that receives our balance (default: the node's wallet)" }),
        feeratePerKw: feeratePerKw.optional().meta({
          description:
            'Feerate of the closing transaction, in sat per 1,000 weight units (default: an estimate for 6 blocks)',
        }),
        force: z
          .boolean()
          .optional()
          .meta({ description: 'Close without the peer; our money stays locked for longer' }),
        breakLease: z
          .boolean()
          .optional()
          .meta({ description: 'Close a channel that this node has sold, although its lease has not ended' }),
      })
      .refine(({ force, address }) => force !== true || address === undefined, {
        error: "expected no address together with force: a force close always pays to the node's wallet",
        path: ['address'],
      })
      .refine(({ force, feeratePerKw: given }) => force !== true || given === undefined, {
        error:
          'expected no feerate together with force: the node raises the fee of its commitment transaction by itself',
        path: ['feeratePerKw'],
      }),
    output: closeResult,
    cli: { args: ['channel'], flags: { feeratePerKw: '--feerate <feerate>' }, example: `runnel close ${SCID}` },
    example: { input: { channel: SCID, address: ADDRESS }, output: { ...exampleSummary, state: 'shuttingDown' } },
  }),
};
