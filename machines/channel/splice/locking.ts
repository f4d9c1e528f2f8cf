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
import { noteRivalDepth } from './double-spends.ts';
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
} from './funding-views.ts';
import type { Splice } from './splice-data.ts';

/** Stores the confirmations of a splice, or clears them after a reorg. */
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
 * A splice needs as many confirmations as a new inbound channel of the same capacity, even in a zero-conf channel
 * (BOLT 2, "The splice_locked Message").
 */
const isDeep = ({ data, environment: { policy } }: ChannelContext, splice: Splice): boolean =>
  (splice.confirmation?.depth ?? 0) >= minimumDepthFor(capacityAfter(data, splice), policy);

/** Returns the splice that is deep enough and that this node has not locked yet. */
function spliceToLock(context: ChannelContext): Splice | undefined {
  const splice = confirmedSplice(context.data);
  return splice !== undefined && splice.isLockedLocally !== true && isDeep(context, splice) ? splice : undefined;
}

/**
 * Locks the splice that has enough confirmations. An offline peer learns of the lock from our next channel_reestablish.
 */
function lockSplice(context: ChannelContext, isOnline: boolean): Step {
  const { data } = context;
  const spliceTxid = spliceToLock(context)?.funding.txid;
  if (spliceTxid === undefined) return {};
  const message = { type: 'splice_locked', channelId: channelIdOf(data), spliceTxid } as const;
  // Only one splice can be locked. After a reorg, this lock may replace our lock of another attempt.
  const splices = splicesOf(data).map((each): Splice => ({
    ...each,
    isLockedLocally: equals(each.funding.txid, spliceTxid) || undefined,
  }));
  return { data: { splices }, effects: isOnline ? [{ type: 'send', message }] : [] };
}

/**
 * Records the peer's splice_locked, unless it is a repeat or refers to the current funding transaction.
 *
 * The peer's lock is deferred if a reorg has undone the confirmations since we locked the splice. Completing the splice
 * would discard our commitment on the old funding output. We need that commitment if the splice never confirms again.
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

/** Switches the channel to the splice that both sides have locked. The other attempts can no longer confirm. */
function completeSplice({ data }: ChannelContext): Step {
  const splice = lockedSplice(data);
  return splice === undefined ? {} : { data: onSplice(data, splice) };
}

/**
 * Switches a closing channel to its confirmed splice without splice_locked, which will never be exchanged. Only
 * commitments that spend the splice can confirm now.
 */
function switchToSplice({ data }: ChannelContext): Step {
  const splice = confirmedSplice(data);
  if (splice === undefined) return {};
  const splices = splicesOf(data).map((each) => ({ ...each, confirmation: undefined }));
  const { localSignatures, confirmation } = data;
  return { data: { ...onSplice(data, splice), unlockedSplice: { splices, localSignatures, confirmation } } };
}

/** Returns to the previous funding output after a reorg has removed the last splice. */
function undoSplice({ data }: ChannelContext): Step {
  const before = beforeLastSplice(data);
  return before === undefined ? {} : { data: before };
}

/**
 * Returns whether a commitment closed the channel, and neither that commitment nor the peer has shown that we lost
 * data.
 */
const hasLatestCommitment = ({ ending, failure, localCommitmentNumber }: ChannelData): boolean =>
  failure?.code !== 'fallen_behind' &&
  ending?.perCommitmentPoint !== undefined &&
  (ending.owner === 'remote' || ending.commitmentNumber === localCommitmentNumber);

/** Returns whether a confirmed transaction spends the output of a splice that is not locked yet. */
const spendsSplice = (data: ChannelData, event: FundingSpent): boolean => spends(event, confirmedSplice(data)?.funding);

/** Returns whether a deep reorg has replaced a locked splice with another spend of an earlier funding output. */
const spendsFormerFunding = (data: ChannelData, event: FundingSpent | SpliceFound): boolean =>
  data.confirmation === undefined && data.formerFundings?.some(({ funding }) => spends(event, funding)) === true;

const spends = ({ transaction, depth }: FundingSpent | SpliceFound, outpoint: Funding | undefined): boolean =>
  depth > 0 && outpoint !== undefined && inputSpending({ outpoint }, Transaction.fromBuffer(transaction)) !== undefined;

/**
 * Returns whether the peer's signatures are for the announcement of a former funding output, or of a splice that is not
 * locked.
 */
const announcesOtherFunding = (data: ChannelData, shortChannelId: bigint): boolean =>
  shortChannelId !== data.shortChannelId &&
  (data.splices !== undefined || data.formerFundings?.some((each) => each.shortChannelId === shortChannelId) === true);

/**
 * Stores the peer's announcement_signatures for a splice until that splice is locked (BOLT 7, "The
 * announcement_signatures Message").
 */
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
  switchToSplice: always(switchToSplice),
  undoSplice: always(undoSplice),
  tellFundingChanged: tell(() => ({ type: 'fundingChanged' })),
  forgetResolution: always(() => ({ data: { ending: undefined, outputs: [] } })),
  /**
   * Raises the spend event again for the other regions, now that the channel has switched to the funding output that
   * was spent.
   */
  repeatSpend: tell(({ event }) => event),
  deferAnnouncement: step('announcement_signatures', deferAnnouncement),
};
