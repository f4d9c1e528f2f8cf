/** Describes the form of a channel's splices in an audit file. */
import { z } from 'zod';
import { MAX_BATCH_SIZE } from '../../../machines/channel/commitments/batches.ts';
import type { DualFunding, Funding } from '../../../machines/channel/data.ts';
import type { OtherOpening } from '../../../machines/channel/dual-funding/other-openings.ts';
import { MAX_ABORTED_SPLICES, MAX_REPLACEMENTS } from '../../../machines/channel/splice/rules.ts';
import type {
  AbortedSplice,
  CommitmentBatch,
  Contribution,
  FormerFunding,
  OwnInput,
  OwnPart,
  Splice,
  SpliceConstruction,
  SpliceRequest,
  SpliceSignatures,
  UnlockedSplice,
} from '../../../machines/channel/splice/splice-data.ts';
import type {
  AddedInput,
  AddedOutput,
  Construction,
  Output,
  SpentOutput,
} from '../../../machines/interactive/construction.ts';
import { MAX_COUNT } from '../../../machines/interactive/rules.ts';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { PeerText } from '../../../protocols/wire/peer-text.ts';
import {
  amount,
  announcementSignatures,
  bytes,
  commitmentSignatures,
  confirmation,
  count,
  funding,
  hash,
  message,
  object,
  ownTransaction,
  point,
  script,
  signature,
  text,
  transaction,
} from './field-schema.ts';

/**
 * An attempt may have more inputs than BOLT 2 allows, and then fails at its end. The wallet chooses no more than fit
 * into a transaction that Bitcoin Core relays.
 */
const MAX_PARTS = 2_500;
/** A splice a day reaches this number after 27 years. */
export const MAX_FORMER_FUNDINGS = 10_000;
/** The signatures of a batch are kept before they are checked, and a message has room for this many. */
const MAX_SIGNATURES = 1_023;

/** A contribution is negative if it takes money out of the channel. */
const signedAmount = z.bigint().min(-MAX_SATOSHIS).max(MAX_SATOSHIS);
const u32 = z.int().min(0).max(0xffff_ffff);

const outputFields = { amountSat: amount, script };
const spentFields = { txid: hash, outputIndex: u32, ...outputFields };
const output = object<Output>(outputFields);

const ownInput = object<OwnInput>({
  ...spentFields,
  path: object<OwnInput['path']>({ chain: z.literal([0, 1]), index: count, isTaproot: z.literal(true).optional() }),
});

const contribution = object<Contribution>({
  amountSat: signedAmount,
  inputs: z.array(ownInput).max(MAX_PARTS),
  outputs: z.array(output).max(MAX_PARTS),
  isAll: z.literal(true).optional(),
});

const partFields = { contribution, previousTransactions: z.array(message).max(MAX_PARTS) };
export const ownPart = object<OwnPart>(partFields);

export const requestFields = {
  ...partFields,
  feeratePerKw: count,
  locktime: u32,
};

const coin = object<Funding>({ txid: hash, outputIndex: u32 }).optional();
export const checkFields = { feeratePerKw: count, locktime: u32, coin };

const addition = z.union([
  object<MessageOf<'tx_add_input'>>({
    type: z.literal('tx_add_input'),
    channelId: hash,
    serialId: amount,
    prevtx: message,
    prevtxVout: u32,
    sequence: u32,
    sharedInputTxid: hash.optional(),
  }),
  object<MessageOf<'tx_add_output'>>({
    type: z.literal('tx_add_output'),
    channelId: hash,
    serialId: amount,
    sats: amount,
    script,
  }),
]);

const construction = object<Construction>({
  channelId: hash,
  isInitiator: z.boolean(),
  feeratePerKw: count,
  locktime: u32,
  dustLimitSatoshis: amount,
  sharedInput: object<SpentOutput>(spentFields).optional(),
  sharedOutput: output,
  remoteContributionSat: signedAmount,
  unsent: z.array(addition).max(MAX_PARTS),
  inputs: z.array(object<AddedInput>({ ...spentFields, serialId: amount, sequence: u32 })).max(MAX_PARTS),
  outputs: z.array(object<AddedOutput>({ ...outputFields, serialId: amount })).max(MAX_PARTS),
  received: object<Construction['received']>({ inputs: count, outputs: count, prevtxBytes: count }),
  failure: text.pipe(z.custom<PeerText>()).optional(),
});

