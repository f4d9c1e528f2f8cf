/** Aborts a splice or dual-funding attempt, and determines the reason to report. */
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { printableText } from '../../../protocols/wire/text.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelEffect } from '../effects.ts';
import type { ChannelEvent } from '../events.ts';
import { violationIn } from '../rules.ts';
import { always } from '../stepping.ts';
import { isOpeningDecided, isDualFundingPending } from './attempts.ts';
import { checksSplices } from './confirmable.ts';
import { constructionFault, proposalFault } from './rules.ts';
import { abortMessage, acceptance, dropNegotiation, dropUnsigned } from './steps.ts';

const tooLate = ({ data }: ChannelContext): PeerText =>
  isDualFundingPending(data)
    ? peerText`the funding can no longer be replaced`
    : peerText`the pending splice is already confirmed`;

/** Returns the text of the tx_abort that we send in response to this event. */
function abortText(context: ChannelContext, event: ChannelEvent): PeerText {
  if (event.type === 'abortSplice') return event.peerText ?? peerText`this node cannot go on with the transaction now`;
  if (event.type === 'splice_init' || event.type === 'tx_init_rbf')
    return proposalFault(context, event) ?? tooLate(context);
  if (event.type === 'commitment_signed' || event.type === 'tx_signatures')
    return violationIn(context, event)?.peerText ?? tooLate(context);
  return constructionFault(context) ?? tooLate(context);
}

/**
 * Returns the reason why a splice or dual-funding attempt failed, such as an abort by the peer or a lost connection. If
 * we are the first side to send tx_abort, the reason comes from `aborting` instead.
 */
function otherReason(context: ChannelContext, event: ChannelEvent): string {
  const { data } = context;
  if (event.type === 'abortSplice') return event.reason;
  if (event.type === 'tx_abort') return `the peer declined: “${printableText(event.data.subarray(0, 1_000))}”`;
  if (event.type === 'message' && event.message.type === 'channel_reestablish')
    return 'the peer reconnected after our UTXOs were released';
  if (event.type === 'stfu') return 'the peer asked for quiescence at the same time, and goes first';
  if (event.type === 'close' || event.type === 'shutdown' || data.failure !== undefined)
    return 'the channel is being closed';
  return isOpeningDecided(data) ? tooLate(context) : 'the connection to the peer ended';
}

/**
 * If we are declining the opener's RBF attempt, returns a tx_ack_rbf to send just before our tx_abort. This is a
 * workaround: a Core Lightning opener fails the channel if we answer tx_init_rbf directly with tx_abort
 * (`handle_tx_abort` in openingd/dualopend.c).
 */
function acknowledgement(context: ChannelContext, event: ChannelEvent): ChannelEffect[] {
  const { isOpener, localReady, openingAttempts, spliceRequest, spliceConstruction } = context.data;
  const last = openingAttempts?.at(-1);
  const isUnanswered =
    spliceRequest === undefined && (event.type === 'tx_init_rbf' || spliceConstruction !== undefined);
  if (isOpener || localReady || !isUnanswered || last?.remoteSignatures === undefined) return [];
  return [acceptance(context, last.contribution.amountSat)];
}

const aborting = (drop: (context: ChannelContext, reason: string) => Step) =>
  always((context, event) => {
    const text = abortText(context, event);
    const reason = event.type === 'abortSplice' ? event.reason : text;
    const { effects = [], ...step } = drop(context, reason);
    return { ...step, effects: [...acknowledgement(context, event), abortMessage(context.data, text), ...effects] };
  });

export const abortingActions = {
  sendAbort: aborting(() => ({})),
  abortNegotiation: aborting(({ data }, reason) => dropNegotiation(data, reason)),
  abortUnsigned: aborting(({ data }, reason) => dropUnsigned(data, reason)),
  echoAbort: always(({ data }) => ({ effects: [abortMessage(data, peerText``)] })),
  noteEcho: always(({ environment }) => (checksSplices(environment.policy) ? { data: { hasEchoedAbort: true } } : {})),
  forgetEcho: always(({ data }) => (data.hasEchoedAbort === true ? { data: { hasEchoedAbort: undefined } } : {})),
  dropNegotiation: always((context, event) => dropNegotiation(context.data, otherReason(context, event))),
  /**
   * Cancels any splice or dual-funding negotiation because the channel is closing, for example after a spend of the
   * funding output.
   */
  leaveAttempt: always(({ data }) => dropNegotiation(data, 'the channel is being closed')),
  dropUnsigned: always((context, event) => dropUnsigned(context.data, otherReason(context, event))),
};
