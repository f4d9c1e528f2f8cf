import { equals } from 'uint8arrays';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { feerateOf } from '../commitments/balances.ts';
import { channelIdOf, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, FeeUpdate } from '../data.ts';

/** Returns whether we proposed a new feerate that the peer has not acknowledged. */
const isUnanswered = ({ state, feeratePerKw }: FeeUpdate, present: number): boolean =>
  feeratePerKw !== present && (state === 'SENT_ADD_HTLC' || state === 'SENT_ADD_COMMIT');

/** Returns whether a warning is the peer's answer to our update_fee. */
export const refusesFeerate = ({ data }: ChannelContext, { channelId }: MessageOf<'warning'>): boolean =>
  data.feeUpdates.some((update) => isUnanswered(update, data.feeratePerKw)) && equals(channelId, channelIdOf(data));

/**
 * Records that the peer rejected our update_fee. A peer rejects an unreasonable feerate by sending a warning and
 * closing the connection (BOLT 2, "Updating Fees: update_fee").
 */
export const noteRefusedFeerate = ({ data }: ChannelContext): Step => ({
  data: {
    refusedFeeratePerKw: data.feeUpdates.findLast((update) => isUnanswered(update, data.feeratePerKw))?.feeratePerKw,
    feeUpdates: data.feeUpdates.map((update) =>
      isUnanswered(update, data.feeratePerKw) ? { ...update, isRefused: true as const } : update,
    ),
  },
});

/**
 * Prepares a rejected update_fee for retransmission by resetting its feerate to the channel's current feerate. If we
 * resent the rejected feerate, the peer would disconnect again. The change is allowed, because retransmitted updates
 * may "involve different fees" (BOLT 2, "Message Retransmission").
 *
 * The peer may have kept our signature for the commitment with the rejected feerate. We record that commitment in
 * `replacedCommitments`, so that we can recognize it on chain.
 */
export function withoutRefusedFeerate(data: ChannelData): ChannelData {
  if (!data.feeUpdates.some(({ isRefused }) => isRefused)) return data;
  const feeratePerKw = feerateOf(data, 'remote', 'previous');
  const replaced = { commitmentNumber: data.remoteCommitmentNumber, feeratePerKw: feerateOf(data, 'remote', 'latest') };
  return {
    ...data,
    feeUpdates: data.feeUpdates.map(({ isRefused, ...update }) => (isRefused ? { ...update, feeratePerKw } : update)),
    replacedCommitments: [
      ...(data.replacedCommitments ?? []).filter(({ commitmentNumber }) => commitmentNumber >= data.remoteRevocations),
      replaced,
    ],
  };
}
