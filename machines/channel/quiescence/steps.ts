import { channelIdOf, type ChannelContext, type Step } from '../context.ts';
import type { HeldRemoval } from '../data.ts';
import { always, step } from '../stepping.ts';
import { decideRemoval } from '../updates/steps.ts';

const sendStfu = ({ data }: ChannelContext, initiator: 0 | 1): Step => ({
  effects: [{ type: 'send', message: { type: 'stfu', channelId: channelIdOf(data), initiator } }],
});

/**
 * Defers the removal of a received HTLC until quiescence ends. We leave the HTLC's state unchanged for now, because we
 * may still have to send a commitment_signed for the peer's last updates. If we changed the state, that
 * commitment_signed would also cover a removal that we have not sent.
 */
function holdRemoval({ data, htlcs }: ChannelContext, { id, removal }: HeldRemoval): Step {
  const held = data.heldRemovals ?? [];
  const isDecided =
    htlcs.get('received', id)?.state !== 'RCVD_ADD_ACK_REVOCATION' || held.some((each) => each.id === id);
  return isDecided ? {} : { data: { heldRemovals: [...held, { id, removal }] } };
}

/**
 * Applies the fulfills and fails that we deferred during quiescence. This updates the HTLCs' states, but sends no
 * messages. We send the messages when channel updates resume. If the channel closes before then, the HTLCs are resolved
 * on chain.
 */
function releaseRemovals(context: ChannelContext): Step {
  for (const { id, removal } of context.data.heldRemovals ?? []) decideRemoval(context, id, removal, false);
  return { data: { heldRemovals: undefined } };
}

export const quiescenceActions = {
  sendStfu: always((context) => sendStfu(context, 1)),
  answerStfu: always((context) => sendStfu(context, 0)),
  holdRemoval: step('removeHtlc', holdRemoval),
  releaseRemovals: always(releaseRemovals),
  disconnectOnQuiescence: always(() => ({ effects: [{ type: 'disconnect', reason: 'that ends the quiescence' }] })),
};
