/** Describes a channel, its HTLCs, its commitments and its journal in the API. */
import { z } from 'zod';
import {
  blockHeight,
  channelId,
  commitmentNumber,
  count,
  hash32,
  hex,
  integer,
  limitMsat,
  limitSat,
  msat,
  nodeId,
  outpoint,
  paymentHash,
  sat,
  shortChannelId,
  signedSat,
  stateValue,
  txid,
  u16,
  u64,
  unixMs,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { channelState, connectionState } from './channel-state.ts';
import { closingNode, why } from './closing-types.ts';
import { dualFunding, fundingAttempt, pendingChannel, pendingClosing } from './pending-types.ts';
import { localPolicy, policy } from './policies.ts';

// Describes a channel's pending splice, and the funding outputs that earlier splices have spent.

const feerate = integer(0, 0xffff_ffff);

export const spliceState = z.enum(['signing', 'unconfirmed', 'confirming', 'locking']).meta({
  id: 'SpliceState',
  description:
    '`signing`: the latest attempt is not fully signed, and the channel is quiescent. `unconfirmed`: the splice has ' +
    'no confirmation yet. `confirming`: the splice needs more confirmations. `locking`: this node has sent ' +
    "`splice_locked`, and waits for the peer's",
});

const changes = {
  localChangeSat: signedSat.meta({ description: 'Amount by which the splice changes our balance' }),
  remoteChangeSat: signedSat.meta({ description: "Amount by which the splice changes the peer's balance" }),
  ownFeeSat: sat.meta({ description: "This node's share of the splice fee" }),
};

/** Events say this much of a pending splice. */
export const spliceProgress = z
  .object({
    state: spliceState,
    txid: txid.meta({
      description:
        'Txid of the confirmed attempt, or of the latest attempt if none has confirmed. The amounts refer to this ' +
        'transaction',
    }),
    initiator: z.enum(['local', 'remote']),
    capacitySat: sat.meta({ description: 'Capacity of the channel once the splice is locked' }),
    ...changes,
    confirmations: count,
  })
  .meta({ id: 'SpliceProgress' });

export const pendingSplice = spliceProgress
  .extend({
    confirmationsNeeded: count.meta({
      description: 'Confirmations after which this node locks the splice; the peer may wait for more',
    }),
    attempts: z
      .array(fundingAttempt)
      .meta({ description: 'The splice and its RBF attempts, oldest first. Any one of them may confirm' }),
    leastFeeratePerKw: feerate.optional().meta({
      description: 'Minimum feerate for an RBF attempt, in sat/kw; absent if `bumpfee` cannot replace the splice',
    }),
    text: z.string().meta({ description: 'Human-readable status of the splice' }),
  })
  .meta({
    id: 'PendingSplice',
    description: 'A splice that is not locked yet. The channel still has its old capacity',
  });

const formerFunding = z
  .object({
    fundingOutpoint: outpoint,
    shortChannelId: shortChannelId.optional(),
    capacitySat: sat,
    spliceTxid: txid.meta({ description: 'Splice transaction that spent this funding output' }),
    ...changes,
  })
  .meta({ id: 'FormerFunding' });

// Describes the fields of a wire message, or of an event in a channel's journal.

const unit = z.enum(['sat', 'msat']);

const decodedField = z
  .object({
    name: z.string().meta({ description: 'Name of the field as in the BOLTs, or its position in a list' }),
    type: z.enum(['amount', 'hex', 'number', 'text', 'list']),
    value: z.string().meta({ description: 'Human-readable value; for a list, its length' }),
    unit: unit.optional().meta({ description: 'Unit of an amount' }),
    get fields(): z.ZodOptional<z.ZodArray<typeof decodedField>> {
      return z.array(decodedField).optional();
    },
  })
  .meta({
    id: 'DecodedField',
    description:
      'A field of a message or event. The items of a list and the members of a compound field are in `fields`',
  });

export const decoded = z
  .object({
    name: z.string().meta({ description: 'Name of the message or of the event' }),
    bolt: z.string().optional().meta({ description: 'BOLT that defines the message; absent for an event' }),
    fields: z.array(decodedField),
  })
  .meta({ id: 'Decoded' });

// Describes a channel's commitment transactions in the API.

const commitmentOutput = z
  .object({
    index: count.meta({ description: 'Index of the output in the transaction' }),
    kind: z
      .enum([
        'to_local',
        'to_remote',
        'local_anchor',
        'remote_anchor',
        'shared_anchor',
        'offered_htlc',
        'received_htlc',
      ])
      .meta({ description: 'Kind of output as BOLT 3 names it; local is the side that can broadcast this commitment' }),
    amountSat: sat,
    words: z.string().meta({ description: 'Who can spend the output, and when' }),
    htlcId: u64.optional(),
    paymentHash: paymentHash.optional(),
    cltvExpiry: blockHeight.optional(),
  })
  .meta({ id: 'CommitmentOutput' });

const commitment = z
  .object({
    commitmentNumber,
    feeratePerKw: integer(0, 0xffff_ffff),
    toLocalMsat: msat.meta({ description: 'Balance of the side that can broadcast this commitment' }),
    toRemoteMsat: msat.meta({ description: 'Balance of the other side' }),
    numOfferedHtlcs: count.meta({ description: 'HTLCs offered by the side that can broadcast this commitment' }),
    numReceivedHtlcs: count.meta({ description: 'HTLCs received by the side that can broadcast this commitment' }),
    txid: txid.optional(),
    feeSat: sat.meta({ description: 'Fee of the transaction, including HTLCs that are too small for an output' }),
    numTrimmed: count.meta({ description: 'Number of HTLCs that are too small for an output' }),
    outputs: z.array(commitmentOutput).meta({ description: 'Outputs in the order of the transaction' }),
  })
  .meta({ id: 'Commitment' });

export const commitments = z.object({
  local: commitment.meta({ description: 'Our commitment transaction: a force close broadcasts it' }),
  remote: commitment.meta({ description: "The peer's commitment transaction that we signed last" }),
});

export const channelSummary = z
  .object({
    channelId,
    shortChannelId: shortChannelId.optional(),
    localScidAlias: shortChannelId
      .optional()
      .meta({ description: 'SCID alias that we assigned; we accept it in requests to forward over this channel' }),
    remoteScidAlias: shortChannelId.optional().meta({
      description: 'SCID alias that the peer assigned; our invoices use it in route hints',
    }),
    zeroConf: z
      .enum(['unconfirmed', 'missing', 'confirmed'])
      .optional()
      .meta({
        description:
          'Status of the funding transaction of a zero-conf channel. `missing` means that it is neither confirmed ' +
          'nor in the mempool',
      }),
    nodeId: nodeId.meta({ description: "The peer's node id" }),
    alias: z.string().optional().meta({ description: "The peer's alias" }),
    fundingOutpoint: outpoint
      .optional()
      .meta({ description: 'Output that funds the channel; absent until the funding transaction exists' }),
    state: channelState,
    stateValue,
    connection: connectionState,
    paused: z
      .boolean()
      .optional()
      .meta({
        description:
          'True while the channel is quiescent (for example during a splice) or `waitsForFunding` is set; otherwise ' +
          'absent',
      }),
    waitsForFunding: z
      .boolean()
      .optional()
      .meta({
        description:
          'True while an open channel accepts no payments because its funding output is unavailable, for example after ' +
          'a reorg; otherwise absent',
      }),
    doubt: z
      .enum(['unconfirmed', 'suspect'])
      .optional()
      .meta({
        description:
          'Present while the channel is unverified, meaning that its stored state may be stale: `unconfirmed` after an ' +
          'unclean shutdown, `suspect` if there is evidence of data loss',
      }),
    opener: z.enum(['local', 'remote']),
    dualFunding: dualFunding.optional(),
    announced: z
      .boolean()
      .meta({ description: 'Whether the channel is public; false for a private (unannounced) channel' }),
    capacitySat: sat,
    localMsat: msat.meta({ description: 'Our balance, excluding HTLCs in flight' }),
    remoteMsat: msat.meta({ description: "The peer's balance, excluding HTLCs in flight" }),
    spendableMsat: msat.meta({
      description: 'Outbound liquidity: our balance less the channel reserve and fees, capped by the HTLC limits',
    }),
    receivableMsat: msat.meta({ description: 'Inbound liquidity: the amount that the peer can send now' }),
    alarms: z
      .array(z.string())
      .optional()
      .meta({ description: "The codes of the channel's alarms; only `channels` sets this" }),
    forwarding: z
      .enum(['off'])
      .optional()
      .meta({ description: 'Present if the owner has switched forwarding off; only `channels` sets this' }),
    numHtlcs: count,
    splice: pendingSplice.optional(),
    error: z.string().optional().meta({ description: 'Why the channel failed or is frozen' }),
    closing: pendingClosing.optional().meta({ description: 'Transaction that closes the channel, once it exists' }),
    limboSat: sat.optional().meta({ description: 'Our funds in a closing channel that are not yet in the wallet' }),
  })
  .meta({ id: 'Channel' });

const limits = z
  .object({
    dustLimitSat: limitSat,
    channelReserveSat: limitSat.meta({ description: 'Balance that the other side must always keep' }),
    maxHtlcValueInFlightMsat: limitMsat.meta({
      description: '21 million bitcoin or more means that there is no limit',
    }),
    htlcMinimumMsat: limitMsat,
    maxAcceptedHtlcs: u16,
    maxHtlcOutputs: u16
      .optional()
      .meta({ description: 'How many of those HTLCs may be above the dust limit; absent if all may' }),
    toSelfDelay: u16.meta({
      description:
        'CSV delay: blocks that the other side must wait for its own funds after it force closes the channel',
    }),
  })
  .meta({
    id: 'ChannelLimits',
    description: 'Limits that one side set for the other when the channel was opened (BOLT 2)',
  });

export const htlc = z
  .object({
    htlcId: u64,
    direction: z.enum(['offered', 'received']),
    amountMsat: msat,
    paymentHash,
    cltvExpiry: blockHeight,
    state: z.string().meta({ description: 'State of the HTLC, such as SENT_ADD_COMMIT' }),
    inLocalCommitment: z.boolean(),
    inRemoteCommitment: z.boolean(),
  })
  .meta({ id: 'Htlc' });

export const journalEntry = z
  .object({
    sequence: count.meta({ description: "Number of the entry in the channel's journal, counted from 0 without gaps" }),
    ...withIso({ timeMs: unixMs.meta({ description: "Unix time in milliseconds by the node's clock" }) }),
    event: z.string().meta({ description: "What happened: the name of the peer's message, or of an event" }),
    sent: z
      .array(z.string())
      .optional()
      .meta({ description: 'Names of the signed messages that we sent in this entry' }),
    wire: hex.optional().meta({
      description:
        "The peer's message in hex. Onions, error packets, fulfillment payloads and attribution data are replaced " +
        'by their SHA256, followed by the byte d1 and zero padding.',
    }),
    decoded: decoded
      .optional()
      .meta({ description: 'Decoded fields of the event or message; present if `decode` was set' }),
    transitions: z
      .record(z.string(), stateValue)
      .meta({ description: 'Regions of the channel statechart that changed, each with its new state' }),
    htlcs: z
      .record(z.string(), z.string().nullable())
      .meta({ description: 'HTLCs that changed, each with its new state; null for an HTLC that was removed' }),
    text: z.string().meta({ description: 'The whole entry as JSON, exactly as it is hashed' }),
    hash: hash32.meta({
      description: 'SHA256 of the previous entry’s hash (zeros for the first entry) followed by the text',
    }),
  })
  .meta({ id: 'JournalEntry' });

export const channelDetail = channelSummary
  .extend({
    feeratePerKw: integer(0, 0xffff_ffff),
    fundingConfirmations: count,
    formerFundings: z
      .array(formerFunding)
      .optional()
      .meta({ description: 'Earlier funding outputs that splices have spent, oldest first; absent if there are none' }),
    channelType: z
      .array(z.string())
      .optional()
      .meta({ description: 'Features that make up the channel type (BOLT 2)' }),
    closeTo: z
      .object({ local: z.string().optional(), remote: z.string().optional() })
      .optional()
      .meta({ description: "Each side's upfront shutdown script, as an address" }),
    minimumDepth: count.meta({
      description: 'Confirmations that the funding transaction needs before the channel can be used',
    }),
    commitments: commitments.optional().meta({ description: 'Absent until both first commitments are signed' }),
    limits: z.object({ local: limits, remote: limits.optional() }),
    policies: z.object({ local: localPolicy, remote: policy.optional() }),
    htlcs: z.array(htlc),
    cover: z
      .object({
        covered: z.boolean(),
        towers: z.array(z.object({ name: z.string(), own: z.boolean() })).meta({
          description: 'Watchtowers that are reachable, working, and able to punish a breach of this channel',
        }),
        text: z.string().meta({ description: 'Human-readable summary in one line' }),
      })
      .optional()
      .meta({
        description:
          'Whether a watchtower or a validating signer protects the channel; absent once a spend of the funding output has confirmed',
      }),
    closingTxid: txid.optional().meta({ description: 'Confirmed transaction that spends the funding output' }),
    pending: pendingChannel
      .optional()
      .meta({ description: 'Progress of the pending open or close; absent if the channel is open or abandoned' }),
    why: why.optional().meta({ description: 'Why the channel failed, is closing or was closed' }),
    closingTree: closingNode.optional().meta({
      description: 'Tree of the funding transaction and its descendants; present once a closing transaction exists',
    }),
    journalTail: z.array(journalEntry).meta({ description: 'Last 10 entries of the journal, oldest first' }),
    closedMatches: z
      .array(channelId)
      .optional()
      .meta({ description: 'Closed channels that the given peer matches too, newest first' }),
  })
  .meta({ id: 'ChannelDetail' });
