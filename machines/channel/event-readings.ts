import { equals } from 'uint8arrays';
import { scidFromParts } from '../../protocols/gossip/short-channel-id.ts';
import { messageTables, type Message } from '../../protocols/wire/messages.ts';
import { printableText } from '../../protocols/wire/text.ts';
import { fundingOutput } from '../commitment/funding.ts';
import { deadlineFailure } from './commitments/deadlines.ts';
import { negotiated, type ChannelContext } from './context.ts';
import type { ChannelData, ChannelFailure } from './data.ts';
import { kindOfSpend as spendKind, type SpendKind } from './ending/spending.ts';
import type { ChannelEvent } from './events.ts';
import { hasNegotiated } from './features.ts';
import { isFirstEdition, type ChannelPolicy } from './policy.ts';
import { violationOf } from './rules.ts';
import type { EventOf } from './stepping.ts';
import { ChannelViolation } from './violation.ts';

export const isPeerMessage = (event: ChannelEvent): event is Message => Object.hasOwn(messageTables, event.type);

/** A channel that made room for another one has this failure code. */
const PLACE_NEEDED = 'place_needed';

/** Tells whether nothing of an abandoned channel is to be remembered. */
export const isForgotten = ({ failure }: ChannelData): boolean => failure?.code === PLACE_NEEDED;

/**
 * Tells whether the peer opened the channel, no block ever held its funding, and no balance in it is ours. Without
 * HTLCs it may then be forgotten (BOLT 5, "Failing a Channel").
 */
export const isWorthless = ({ isOpener, shortChannelId, toLocalMsat }: ChannelData): boolean =>
  !isOpener && shortChannelId === undefined && toLocalMsat === 0n;

export const offline = 'the peer is not connected';

export function violationIn(context: ChannelContext, event: ChannelEvent): ChannelViolation | undefined {
  return isPeerMessage(event) ? violationOf(context, event) : undefined;
}

export function failureOf(event: ChannelEvent): ChannelFailure {
  if (event.type === 'fail' || event.type === 'fallBehind') return event.failure;
  if (event.type === 'outdated')
    return { code: 'fallen_behind', reason: 'this node has lost state: its tower knows a later one', by: 'local' };
  if (event.type === 'error') return { code: 'peer_error', reason: printableText(event.data), by: 'remote' };
  if (event.type === 'fundingUnavailable') return { code: 'funding_unavailable', reason: event.reason, by: 'local' };
  if (event.type === 'answerOverdue')
    return { code: 'answer_overdue', reason: `the peer has not sent ${event.message} in time`, by: 'remote' };
  if (event.type === 'openingTimedOut') {
    return { code: 'opening_timed_out', reason: 'the peer did not go on with the opening in time', by: 'local' };
  }
  if (event.type === 'fundingDepth') {
    return {
      code: 'wrong_funding',
      reason: 'the funding output does not pay the agreed amount to the agreed script',
      by: 'local',
    };
  }
  if (event.type === 'fundingSpent') {
    return {
      code: 'wrong_funding',
      reason: 'what was named as the funding output is another one, and it is spent',
      by: 'local',
    };
  }
  if (event.type === 'placeNeeded') {
    return { code: PLACE_NEEDED, reason: 'the channel failed before its funding confirmed', by: 'local' };
  }
  if (event.type === 'fundingTimedOut')
    return { code: 'funding_timed_out', reason: 'the funding did not confirm within 2016 blocks', by: 'local' };
  if (event.type === 'fundingDoubleSpent')
    return { code: 'funding_double_spent', reason: 'another transaction spent the coins of the funding', by: 'local' };
  return { code: 'connection_lost', reason: 'the connection was lost before the channel was funded', by: 'remote' };
}

/** Tells whether the output at the funding outpoint is the one that both agreed on. */
export function paysFunding({ data }: ChannelContext, event: EventOf<'fundingDepth'>): boolean {
  const { scriptPubkey } = fundingOutput(data.local.fundingPubkey, negotiated(data).remote.fundingPubkey);
  return event.amountSat === data.fundingSatoshis && equals(event.script, scriptPubkey);
}

/**
 * Returns the short channel id, which is the funding output's place in the chain (BOLT 7, "Definition of
 * short_channel_id").
 */
export function placeOf(
  { funding }: ChannelData,
  { blockHeight, transactionIndex }: EventOf<'fundingDepth'>,
): bigint | undefined {
  return funding && scidFromParts({ blockHeight, transactionIndex, outputIndex: funding.outputIndex });
}

export function unexpected(event: ChannelEvent): ChannelViolation {
  const name = event.type === 'message' ? event.message.type : event.type;
  return new ChannelViolation('unexpected_message', `${name} does not belong to the channel's present state`);
}

export const kindOfSpend = (context: ChannelContext, event: ChannelEvent): SpendKind | undefined =>
  event.type === 'fundingSpent' ? spendKind(context, event) : undefined;

/**
 * Tells whether a message may come before the peer's channel_reestablish. Those of BOLT 7 do not depend on it (BOLT 2,
 * "Message Retransmission"). lnd also sends a redundant `channel_ready` first.
 */
export const mayPrecedeReestablish = (type: Message['type'], policy: ChannelPolicy): boolean =>
  ['channel_reestablish', 'announcement_signatures', 'error', 'warning'].includes(type) ||
  (type === 'channel_ready' && !isFirstEdition(policy));

/**
 * Tells whether the event is an `error` with exactly this text. A peer that sends it keeps the channel, if that has a
 * commitment.
 */
export const keepsChannel = ({ data, environment }: ChannelContext, event: ChannelEvent, text: string): boolean =>
  event.type === 'error' &&
  printableText(event.data) === text &&
  data.localSignatures !== undefined &&
  !isFirstEdition(environment.policy);

/**
 * Tells whether lnd refuses our `shutdown` because its graph lacks the channel, as in the first second after
 * `channel_ready`. It keeps the channel and waits for another `shutdown` (`sendShutdownEvents` in
 * lnwallet/chancloser/rbf_coop_transitions.go).
 */
export const cannotDisableChannel = ({ data }: ChannelContext, event: ChannelEvent): boolean =>
  event.type === 'error' &&
  hasNegotiated(data, 'option_simple_close') &&
  data.localSignatures !== undefined &&
  printableText(event.data).startsWith('unable to disable channel: ');

export const isBlock = (event: ChannelEvent): event is EventOf<'blockConnected' | 'blockDisconnected'> =>
  event.type === 'blockConnected' || event.type === 'blockDisconnected';

export const deadlineIn = (context: ChannelContext, event: ChannelEvent): ChannelFailure | undefined =>
  event.type === 'blockConnected' && event.wasMissed !== true ? deadlineFailure(context, event.height) : undefined;

export const isUnspent = (event: ChannelEvent): boolean => event.type === 'fundingSpent' && event.depth === 0;

/**
 * Tells whether the peer named somebody else's output as the funding: no block ever held the funding, and neither side
 * signed the transaction that spends it.
 */
export function isSpendOfNothing(context: ChannelContext, event: ChannelEvent): boolean {
  const { isRecovered, shortChannelId } = context.data;
  if (isRecovered || shortChannelId !== undefined || isUnspent(event)) return false;
  return ['unknown', 'ahead'].includes(kindOfSpend(context, event) ?? '');
}
