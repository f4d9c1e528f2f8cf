import { assertEvent } from 'xstate';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { commitmentMessages } from '../commitments/batches.ts';
import { channelIdOf, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import type { ChannelEvent } from '../events.ts';
import { failureOf, warn } from '../failures.ts';
import { violationIn } from '../rules.ts';
import { isDualFundingPending } from '../splice/attempts.ts';
import { fundingRecords, namesUnknownSplice } from '../splice/reestablishing.ts';
import { always, step, tell } from '../stepping.ts';
import { withoutRefusedFeerate } from '../updates/refused-feerate.ts';
import { rollBackUnsigned, signedUpdates, waitingRemovals } from '../updates/steps.ts';
import { ChannelViolation } from '../violation.ts';
import { missesCommitment, missesRevocation, reestablishMessage } from './rules.ts';

type Reestablish = MessageOf<'channel_reestablish'>;

/**
 * Sends channel_reestablish, the first message for a channel on a new connection (BOLT 2, "Message Retransmission").
 */
function sendReestablish({ data, environment }: ChannelContext): Step {
  const message = reestablishMessage(data, channelIdOf(data), environment.localPoint);
  return { effects: [{ type: 'sendReestablish', message: { ...message, ...fundingRecords(data) } }] };
}

/**
 * Asks the peer to force close, by sending a channel_reestablish with a `next_commitment_number` of 0. The peer must
 * then fail the channel and broadcast its commitment (BOLT 2, "Message Retransmission"). This message is the only way
 * to make lnd force close. If we sent just an `error`, lnd would merely stop using the channel.
 */
function askToClose({ data, environment }: ChannelContext): Step {
  const message = reestablishMessage(data, channelIdOf(data), environment.localPoint);
  return { effects: [{ type: 'sendReestablish', message: { ...message, nextCommitmentNumber: 0 } }] };
}

/**
 * Retransmits the messages that the peer missed, rebuilding them from the channel's state. We send:
 * 1. channel_ready
 * 2. our last revoke_and_ack and commitment_signed, in their original order (BOLT 2, "Message Retransmission")
 * 3. the HTLC removals that we have not signed yet
 *
 * If `order` is `revocationOnly`, we skip commitment_signed. A peer rejects that message once it has begun to negotiate
 * the closing fee (see `earlyClosing`).
 */
function resume(
  { data: before, htlcs, environment }: ChannelContext,
  message: Reestablish,
  order: 'revocationFirst' | 'commitmentFirst' | 'revocationOnly',
): Step {
  const data = missesCommitment(before, message) ? withoutRefusedFeerate(before) : before;
  const context = { data, htlcs, environment };
  const ready: ChannelEffect[] = data.localReady && startsFromZero(data, message) ? [{ type: 'sendReady' }] : [];
  const revocation: ChannelEffect[] = missesRevocation(data, message)
    ? [{ type: 'sendRevocation', revokedCommitmentNumber: data.localCommitmentNumber - 1 }]
    : [];
  const commitment: ChannelEffect[] =
    order !== 'revocationOnly' && missesCommitment(data, message)
      ? [...signedUpdates(context), ...commitmentMessages(data, htlcs)]
      : [];
  const again = order === 'commitmentFirst' ? [...commitment, ...revocation] : [...revocation, ...commitment];
  return {
    data: { feeUpdates: data.feeUpdates, replacedCommitments: data.replacedCommitments },
    effects: [...ready, ...again, ...waitingRemovals(context)],
  };
}

/**
 * Returns whether channel_ready must be retransmitted. That is the case if both sides are still on their first
 * commitment and there was no splice (BOLT 2, "Message Retransmission").
 */
const startsFromZero = (data: ChannelData, message: Reestablish): boolean =>
  data.localCommitmentNumber === 0 &&
  message.nextCommitmentNumber === 1 &&
  data.splices === undefined &&
  data.formerFundings === undefined &&
  (isDualFundingPending(data) || !namesUnknownSplice(data, message));

/**
 * Repeats the HTLC notices after a restart, since the forwarding, payment and invoice actors may have missed them.
 * Duplicate notices are normally harmless.
 *
 * However, we skip a received HTLC if we have already decided to remove it, and are only waiting for quiescence to end.
 * If we reported that HTLC again, the node could forward it or accept it as a payment, even though the channel is about
 * to fail it.
 */
function repeatNotices({ data: { heldRemovals = [] }, htlcs }: ChannelContext): Step {
  const received = htlcs
    .inState('RCVD_ADD_ACK_REVOCATION')
    .filter(({ details }) => !heldRemovals.some(({ id }) => id === details.id))
    .map(({ details }): ChannelEffect => ({ type: 'htlcReceived', htlc: details }));
  const fulfilled = [...htlcs.rows()].flatMap(({ details, removal }): ChannelEffect[] =>
    details.direction === 'offered' && removal?.kind === 'fulfilled'
      ? [{ type: 'htlcFulfilled', htlc: details, paymentPreimage: removal.paymentPreimage }]
      : [],
  );
  return { effects: [...received, ...fulfilled] };
}

function unexpected(event: ChannelEvent): ChannelViolation {
  const name = event.type === 'message' ? event.message.type : event.type;
  return new ChannelViolation('unexpected_message', peerText`${name} does not belong to the channel's present state`);
}

const failOn = (violation: ChannelViolation): ChannelEvent => ({
  type: 'fail',
  failure: { code: violation.code, reason: violation.message, by: 'local' },
  peerText: violation.peerText,
});

export const connectionActions = {
  deliver: tell(({ event }) => {
    assertEvent(event, 'message');
    return event.message;
  }),
  noteFeatures: step('connected', (_context, { features }) => ({ data: { features } })),
  rollBackUnsigned: always((context) => rollBackUnsigned(context)),
  sendReestablish: always(sendReestablish),
  askToClose: always(askToClose),
  resumeRevocationFirst: step('channel_reestablish', (context, message) => resume(context, message, 'revocationFirst')),
  resumeCommitmentFirst: step('channel_reestablish', (context, message) => resume(context, message, 'commitmentFirst')),
  resumeRevocation: step('channel_reestablish', (context, message) => resume(context, message, 'revocationOnly')),
  tellReestablished: tell(() => ({ type: 'reestablished' })),
  tellDataLoss: tell(() => {
    const reason = 'this node has lost state: the peer holds a revocation that we do not remember having given';
    return { type: 'fallBehind', failure: { code: 'fallen_behind', reason, by: 'local' } };
  }),
  tellOutdated: tell(({ event }) => ({ type: 'fallBehind', failure: failureOf(event) })),
  warnOfViolation: always((context, event) => {
    const violation = violationIn(context, event);
    return violation?.answer === 'warning' ? warn(context, violation) : {};
  }),
  dropOrFail: tell(({ context, event }) => {
    const violation = violationIn(context, event);
    if (violation?.answer !== 'error') return { type: 'dropConnection' };
    return failOn(violation);
  }),
  warnOfUnexpected: always((context, event) => warn(context, unexpected(event))),
  dropConnection: tell(() => ({ type: 'dropConnection' })),
  disconnect: always((_context, event) => {
    const { reason } = failureOf(event);
    return {
      effects: [{ type: 'disconnect', reason: event.type === 'error' ? `the peer says: “${reason}”` : reason }],
    };
  }),
  failOnPeerError: tell(({ event }) => ({ type: 'fail', failure: failureOf(event) })),
  failOnUnexpected: tell(({ event }) => failOn(unexpected(event))),
  repeatNotices: always(repeatNotices),
};
