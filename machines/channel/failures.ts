/** Builds the reason for a channel failure, and the `error` and `warning` messages that we send to the peer. */
import { peerText, printable, type PeerText } from '../../protocols/wire/peer-text.ts';
import { printableText } from '../../protocols/wire/text.ts';
import { channelIdOf, type ChannelContext, type Step } from './context.ts';
import type { ChannelData, ChannelFailure } from './data.ts';
import { hasOwnFunds } from './dual-funding/funding-views.ts';
import type { ChannelEffect } from './effects.ts';
import type { ChannelEvent } from './events.ts';
import { isDualFundingPending } from './splice/attempts.ts';
import type { ChannelViolation } from './violation.ts';

/** The failure code of a channel that the user force closed. */
export const FORCED = 'force_close';

/** The failure code that we record when we drop a pending channel to make room for a new channel. */
const PLACE_NEEDED = 'place_needed';

/** The failure code of a dual-funded channel that was aborted before we signed its funding transaction. */
export const ABORTED = 'opening_aborted';

/**
 * Returns whether to delete an abandoned channel from the database. If we kept every abandoned channel, a peer could
 * fill our disk. For example, the peer could open any number of dual-funded channels with the same UTXO, and then
 * cancel them all by double-spending that UTXO. Each channel would leave behind a journal containing the peer's
 * `prevtx` transactions.
 */
export const isForgotten = (data: ChannelData): boolean =>
  data.failure?.code === PLACE_NEEDED ||
  data.failure?.code === ABORTED ||
  (isDualFundingPending(data) && !hasOwnFunds(data) && data.shortChannelId === undefined);

export function failureOf(event: ChannelEvent): ChannelFailure {
  if (event.type === 'fail' || event.type === 'fallBehind') return event.failure;
  if (event.type === 'outdated' && event.isBySigner)
    return { code: 'fallen_behind', reason: 'this node or its signer has lost state', by: 'local' };
  if (event.type === 'outdated')
    return { code: 'fallen_behind', reason: 'this node has lost state: its tower knows a later one', by: 'local' };
  if (event.type === 'error' || event.type === 'tx_abort')
    return { code: 'peer_error', reason: printableText(event.data), by: 'remote' };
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

const DATA_LOST = peerText`this node has lost the state of the channel, and asks for it to be closed with your latest commitment`;

/**
 * What the peer is told of a failure, by its code. The failure's `reason` is for the owner alone. Other failures
 * bring their own text, which is not stored, so an `error` that is repeated after a reconnection names no cause.
 */
const ERROR_TEXTS: Readonly<Record<string, PeerText>> = {
  [FORCED]: peerText`this node was told to close the channel without its peer`,
  data_lost: DATA_LOST,
  fallen_behind: DATA_LOST,
  fulfilment_deadline: peerText`the peer has not removed HTLCs that we fulfilled in time`,
  funding_double_spent: peerText`an input of the funding transaction was double-spent`,
  funding_replaced: peerText`a reorg has confirmed another attempt of the funding transaction`,
  funding_spent: peerText`the funding output was spent without a mutual close`,
  funding_unavailable: peerText`this node cannot go on with the opening`,
  htlc_timed_out: peerText`the peer still holds HTLCs that we offered and that have expired`,
  opening_timed_out: peerText`the peer did not go on with the opening in time`,
  wrong_funding: peerText`the funding output does not pay the agreed amount to the agreed script`,
};

/**
 * Sends an `error`, which names the channel and says in printable text what was wrong (BOLT 1, "The error and warning
 * Messages").
 */
export function errorMessage(
  { data }: ChannelContext,
  { code }: ChannelFailure,
  text: PeerText = ERROR_TEXTS[code] ?? peerText`the channel has failed earlier`,
): Step {
  return {
    effects: [{ type: 'send', message: { type: 'error', channelId: channelIdOf(data), data: printable(text) } }],
  };
}

/** Sends a `warning` and then closes the connection (BOLT 1, "The error and warning Messages"). */
export function warn({ data }: ChannelContext, violation: ChannelViolation): Step {
  return { effects: [warning(data, violation.peerText), { type: 'disconnect', reason: violation.message }] };
}

/**
 * Returns an effect that sends a `warning`. The effect does not fail the channel or close the connection
 * (BOLT 1, "The error and warning Messages").
 */
export const warning = (data: ChannelData, text: PeerText): ChannelEffect => ({
  type: 'send',
  message: { type: 'warning', channelId: channelIdOf(data), data: printable(text) },
});