const splice = object<Splice>({
  funding,
  transaction: ownTransaction,
  spentOutputs: z.array(output).max(MAX_COUNT).optional(),
  isInitiator: z.boolean(),
  feeratePerKw: count,
  feeSat: amount,
  contribution,
  remoteContributionSat: signedAmount,
  remoteFundingPubkey: point,
  signsFirst: z.boolean(),
  localSignatures: commitmentSignatures.optional(),
  remoteSignatures: object<SpliceSignatures>({
    witnesses: z.array(message).max(MAX_COUNT),
    // A dual funding has no shared input.
    sharedInput: z.union([signature, bytes(0)]),
  }).optional(),
  confirmation: confirmation.optional(),
  isLockedLocally: z.literal(true).optional(),
  isLockedRemotely: z.literal(true).optional(),
  isLockDeferred: z.literal(true).optional(),
  rival: object<NonNullable<Splice['rival']>>({ blockHeight: count, isDeep: z.boolean() }).optional(),
  remoteAnnouncement: announcementSignatures.optional(),
});

const splices = z
  .array(splice)
  .min(1)
  .max(MAX_REPLACEMENTS + 1);

const abortedSplice = object<AbortedSplice>({
  txid: hash,
  commitmentNumber: count,
  localContributionSat: signedAmount,
});

const formerFunding = object<FormerFunding>({
  funding,
  fundingSatoshis: amount,
  remoteFundingPubkey: point,
  shortChannelId: amount.optional(),
  lastRemoteCommitmentNumber: count,
  localReserveSatoshis: amount,
  remoteReserveSatoshis: amount,
  localContributionSat: signedAmount,
  remoteContributionSat: signedAmount,
  localFeeSat: amount,
});

export const foundSpliceFields = { transaction, blockHeight: count, outputIndexes: z.array(u32).max(MAX_PARTS) };

const commitmentSigned = object<MessageOf<'commitment_signed'>>({
  type: z.literal('commitment_signed'),
  channelId: hash,
  signature,
  htlcSignatures: z.array(signature).max(MAX_SIGNATURES),
  fundingTxid: hash.optional(),
});

/** A channel's data has these fields while they are in use. */
export const spliceFields = {
  spliceRequest: object<SpliceRequest>(requestFields).optional(),
  spliceConstruction: object<SpliceConstruction>({
    remoteFundingPubkey: point,
    state: z.enum(['agreed', 'theirTurn', 'theirLastTurn', 'complete', 'failed']),
    data: construction,
    coin,
    answer: addition.optional(),
  }).optional(),
  splices: splices.optional(),
  dualFunding: object<DualFunding>({ localContributionSat: amount, localFeeSat: amount }).optional(),
  seeksFunding: z.literal(true).optional(),
  openingAttempts: z
    .array(splice)
    .max(MAX_REPLACEMENTS + 1)
    .optional(),
  otherOpenings: z
    .array(
      object<OtherOpening>({
        funding,
        localContributionSat: amount,
        remoteContributionSat: amount,
        localFeeSat: amount,
        localCommitmentNumber: count,
        localSignatures: commitmentSignatures.optional(),
      }),
    )
    .min(1)
    .max(MAX_REPLACEMENTS)
    .optional(),
  abortedSplices: z.array(abortedSplice).min(1).max(MAX_ABORTED_SPLICES).optional(),
  formerFundings: z.array(formerFunding).min(1).max(MAX_FORMER_FUNDINGS).optional(),
  unlockedSplice: object<UnlockedSplice>({
    splices,
    localSignatures: commitmentSignatures.optional(),
    confirmation: confirmation.optional(),
  }).optional(),
  hasEchoedAbort: z.literal(true).optional(),
  commitmentBatch: object<CommitmentBatch>({
    size: count.max(MAX_BATCH_SIZE),
    received: z.array(commitmentSigned).max(MAX_BATCH_SIZE),
  }).optional(),
};
