/**
 * Describes the form of a channel's data in an audit file. The data is not used for anything before it has been checked
 * against this.
 */
import { z } from 'zod';
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { MAX_FORMER_SCRIPTS } from '../../../machines/channel/closing/rules.ts';
import type {
  AgreedClosing,
  ChannelData,
  ChannelFailure,
  ClosingNegotiation,
  ConfirmedCommitment,
  FeeUpdate,
  FoundSplice,
  FundingSpend,
  HeldRemoval,
  ReplacedCommitment,
  SideParameters,
  SignedClose,
  SimpleClose,
} from '../../../machines/channel/data.ts';
import { channelFeatures } from '../../../machines/channel/features.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { MAX_CLOSES } from '../../../machines/channel/simple-close/closes.ts';
import { MAX_COMMITMENT_NUMBER } from '../../../machines/commitment/commitment-number.ts';
import type { StoredSecret } from '../../../machines/commitment/secrets.ts';
import { closingVariants, type CloseTerms } from '../../../machines/commitment/simple-closing-transaction.ts';
import { htlcStates } from '../../../machines/htlc/htlc-states.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails, HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import type { OutputHtlc, OutputKind, OutputRow, OutputSpend, OutputState } from '../../../machines/onchain/output.ts';
import { MAX_MSAT } from '../../../protocols/units.ts';
import {
  added,
  amount,
  announcementSignatures,
  bytes,
  bytesUpTo,
  commitmentSignatures,
  confirmation,
  count,
  funding,
  hash,
  MAX_HTLCS,
  message,
  object,
  ownTransaction,
  point,
  script,
  signature,
  text,
  transaction,
} from './field-schema.ts';
import { foundSpliceFields, MAX_FORMER_FUNDINGS, spliceFields } from './splice-schema.ts';

/**
 * Each HTLC may have an output and the output of an HTLC transaction on it. Four more are for the rest of a commitment.
 */
const MAX_OUTPUTS = 2 * MAX_HTLCS + 4;
/** One feerate waits, and each signed one is at another step of the exchange of signatures. */
const MAX_FEE_UPDATES = 20;
const commitmentNumber = z.int().min(0).max(MAX_COMMITMENT_NUMBER);
/** `expectWhole` says when a balance may be negative. */
const balance = z.bigint().min(-MAX_MSAT).max(MAX_MSAT);

export const features = z.array(z.enum(channelFeatures)).max(channelFeatures.length).optional();

export const sideParameters = object<SideParameters>({
  dustLimitSatoshis: amount,
  maxHtlcValueInFlightMsat: amount,
  channelReserveSatoshis: amount,
  htlcMinimumMsat: amount,
  toSelfDelay: count,
  maxAcceptedHtlcs: count,
  maxHtlcOutputs: count.optional(),
  fundingPubkey: point,
  revocationBasepoint: point,
  paymentBasepoint: point,
  delayedPaymentBasepoint: point,
  htlcBasepoint: point,
  upfrontShutdownScript: script,
});

export const policy = object<ChannelPolicy>({
  edition: count.optional(),
  dustLimitSatoshis: amount,
  htlcMinimumMsat: amount,
  maxHtlcValueInFlightPpm: amount,
  reservePpm: amount,
  maxAcceptedHtlcs: count,
  maxHtlcOutputs: count.optional(),
  maxOfferedHtlcs: count.optional(),
  toSelfDelay: count,
  minimumDepth: count,
  maxDustLimitSatoshis: amount,
  maxToSelfDelay: count,
  maxMinimumDepth: count,
  minFundingSatoshis: amount,
  maxFundingSatoshis: amount,
  minFeeratePerKw: count,
  maxFeeratePerKw: count,
  maxDustHtlcExposureMsat: amount,
  reasonableDepth: added(count),
  irrevocableDepth: added(count),
});

const htlcState = z.enum(htlcStates as [HtlcRow['state'], ...HtlcRow['state'][]]);
const direction = z.enum(['offered', 'received']);
const side = z.enum(['local', 'remote']);

const htlcDetails = object<HtlcDetails>({
  direction,
  id: amount,
  amountMsat: amount,
  paymentHash: hash,
  cltvExpiry: count,
  onionRoutingPacket: bytes(1366),
  pathKey: bytes(33).optional(),
  extraFeeMsat: amount.optional(),
});

const attribution = bytes(920).optional();

export const htlcRemoval: z.ZodType<HtlcRemoval> = z.union([
  object<Extract<HtlcRemoval, { kind: 'fulfilled' }>>({
    kind: z.literal('fulfilled'),
    paymentPreimage: hash,
    attribution,
    fulfillmentPayload: message.optional(),
  }),
  object<Extract<HtlcRemoval, { kind: 'failed' }>>({ kind: z.literal('failed'), reason: message, attribution }),
  object<Extract<HtlcRemoval, { kind: 'malformed' }>>({
    kind: z.literal('malformed'),
    sha256OfOnion: hash,
    failureCode: count,
  }),
]);

const htlcRow = object<HtlcRow>({ details: htlcDetails, state: htlcState, removal: htlcRemoval.optional() });

const outpoint = object<Outpoint>({ txid: hash, outputIndex: count });
export const outputHtlc = object<OutputHtlc>({
  direction,
  id: amount,
  amountMsat: amount,
  paymentHash: hash,
  cltvExpiry: count,
});

