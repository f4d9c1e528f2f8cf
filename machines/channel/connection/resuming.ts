import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { withoutRefusedFeerate } from '../commitments/refused-feerate.ts';
import { signedUpdates, waitingRemovals } from '../commitments/updates.ts';
import { channelIdOf, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import { commitmentMessages } from '../splice/batches.ts';
import { fundingRecords, namesUnknownSplice } from '../splice/reestablishing.ts';
import { missesCommitment, missesRevocation, reestablishMessage } from './reestablish.ts';

type Reestablish = MessageOf<'channel_reestablish'>;

/**
 * Sends channel_reestablish, the first message for a channel on a new connection (BOLT 2, "Message Retransmission").
 */
export function sendReestablish({ data, environment }: ChannelContext): Step {
  const message = reestablishMessage(data, channelIdOf(data), environment.localPoint);
  return { effects: [{ type: 'sendReestablish', message: { ...message, ...fundingRecords(data) } }] };
}

/**
 * Asks the peer to close the channel. A node that should expect commitment 0 must fail the channel and broadcast its
 * own commitment (BOLT 2, "Message Retransmission"). lnd closes for nothing else, since an `error` only makes it pause.
 */
export function askToClose({ data, environment }: ChannelContext): Step {
  const message = reestablishMessage(data, channelIdOf(data), environment.localPoint);
  return { effects: [{ type: 'sendReestablish', message: { ...message, nextCommitmentNumber: 0 } }] };
}

/**
 * Sends again what the peer missed. All of it follows from the channel's state. channel_ready comes first, since the
 * others need it. Our last revocation and our last commitment follow in their first order (BOLT 2, "Message
 * Retransmission"), then the removals that are not signed yet. A peer that began to negotiate a mutual close before it
 * had our last commitment_signed does not want that message any more: see `earlyClosing`.
 */
export function resume(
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
 * Tells whether neither side has a second commitment or a splice yet. Until then channel_ready is sent again (BOLT 2,
 * "Message Retransmission").
 */
const startsFromZero = (data: ChannelData, message: Reestablish): boolean =>
  data.localCommitmentNumber === 0 &&
  message.nextCommitmentNumber === 1 &&
  data.splices === undefined &&
  data.formerFundings === undefined &&
  !namesUnknownSplice(data, message);

/**
 * Repeats notices after a restart, since the actors that forward and get paid may not have heard them. To hear one
 * twice does no harm. An HTLC whose removal a quiescence held back is decided, though: reported again, it might be
 * forwarded or taken as a payment while the channel fails it.
 */
export function repeatNotices({ data: { heldRemovals = [] }, htlcs }: ChannelContext): Step {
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
