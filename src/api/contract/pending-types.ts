/** Describes channels that open or close, and their outputs on chain. */
import { z } from 'zod';
import {
  blockHeight,
  channelId,
  count,
  integer,
  msat,
  nodeId,
  outpoint,
  paymentHash,
  sat,
  shortChannelId,
  txid,
  u64,
  unixMs,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { channelState } from './channel-state.ts';

const blocksLeft = count.meta({ description: 'Blocks until then' });
const text = z.string().meta({ description: 'The same in words' });

export const pendingTransaction = z
  .object({
    txid,
    feeratePerKw: integer(0, 0xffff_ffff).meta({ description: 'Feerate in sat per 1,000 weight units' }),
    feeSat: sat,
    sinceHeight: blockHeight
      .optional()
      .meta({ description: 'Block height at which the node first tried to spend the same outputs' }),
  })
  .meta({ id: 'PendingTransaction', description: 'A transaction of this node that waits for a block' });

export const waitingTransaction = z
  .object({
    txid,
    kind: z.enum(['withdrawal', 'deposit']),
    amountSat: sat.meta({ description: 'Amount that left the wallet, without the fee, or that arrives' }),
    feeSat: sat.optional(),
  })
  .meta({ id: 'WaitingTransaction', description: 'A transaction of the on-chain wallet that waits for a block' });

/** The kinds of output that BOLT 5 distinguishes; see `OutputKind`. */
export const outputKind = z
  .enum([
    'to_local',
    'second_stage',
    'to_remote',
    'anchor',
    'htlc',
    'no_output',
    'revoked_to_local',
    'revoked_htlc',
    'revoked_second_stage',
  ])
  .meta({ id: 'OutputKind' });

/** The states of the outputs' statecharts. */
export const outputState = z
  .enum([
    'unconfirmed',
    'waiting',
    'claimable',
    'expired',
    'claimed',
    'claimBuried',
    'taken',
    'takeBuried',
    'buried',
    'resolved',
  ])
  .meta({ id: 'OutputState' });

/** The statechart that resolves an output. `runnel statechart` draws it by this name. */
export const outputChart = z
  .enum(['balance-output', 'htlc-output', 'revoked-output', 'anchor-output', 'no-output'])
  .meta({ id: 'OutputChart' });

export const pendingOutput = z
  .object({
    kind: outputKind,
    chart: outputChart,
    state: outputState,
    outpoint: outpoint.optional().meta({ description: 'Absent for an HTLC that is too small for an output' }),
    amountSat: sat,
    htlc: z
      .object({
        htlcId: u64,
        direction: z.enum(['offered', 'received']),
        amountMsat: msat,
        paymentHash,
        cltvExpiry: blockHeight,
        preimageKnown: z.boolean(),
      })
      .optional()
      .meta({ description: 'HTLC that the output pays out' }),
    holder: z
      .enum(['us', 'peer', 'nobody'])
      .meta({ description: 'Who spent the output, by a transaction in a block; `nobody` while it is unspent' }),
    account: z.enum(['limbo', 'recovered', 'lost', 'none']).meta({
      description:
        '`limbo`: due to us and not yet in the wallet. `recovered`: in the wallet. `lost`: was due to us. ' +
        '`none`: not ours',
    }),
    isContested: z
      .boolean()
      .optional()
      .meta({ description: 'For an output in limbo: whether the peer may take it before we do' }),
    waitsFor: z.enum(['transaction', 'delay', 'expiry', 'preimage', 'block', 'depth', 'nothing']).meta({
      description:
        'What must happen next. `transaction`: its transaction gets into a block. `delay`: its delay ends. ' +
        '`expiry`: its HTLC expires. `preimage`: the preimage becomes known. `block`: our transaction that spends ' +
        'it gets into a block. `depth`: the transaction that spent it gets enough confirmations',
    }),
    untilHeight: blockHeight.optional().meta({ description: 'Block height at which that happens, if known' }),
    blocksLeft: blocksLeft.optional(),
    deadline: blockHeight.optional().meta({ description: 'Block height from which the peer can take the output' }),
    transaction: pendingTransaction
      .optional()
      .meta({ description: 'Our transaction that spends the output, while it waits for a block' }),
    spendingTxid: txid.optional().meta({ description: 'Transaction in a block that spends the output' }),
    takenByTower: z.boolean().optional().meta({ description: "Present if that transaction is a tower's penalty" }),
    what: z.string().meta({ description: 'Name of the output, for people' }),
    text,
  })
  .meta({ id: 'PendingOutput', description: 'An output that a closed channel left on chain' });

export const pendingTotals = z
  .object({
    limboSat: sat.meta({ description: 'Amount due to us, not yet in the wallet' }),
    recoveredSat: sat.meta({ description: 'Amount paid to us by transactions in blocks, before `sweepFeesSat`' }),
    sweepFeesSat: sat.optional().meta({
      description:
        'Fees of our transactions that spend the closing transaction, by which the wallet got less than `recoveredSat`; absent if 0',
    }),
    lostSat: sat.meta({ description: 'Amount that was due to us and went to the peer or to miners' }),
    feesSat: sat.meta({ description: 'Fees that we paid for transactions in blocks, without the value of anchors' }),
  })
  .meta({ id: 'PendingTotals' });

export const closingKind = z.enum(['mutual', 'local', 'remote', 'remoteNext', 'revoked', 'ahead', 'unknown']).meta({
  id: 'ClosingKind',
  description:
    'Transaction that spends the funding output. `mutual`: signed by both sides. `local`: our commitment. ' +
    "`remote`: the peer's commitment. `remoteNext`: its next one. `revoked`: an old one that it had revoked. " +
    '`ahead`: a newer one than this node knows. `unknown`: none of these',
});

export const pendingClosing = z
  .object({
    kind: closingKind,
    txid: txid.optional(),
    confirmations: count,
    confirmationsNeeded: count,
    blocksLeft,
    ...withIso({
      sinceMs: unixMs.optional().meta({ description: 'Unix time in milliseconds when it began to wait for a block' }),
    }),
    feeSat: sat.optional(),
    toOtherWallet: z
      .literal(true)
      .optional()
      .meta({ description: "Present if a cooperative close pays our balance to an address outside the node's wallet" }),
    ownFeeSat: sat
      .optional()
      .meta({ description: 'Part of the fee of a cooperative close that comes out of our balance' }),
    feeratePerKw: integer(0, 0xffff_ffff).optional(),
    bump: pendingTransaction
      .optional()
      .meta({ description: 'Transaction that spends an output of it to raise its fee' }),
    text,
  })
  .meta({ id: 'PendingClosing', description: 'The transaction that closes a channel' });

const feerate = integer(0, 0xffff_ffff);

export const fundingAttempt = z.object({
  txid,
  feeratePerKw: feerate.meta({ description: 'Feerate in sat per 1,000 weight units' }),
  feeSat: sat.meta({ description: 'Fee that both sides pay together' }),
});

export const dualFunding = z
  .object({
    localContributionSat: sat.meta({ description: 'Amount that this node has put into the channel' }),
    remoteContributionSat: sat.meta({ description: 'Amount that the peer has put into the channel' }),
    ownFeeSat: sat.meta({ description: 'Part of the fee of the funding transaction that this node pays' }),
  })
  .meta({ id: 'DualFunding', description: 'The opening of a channel by a transaction that both sides could fund' });

const pendingDualFunding = dualFunding
  .extend({
    txid: txid.meta({ description: 'Attempt that a block holds, or else the last one that this node has signed' }),
    attempts: z
      .array(fundingAttempt)
      .meta({ description: 'The funding transaction and its replacements, oldest first. Any one of them may confirm' }),
    leastFeeratePerKw: feerate
      .optional()
      .meta({ description: 'Lowest feerate of a replacement; absent if `bumpfee` cannot replace the funding' }),
  })
  .meta({ id: 'PendingDualFunding', description: 'The funding of a dual-funded channel that is not open yet' });

export const pendingChannel = z
  .object({
    channelId,
    shortChannelId: shortChannelId.optional(),
    nodeId: nodeId.meta({ description: "The peer's node id" }),
    alias: z.string().optional().meta({ description: "The peer's alias" }),
    state: channelState,
    text,
    confirmations: count
      .optional()
      .meta({ description: 'Confirmations of the funding transaction, while the channel opens' }),
    confirmationsNeeded: count.optional(),
    dualFunding: pendingDualFunding.optional(),
    numHtlcs: count,
    closing: pendingClosing.optional(),
    outputs: z.array(pendingOutput),
    totals: pendingTotals,
    contestedSat: sat.optional().meta({
      description:
        'Part of `limboSat` that the peer may still take, since it belongs to HTLCs that we offered; absent if 0',
    }),
    reason: z
      .object({ by: z.enum(['local', 'remote']), code: z.string(), text: z.string() })
      .optional()
      .meta({ description: 'Why the channel ended, and which side ended it' }),
  })
  .meta({ id: 'PendingChannel' });

export const htlcDeadline = z
  .object({
    channelId,
    shortChannelId: shortChannelId.optional(),
    htlcId: u64,
    direction: z.enum(['offered', 'received']),
    amountMsat: msat,
    paymentHash,
    cltvExpiry: blockHeight,
    blocksLeft,
    text,
  })
  .meta({ id: 'HtlcDeadline', description: 'An HTLC of an open channel that expires soon' });

export const waitingHtlcs = z
  .object({
    channelId,
    shortChannelId: shortChannelId.optional(),
    numHtlcs: count,
    amountMsat: msat,
    peerOnline: z.boolean(),
    cltvExpiry: blockHeight.meta({ description: 'Height at which the first of them expires' }),
    blocksLeft,
  })
  .meta({ id: 'WaitingHtlcs', description: 'The HTLCs of one open channel that are neither settled nor failed' });

export const alarm = z
  .object({
    code: z.string().meta({ description: 'Stable name of the alarm, for programs' }),
    message: z.string().meta({ description: 'What is wrong' }),
    channelId: channelId.optional(),
    ...withIso({ sinceMs: unixMs.meta({ description: 'Unix time in milliseconds when the problem began' }) }),
    advice: z.string().meta({ description: 'What to do next' }),
    mild: z.literal(true).optional().meta({ description: 'Present if the problem is not urgent' }),
  })
  .meta({ id: 'Alarm', description: 'A problem that the node cannot solve by itself' });