const outputKinds: readonly OutputKind[] = [
  'to_local',
  'second_stage',
  'to_remote',
  'anchor',
  'htlc',
  'no_output',
  'revoked_to_local',
  'revoked_htlc',
  'revoked_second_stage',
];
const outputStates: readonly OutputState[] = [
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
];

const outputRow = object<OutputRow>({
  kind: z.enum(outputKinds as [OutputKind, ...OutputKind[]]),
  state: z.enum(outputStates as [OutputState, ...OutputState[]]),
  outpoint: outpoint.optional(),
  amountSat: amount,
  witnessScript: script,
  csvDelay: count,
  blockHeight: count,
  htlc: outputHtlc.optional(),
  paymentPreimage: hash.optional(),
  parent: outpoint.optional(),
  spend: object<OutputSpend>({ txid: hash, blockHeight: count, by: z.enum(['us', 'peer']) }).optional(),
});

/** BOLT 3, "Efficient Per-commitment Secret Storage": there are at most 49 secrets. */
export const secretStore = z.array(object<StoredSecret>({ index: commitmentNumber, secret: hash })).max(49);

const closeTerms = object<CloseTerms>({
  closer: side,
  closerScriptpubkey: script,
  closeeScriptpubkey: script,
  feeSatoshis: amount,
  locktime: z.int().min(0).max(0xffff_ffff),
});

const simpleClose = object<SimpleClose>({
  pays: z.literal(true).optional(),
  proposal: closeTerms.optional(),
  signed: z
    .array(object<SignedClose>({ terms: closeTerms, variant: z.enum(closingVariants), remoteSignature: signature }))
    .max(2 * MAX_CLOSES)
    .optional(),
  formerScripts: z.array(script).max(MAX_FORMER_SCRIPTS).optional(),
  hasRepeated: z.literal(true).optional(),
});

export const channelData = object<ChannelData>({
  channelIndex: count,
  isOpener: z.boolean(),
  isRecovered: added(z.boolean()),
  openedAtHeight: count,
  localNodeId: point,
  remoteNodeId: point,
  chainHash: hash,
  temporaryChannelId: hash,
  channelId: hash.optional(),
  features,
  announce: z.boolean(),
  channelType: bytesUpTo(8).optional(),
  isZeroConf: z.literal(true).optional(),
  isJit: z.literal(true).optional(),
  signing: z.enum(['remote', 'validating']).optional(),
  fundingSatoshis: amount,
  openingFeeratePerKw: count,
  local: sideParameters,
  remote: sideParameters.optional(),
  minimumDepth: count,
  funding: funding.optional(),
  fundingTransaction: ownTransaction.optional(),
  confirmation: confirmation.optional(),
  localReady: z.boolean(),
  shortChannelId: amount.optional(),
  localAlias: amount.optional(),
  remoteAlias: amount.optional(),
  toLocalMsat: balance,
  toRemoteMsat: balance,
  feeratePerKw: count,
  feeUpdates: z
    .array(object<FeeUpdate>({ feeratePerKw: count, state: htlcState, isRefused: z.literal(true).optional() }))
    .max(MAX_FEE_UPDATES),
  feeEstimatePerKw: count.optional(),
  refusedFeeratePerKw: count.optional(),
  // The peer has at most two commitments that are not revoked.
  replacedCommitments: z
    .array(object<ReplacedCommitment>({ commitmentNumber, feeratePerKw: count }))
    .max(2)
    .optional(),
  heldRemovals: z
    .array(object<HeldRemoval>({ id: amount, removal: htlcRemoval }))
    .max(MAX_HTLCS)
    .optional(),
  nextLocalHtlcId: amount,
  nextRemoteHtlcId: amount,
  localCommitmentNumber: commitmentNumber,
  remoteCommitmentNumber: commitmentNumber,
  remoteRevocations: commitmentNumber,
  remoteCurrentPoint: point.optional(),
  remoteNextPoint: point.optional(),
  remoteSecrets: secretStore,
  localSignatures: commitmentSignatures.optional(),
  remoteAnnouncement: announcementSignatures.optional(),
  saidAnnouncement: z.boolean(),
  localShutdownScript: script,
  remoteShutdownScript: script.optional(),
  closing: object<ClosingNegotiation>({
    feeratePerKw: count,
    isChosen: z.boolean().optional(),
    refusedFeeratePerKw: count.optional(),
    localFeeSatoshis: amount.optional(),
    remoteFeeSatoshis: amount.optional(),
  }),
  agreedClosing: object<AgreedClosing>({ feeSatoshis: amount, remoteSignature: signature }).optional(),
  simpleClose: simpleClose.optional(),
  foundSplices: z.array(object<FoundSplice>(foundSpliceFields)).min(1).max(MAX_FORMER_FUNDINGS).optional(),
  fundingSpend: object<FundingSpend>({ transaction, blockHeight: count }).optional(),
  ending: object<ConfirmedCommitment>({
    txid: hash,
    owner: side,
    commitmentNumber,
    perCommitmentPoint: point.optional(),
    perCommitmentSecret: hash.optional(),
  }).optional(),
  outputs: added(z.array(outputRow).max(MAX_OUTPUTS)),
  failure: object<ChannelFailure>({ code: text, reason: text, by: side }).optional(),
  ...spliceFields,
});

/** The chart itself checks its state. */
const stateValue = z.record(z.string(), z.unknown()) as unknown as z.ZodType<ChannelSnapshot['value']>;

export const channelSnapshot = object<ChannelSnapshot>({
  value: stateValue,
  data: channelData,
  htlcs: z.array(htlcRow).max(2 * MAX_HTLCS),
});
