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

const blocksLeft = count.meta({ description: 'Blocks remaining' });
const text = z.string().meta({ description: 'Human-readable summary' });

export const pendingTransaction = z
  .object({
    txid,
    feeratePerKw: integer(0, 0xffff_ffff).meta({ description: 'Feerate in sat/kw' }),
    feeSat: sat,
    sinceHeight: blockHeight
      .optional()
      .meta({ description: 'Block height at which the node first tried to spend the same outputs' }),
  })
  .meta({ id: 'PendingTransaction', description: 'An unconfirmed transaction of this node' });

export const waitingTransaction = z
  .object({
    txid,
    kind: z.enum(['withdrawal', 'deposit']),
    amountSat: sat.meta({ description: 'Amount received, or amount sent excluding the fee' }),
    feeSat: sat.optional(),
  })
  .meta({ id: 'WaitingTransaction', description: 'An unconfirmed transaction of the on-chain wallet' });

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
      .meta({ description: 'HTLC that the output belongs to' }),
    holder: z
      .enum(['us', 'peer', 'nobody'])
      .meta({ description: 'Who spent the output in a confirmed transaction; `nobody` while it is unspent' }),
    account: z.enum(['limbo', 'recovered', 'lost', 'none']).meta({
      description:
        '`limbo`: due to us and not yet in the wallet. `recovered`: in the wallet. `lost`: due to us, but not ' +
        'recovered. `none`: not ours',
    }),
    isContested: z
      .boolean()
      .optional()
      .meta({ description: 'For an output in limbo: whether the peer may claim it before we do' }),
    waitsFor: z.enum(['transaction', 'delay', 'expiry', 'preimage', 'block', 'depth', 'nothing']).meta({
      description:
        'What must happen next. `transaction`: the transaction that creates the output confirms. `delay`: the CSV ' +
        'delay ends. `expiry`: the HTLC expires. `preimage`: the preimage becomes known. `block`: our spending ' +
        'transaction confirms. `depth`: the spending transaction gets enough confirmations',
    }),
    untilHeight: blockHeight.optional().meta({ description: 'Block height at which the wait ends, if known' }),
    blocksLeft: blocksLeft.optional(),
    deadline: blockHeight.optional().meta({ description: 'Block height from which the peer can claim the output' }),
    transaction: pendingTransaction
      .optional()
      .meta({ description: 'Our unconfirmed transaction that spends the output' }),
    spendingTxid: txid.optional().meta({ description: 'Confirmed transaction that spends the output' }),
    takenByTower: z
      .boolean()
      .optional()
      .meta({ description: "Present if a watchtower's penalty transaction spent the output" }),
    what: z.string().meta({ description: 'Human-readable name of the output' }),
    text,
  })
  .meta({ id: 'PendingOutput', description: 'An on-chain output of a closed channel' });

export const pendingTotals = z
  .object({
    limboSat: sat.meta({ description: 'Amount due to us, not yet in the wallet' }),
    recoveredSat: sat.meta({
      description: 'Amount paid to us by confirmed transactions, before deducting `sweepFeesSat`',
    }),
    sweepFeesSat: sat.optional().meta({
      description: 'Fees of our sweep transactions; the wallet received `recoveredSat` less these fees. Absent if 0',
    }),
    lostSat: sat.meta({ description: 'Amount that was due to us and went to the peer or to miners' }),
    feesSat: sat.meta({
      description: 'Fees that we paid for confirmed transactions, excluding the value of anchor outputs',
    }),
  })
  .meta({ id: 'PendingTotals' });

export const closingKind = z.enum(['mutual', 'local', 'remote', 'remoteNext', 'revoked', 'ahead', 'unknown']).meta({
  id: 'ClosingKind',
  description:
    'Kind of transaction that spends the funding output. `mutual`: a cooperative close. `local`: our commitment. ' +
    "`remote`: the peer's commitment. `remoteNext`: the peer's next commitment. `revoked`: a revoked commitment. " +
    "`ahead`: a commitment that is newer than this node's stored state. `unknown`: none of these",
});

export const pendingClosing = z
  .object({
    kind: closingKind,
    txid: txid.optional(),
    confirmations: count,
    confirmationsNeeded: count,
    blocksLeft,
    ...withIso({
      sinceMs: unixMs
        .optional()
        .meta({ description: 'Unix time in milliseconds since which the transaction has been waiting to confirm' }),
    }),
    feeSat: sat.optional(),
    toOtherWallet: z
      .literal(true)
      .optional()
      .meta({ description: "Present if a cooperative close pays our balance to an address outside the node's wallet" }),
    ownFeeSat: sat.optional().meta({ description: 'Our share of the cooperative close fee' }),
    feeratePerKw: integer(0, 0xffff_ffff).optional(),
    bump: pendingTransaction
      .optional()
      .meta({ description: 'CPFP transaction that fee-bumps the closing transaction' }),
    text,
  })
  .meta({ id: 'PendingClosing', description: 'The transaction that closes a channel' });

const feerate = integer(0, 0xffff_ffff);

export const fundingAttempt = z.object({
  txid,
  feeratePerKw: feerate.meta({ description: 'Feerate in sat/kw' }),
  feeSat: sat.meta({ description: 'Fee that both sides pay together' }),
});

export const dualFunding = z
  .object({
    localContributionSat: sat.meta({ description: "This node's contribution to the channel" }),
    remoteContributionSat: sat.meta({ description: "The peer's contribution to the channel" }),
    ownFeeSat: sat.meta({ description: "This node's share of the funding transaction's fee" }),
  })
  .meta({ id: 'DualFunding', description: 'Contributions and fee of a dual-funded channel' });

const pendingDualFunding = dualFunding
  .extend({
    txid: txid.meta({
      description:
        'Txid of the confirmed attempt, or of the latest attempt that this node signed if none has confirmed',
    }),
    attempts: z
      .array(fundingAttempt)
      .meta({ description: 'The funding transaction and its RBF attempts, oldest first. Any one of them may confirm' }),
    leastFeeratePerKw: feerate.optional().meta({
      description:
        'Minimum feerate for an RBF attempt, in sat/kw; absent if `bumpfee` cannot replace the funding transaction',
    }),
  })
  .meta({
    id: 'PendingDualFunding',
    description: 'The funding transaction of a dual-funded channel that is not open yet',
  });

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
        'Part of `limboSat` that the peer may still claim, since it belongs to HTLCs that we offered; absent if 0',
    }),
    reason: z
      .object({ by: z.enum(['local', 'remote']), code: z.string(), text: z.string() })
      .optional()
      .meta({ description: 'Why the channel was closed, and by which side' }),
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
    cltvExpiry: blockHeight.meta({ description: 'Height at which the earliest of these HTLCs expires' }),
    blocksLeft,
  })
  .meta({ id: 'WaitingHtlcs', description: 'The HTLCs of one open channel that are neither settled nor failed' });

export const alarm = z
  .object({
    code: z.string().meta({ description: 'Stable name of the alarm, for programs' }),
    signerCode: z.string().optional().meta({ description: 'For `signer_alarm`: the code of the alarm on the signer' }),
    message: z.string().meta({ description: 'What is wrong' }),
    channelId: channelId.optional(),
    ...withIso({ sinceMs: unixMs.meta({ description: 'Unix time in milliseconds when the problem began' }) }),
    advice: z.string().meta({ description: 'What to do next' }),
    mild: z.literal(true).optional().meta({ description: 'Present if the problem is not urgent' }),
  })
  .meta({ id: 'Alarm', description: 'A problem that the node cannot solve by itself' });
