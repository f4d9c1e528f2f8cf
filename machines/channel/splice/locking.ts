import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Txid } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import { inputSpending } from '../../onchain/spend.ts';
import { channelIdOf, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, Funding } from '../data.ts';
import type { FundingSpent, SpliceDepth, SpliceFound } from '../events.ts';
import { minimumDepthFor } from '../policy.ts';
import { always, step, tell, type Guards, type Rules } from '../stepping.ts';
import { must, type Verdict } from '../violation.ts';
import { withAttempt } from './attempts.ts';
import { checksSplices } from './confirmable.ts';
import {
  beforeLastSplice,
  capacityAfter,
  confirmedSplice,
  hasDeferredLock,
  lockedSplice,
  onSplice,
  shortChannelIdOf,
  spliceNamed,
  splicesOf,
} from './fundings.ts';
import { noteRivalDepth } from './rivals.ts';
import type { Splice } from './splice-data.ts';

/** Notes the place of a splice in the chain, or that a reorg has removed it. */
function noteSpliceDepth(context: ChannelContext, event: SpliceDepth): Step {
  const { data } = context;
  const { txid, depth, blockHeight, transactionIndex } = event;
  const splice = spliceNamed(data, txid);
  if (splice === undefined) return {};
  const { scriptPubkey: script } = fundingOutput(data.local.fundingPubkey, splice.remoteFundingPubkey);
  const confirmation = { depth, blockHeight, transactionIndex, amountSat: capacityAfter(data, splice), script };
  const placed = { ...splice, confirmation: depth === 0 ? undefined : confirmation };
  const isLockDue = splice.isLockDeferred === true && isDeep(context, placed);
  const lock = isLockDue && ({ isLockDeferred: undefined, isLockedRemotely: true } as const);
  return { data: withAttempt(data, splice, { ...placed, ...lock }) };
}

/**
 * A splice needs the depth that a peer's new channel of that capacity would, also in a zero-conf channel (BOLT 2, "The
 * splice_locked Message").
 */
const isDeep = ({ data, environment: { policy } }: ChannelContext, splice: Splice): boolean =>
  (splice.confirmation?.depth ?? 0) >= minimumDepthFor(capacityAfter(data, splice), policy);

/** Returns the splice that is deep enough and that this node has not locked yet. */
function spliceToLock(context: ChannelContext): Splice | undefined {
  const splice = confirmedSplice(context.data);
  return splice !== undefined && splice.isLockedLocally !== true && isDeep(context, splice) ? splice : undefined;
}

/** Locks the splice that is deep enough. A peer that is away learns of it from our next channel_reestablish. */
function lockSplice(context: ChannelContext, isOnline: boolean): Step {
  const { data } = context;
  const spliceTxid = spliceToLock(context)?.funding.txid;
  if (spliceTxid === undefined) return {};
  const message = { type: 'splice_locked', channelId: channelIdOf(data), spliceTxid } as const;
  // A lock is for one splice. After a reorg it may be for another.
  const splices = splicesOf(data).map((each): Splice => ({
    ...each,
    isLockedLocally: equals(each.funding.txid, spliceTxid) || undefined,
  }));
  return { data: { splices }, effects: isOnline ? [{ type: 'send', message }] : [] };
}

/**
 * Notes the peer's lock. One that it repeats, or that names the present funding, changes nothing. Both locks together
 * end the old funding, whose commitment is the only one that can confirm if the splice never comes back after a reorg.
 * So the peer's lock is deferred while a splice that this node has locked lacks its depth.
 */
export function receiveLock(context: ChannelContext, txid: Txid): Step {
  const { data, environment } = context;
  const splice = spliceNamed(data, txid);
  if (splice === undefined || splice.isLockedRemotely === true || splice.isLockDeferred === true) return {};
  const defers = checksSplices(environment.policy) && splice.isLockedLocally === true && !isDeep(context, splice);
  const splices = splicesOf(data).map((each): Splice => ({
    ...each,
    isLockedRemotely: (each === splice && !defers) || undefined,
    isLockDeferred: (each === splice && defers) || undefined,
  }));
  return { data: { splices } };
}

function lockViolation({ data }: ChannelContext, { spliceTxid }: MessageOf<'splice_locked'>): Verdict {
  const isKnown =
    spliceNamed(data, spliceTxid)?.localSignatures !== undefined ||
    (data.funding !== undefined && equals(data.funding.txid, spliceTxid));
  return must(isKnown, 'splice_unknown', 'splice_locked for a pending splice', 'one for another transaction');
}

/** Makes the splice that both have locked the channel's funding. The other attempts can never confirm. */
function completeSplice({ data }: ChannelContext): Step {
  const splice = lockedSplice(data);
  return splice === undefined ? {} : { data: onSplice(data, splice) };
}

/**
 * Makes the splice that a block holds the funding of a channel that is ending, and so will never lock it. Its
 * commitments are the only ones that can follow.
 */
