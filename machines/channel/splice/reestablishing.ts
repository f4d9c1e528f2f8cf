/** These are the rules for splices in BOLT 2, "Message Retransmission". */
import { equals } from 'uint8arrays/equals';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { ChannelEvent } from '../events.ts';
import { step, type Guards } from '../stepping.ts';
import { must, type Verdict } from '../violation.ts';
import { attemptWithTxid, attemptsOf, hasSigned, isOpeningDecided } from './attempts.ts';
import { knowsSplicing, spliceNamed, splicesOf } from './funding-views.ts';
import { receiveLock } from './locking.ts';
import { signedOnSplice, spliceSignatures } from './signing.ts';
import type { Splice } from './splice-data.ts';
import { abortMessage } from './steps.ts';

type Reestablish = MessageOf<'channel_reestablish'>;

/**
 * Bit 0 of `retransmit_flags`. In the `next_funding` record, the bit requests commitment_signed. In the
 * `my_current_funding_locked` record, it requests announcement_signatures.
 */
const RETRANSMIT = 1;

/**
 * Returns the latest splice or dual-funding transaction if signing is unfinished: we have sent commitment_signed, but
 * have not received the peer's tx_signatures.
 */
function unfinishedSplice(data: ChannelData): Splice | undefined {
  const last = isOpeningDecided(data) ? undefined : attemptsOf(data).at(-1);
  return last?.remoteSignatures === undefined && last?.confirmation === undefined ? last : undefined;
}

/** Returns the `next_funding` and `my_current_funding_locked` records of our channel_reestablish. */
export function fundingRecords(data: ChannelData): Pick<Reestablish, 'nextFunding' | 'myCurrentFundingLocked'> {
  if (data.isRecovered) return {};
  const next = unfinishedSplice(data);
  const { funding, remoteAnnouncement } = splicesOf(data).find(({ isLockedLocally }) => isLockedLocally) ?? data;
  const retransmitFlags = data.announce && remoteAnnouncement === undefined ? RETRANSMIT : 0;
  return {
    ...(next && {
      nextFunding: { nextFundingTxid: next.funding.txid, retransmitFlags: next.localSignatures ? 0 : RETRANSMIT },
    }),
    ...(knowsSplicing(data) &&
      data.localReady &&
      funding && { myCurrentFundingLocked: { myCurrentFundingLockedTxid: funding.txid, retransmitFlags } }),
  };
}

/** Checks that the peer's `next_funding` has the same txid as ours, if both sides sent that record. */
export function nextFundingViolation(data: ChannelData, { nextFunding }: Reestablish): Verdict {
  const ours = unfinishedSplice(data);
  if (ours === undefined || nextFunding === undefined) return undefined;
  const isSame = equals(ours.funding.txid, nextFunding.nextFundingTxid);
  return must(isSame, 'reestablish_next_funding', 'the next_funding that this node named', 'another', 'error');
}

/**
 * Returns whether the peer's `next_funding` names a transaction that we do not know. Either we have forgotten that
 * attempt, or we never finished constructing it.
 */
export function namesUnknownSplice(data: ChannelData, { nextFunding }: Reestablish): boolean {
  if (nextFunding === undefined || data.funding === undefined) return false;
  if (!knowsSplicing(data) && data.dualFunding === undefined) return false;
  const { nextFundingTxid: txid } = nextFunding;
  return attemptWithTxid(data, txid) === undefined && !equals(data.funding.txid, txid);
}

/**
 * Returns whether the peer asks us to retransmit commitment_signed for the latest splice. Such a peer cannot have sent
 * tx_signatures yet, because it needs our commitment_signed first.
 */
const lacksOurCommitment = (data: ChannelData, { nextFunding }: Reestablish): boolean =>
  nextFunding !== undefined &&
  (nextFunding.retransmitFlags & RETRANSMIT) !== 0 &&
  spliceNamed(data, nextFunding.nextFundingTxid) === data.splices?.at(-1);

/** Returns whether the peer lacks our announcement_signatures for the current funding output. */
const asksForAnnouncement = (data: ChannelData, { myCurrentFundingLocked: locked }: Reestablish): boolean =>
  knowsSplicing(data) &&
  locked !== undefined &&
  data.funding !== undefined &&
  (locked.retransmitFlags & RETRANSMIT) !== 0 &&
  equals(locked.myCurrentFundingLockedTxid, data.funding.txid);

/**
 * Applies any splice lock reported in the peer's channel_reestablish, and retransmits the splice messages that the peer
 * missed. This must run before all other retransmissions, for two reasons:
 * - The peer accepts no updates until it has our tx_signatures.
 * - Locking a splice reduces the number of commitment_signed messages that we must retransmit.
 */
function resumeSplice(context: ChannelContext, message: Reestablish): Step {
  const { data, htlcs } = context;
  const { nextFunding, myCurrentFundingLocked: locked } = message;
  const lock = locked === undefined ? {} : receiveLock(context, locked.myCurrentFundingLockedTxid);
  const splice = nextFunding && attemptWithTxid(data, nextFunding.nextFundingTxid);
  if (namesUnknownSplice(data, message))
    return {
      ...lock,
      effects: [abortMessage(data, peerText`this node does not know the transaction of next_funding`)],
    };
  if (nextFunding === undefined || splice === undefined) return lock;
  const asksForCommitment = (nextFunding.retransmitFlags & RETRANSMIT) !== 0;
  // Once a dual-funding transaction has confirmed, we ignore requests to retransmit commitment_signed. The peer will
  // abandon the signature exchange when it sees the confirmation, and may send channel_ready before our retransmission
  // arrives.
  //
  // There is one exception: if we already have the peer's tx_signatures, we respond by retransmitting our own
  // tx_signatures. Core Lightning requests commitment_signed even at that stage, and does not accept channel_ready
  // until it receives our tx_signatures again.
  if (asksForCommitment && isOpeningDecided(data) && splice.remoteSignatures === undefined) return lock;
  const lacksCommitment = asksForCommitment && splice === unfinishedSplice(data);
  return {
    ...lock,
    effects: [
      ...(lacksCommitment ? [signedOnSplice(data, htlcs, splice)] : []),
      ...(hasSigned(splice) ? [spliceSignatures(data, splice)] : []),
    ],
  };
}

/**
 * Returns whether the peer's commitment_signed names the current funding transaction or a pending splice. Always
 * returns true for start_batch.
 */
function signsKnownFunding(data: ChannelData, event: ChannelEvent): boolean {
  if (event.type !== 'commitment_signed') return event.type === 'start_batch';
  const { fundingTxid } = event;
  return [data, ...splicesOf(data)].some(({ funding }) => funding && fundingTxid && equals(funding.txid, fundingTxid));
}

export const reestablishingGuards = {
  signsKnownFunding: ({ context, event }) => signsKnownFunding(context.data, event),
  lacksOurCommitment: ({ context, event }) =>
    event.type === 'message' &&
    event.message.type === 'channel_reestablish' &&
    lacksOurCommitment(context.data, event.message),
  namesUnknownSplice: ({ context, event }) =>
    event.type === 'channel_reestablish' && namesUnknownSplice(context.data, event),
  asksForAnnouncement: ({ context, event }) =>
    event.type === 'channel_reestablish' && asksForAnnouncement(context.data, event),
} satisfies Guards;

export const reestablishingActions = {
  resumeSplice: step('channel_reestablish', resumeSplice),
};
