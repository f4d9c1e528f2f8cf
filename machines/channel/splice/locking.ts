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
 * Returns whether a splice has enough confirmations to be locked. We require the same depth as for a new inbound
 * channel of the same capacity. This applies even to splices of a zero-conf channel
 * (BOLT 2, "The splice_locked Message").
 */
const isDeep = ({ data, environment: { policy } }: ChannelContext, splice: Splice): boolean =>
  (splice.confirmation?.depth ?? 0) >= minimumDepthFor(capacityAfter(data, splice), policy);

/** Returns the confirmed splice if it has enough confirmations and we have not locked it yet. */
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
  // Clear `isLockedLocally` on all other RBF attempts of this splice, since only one attempt can be locked. We may have
  // locked a different attempt before a reorg.
  const splices = splicesOf(data).map((each): Splice => ({
    ...each,
    isLockedLocally: equals(each.funding.txid, spliceTxid) || undefined,
  }));
  return { data: { splices }, effects: isOnline ? [{ type: 'send', message }] : [] };
}

/**
 * Records the peer's splice_locked. The message is ignored if it is a repeat, or if it refers to the current funding
 * transaction.
 *
 * A reorg may have undone the splice's confirmations after we sent our own splice_locked. In that case we defer the
 * peer's lock until the splice is deep enough again. Completing the splice now would discard our commitment for the old
 * funding output, and we will need that commitment if the splice never confirms again.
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

/**
 * Switches the channel to the splice that both sides have locked. Discards the splice's other RBF attempts, which can
 * no longer confirm.
 */
function completeSplice({ data }: ChannelContext): Step {
  const splice = lockedSplice(data);
  return splice === undefined ? {} : { data: onSplice(data, splice) };
}

/**
 * Switches a closing channel to the funding output of its confirmed splice, because commitments for the old output can
 * no longer confirm. We do not wait for splice_locked, which a closing channel never exchanges.
 */
function switchToSplice({ data }: ChannelContext): Step {
  const splice = confirmedSplice(data);
  if (splice === undefined) return {};
  const splices = splicesOf(data).map((each) => ({ ...each, confirmation: undefined }));
  const { localSignatures, confirmation } = data;
  return { data: { ...onSplice(data, splice), unlockedSplice: { splices, localSignatures, confirmation } } };
}

/** Switches the channel back to the previous funding output after a reorg has removed the last splice. */
function undoSplice({ data }: ChannelContext): Step {
  const before = beforeLastSplice(data);
  return before === undefined ? {} : { data: before };
}

/**
 * Returns true if a commitment closed the channel and there is no evidence that we have lost data. Such evidence could
 * come from the peer, or from the confirmed commitment itself.
 */
const hasLatestCommitment = ({ ending, failure, localCommitmentNumber }: ChannelData): boolean =>
  failure?.code !== 'fallen_behind' &&
  ending?.perCommitmentPoint !== undefined &&
  (ending.owner === 'remote' || ending.commitmentNumber === localCommitmentNumber);

/** Returns whether `event` reports a confirmed spend of a pending splice's new funding output. */
const spendsSplice = (data: ChannelData, event: FundingSpent): boolean => spends(event, confirmedSplice(data)?.funding);

/**
 * Returns whether a confirmed transaction double-spends a locked splice, by spending a former funding output. This can
 * happen only after a deep reorg has removed the splice.
 */
const spendsFormerFunding = (data: ChannelData, event: FundingSpent | SpliceFound): boolean =>
  data.confirmation === undefined && data.formerFundings?.some(({ funding }) => spends(event, funding)) === true;

const spends = ({ transaction, depth }: FundingSpent | SpliceFound, outpoint: Funding | undefined): boolean =>
  depth > 0 && outpoint !== undefined && inputSpending({ outpoint }, Transaction.fromBuffer(transaction)) !== undefined;

/**
 * Returns whether the peer's announcement_signatures refers to a funding output other than the current one. The
 * message's `shortChannelId` may belong to a former funding output, or to a splice that is not locked yet.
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
   * Raises the current event again. The event reports a spend of a funding output, and the channel has only just
   * switched to that output. The statechart's other regions can recognize the spend only after the switch.
   */
  repeatSpend: tell(({ event }) => event),
  deferAnnouncement: step('announcement_signatures', deferAnnouncement),
};