function takeUpSplice({ data }: ChannelContext): Step {
  const splice = confirmedSplice(data);
  if (splice === undefined) return {};
  const splices = splicesOf(data).map((each) => ({ ...each, confirmation: undefined }));
  const { localSignatures, confirmation } = data;
  return { data: { ...onSplice(data, splice), unlockedSplice: { splices, localSignatures, confirmation } } };
}

/** Goes back to the funding before the last splice, which a reorg has removed. */
function undoSplice({ data }: ChannelContext): Step {
  const before = beforeLastSplice(data);
  return before === undefined ? {} : { data: before };
}

/** Tells whether a commitment has ended the channel, and neither it nor the peer has shown that this node lost state. */
const hasLatestCommitment = ({ ending, failure, localCommitmentNumber }: ChannelData): boolean =>
  failure?.code !== 'fallen_behind' &&
  ending?.perCommitmentPoint !== undefined &&
  (ending.owner === 'remote' || ending.commitmentNumber === localCommitmentNumber);

/** Tells whether a block spends the output of a splice that is not locked yet. */
const spendsSplice = (data: ChannelData, event: FundingSpent): boolean => spends(event, confirmedSplice(data)?.funding);

/** Tells whether, after a reorg that was deeper than the lock, another transaction has taken the place of a splice. */
const spendsFormerFunding = (data: ChannelData, event: FundingSpent | SpliceFound): boolean =>
  data.confirmation === undefined && data.formerFundings?.some(({ funding }) => spends(event, funding)) === true;

const spends = ({ transaction, depth }: FundingSpent | SpliceFound, outpoint: Funding | undefined): boolean =>
  depth > 0 && outpoint !== undefined && inputSpending({ outpoint }, Transaction.fromBuffer(transaction)) !== undefined;

/** Tells whether the peer's signatures are for the announcement of a former funding, or of a splice that is not locked. */
const announcesOtherFunding = (data: ChannelData, shortChannelId: bigint): boolean =>
  shortChannelId !== data.shortChannelId &&
  (data.splices !== undefined || data.formerFundings?.some((each) => each.shortChannelId === shortChannelId) === true);

/** Keeps the signatures for a splice until it is locked (BOLT 7, "The announcement_signatures Message"). */
function deferAnnouncement({ data }: ChannelContext, message: MessageOf<'announcement_signatures'>): Step {
  const { shortChannelId, nodeSignature, bitcoinSignature } = message;
  const splice = splicesOf(data).find((each) => shortChannelIdOf(each) === shortChannelId);
  const remoteAnnouncement = { shortChannelId, nodeSignature, bitcoinSignature };
  return splice === undefined ? {} : { data: withAttempt(data, splice, { remoteAnnouncement }) };
}

export const lockingRules = {
  splice_locked: lockViolation,
} satisfies Partial<Rules>;

export const lockingGuards = {
  isSpliceConfirmed: ({ context }) => confirmedSplice(context.data) !== undefined,
  isSpliceDeep: ({ context }) => spliceToLock(context) !== undefined,
  hasLockedSplice: ({ context }) => splicesOf(context.data).some(({ isLockedLocally }) => isLockedLocally),
  isLockedByBoth: ({ context }) => lockedSplice(context.data) !== undefined,
  hasDeferredLock: ({ context }) => hasDeferredLock(context.data),
  isSpliceRemoved: ({ event }) => event.type === 'spliceDepth' && event.depth === 0,
  isUnlockedSpliceRemoved: ({ context, event }) =>
    event.type === 'fundingDepth' && event.depth === 0 && context.data.unlockedSplice !== undefined,
  spendsSplice: ({ context, event }) => event.type === 'fundingSpent' && spendsSplice(context.data, event),
  spendsFormerFunding: ({ context, event }) =>
    (event.type === 'fundingSpent' || event.type === 'spliceFound') && spendsFormerFunding(context.data, event),
  hasLatestCommitment: ({ context }) => hasLatestCommitment(context.data),
  announcesOtherFunding: ({ context, event }) =>
    event.type === 'announcement_signatures' && announcesOtherFunding(context.data, event.shortChannelId),
} satisfies Guards;

export const lockingActions = {
  noteSpliceDepth: step('spliceDepth', noteSpliceDepth),
  noteRivalDepth: step('rivalDepth', noteRivalDepth),
  sendLock: always((context) => lockSplice(context, true)),
  noteLock: always((context) => lockSplice(context, false)),
  receiveLock: step('splice_locked', (context, { spliceTxid }) => receiveLock(context, spliceTxid)),
  completeSplice: always(completeSplice),
  takeUpSplice: always(takeUpSplice),
  undoSplice: always(undoSplice),
  tellFundingChanged: tell(() => ({ type: 'fundingChanged' })),
  forgetEnding: always(() => ({ data: { ending: undefined, outputs: [] } })),
  /** The other regions judge the spend once more, now that the row has the funding that it spends. */
  repeatSpend: tell(({ event }) => event),
  deferAnnouncement: step('announcement_signatures', deferAnnouncement),
};
