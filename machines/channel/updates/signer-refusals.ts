/**
 * Handles the updates that a node's validating signer does not allow. The node holds each `commitment_signed` until its
 * signer has signed it, so the peer knows nothing of a commitment that the signer has refused.
 */
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { stateBefore } from '../../htlc/htlc-states.ts';
import type { HtlcState } from '../../htlc/htlc.machine.ts';
import type { ChannelContext, Step } from '../context.ts';
import { warn } from '../failures.ts';
import { always, step, type Guards } from '../stepping.ts';
import { ChannelViolation } from '../violation.ts';

/** The updates that we cannot take back: our removals, and all that the peer has proposed. */
const BINDING: readonly HtlcState[] = ['SENT_REMOVE_COMMIT', 'SENT_ADD_ACK_COMMIT', 'SENT_REMOVE_ACK_COMMIT'];

/** Takes our new HTLCs and our new feerate out of the peer's latest commitment. `rollBackUnsigned` then drops them. */
function unsignOffers({ data, htlcs }: ChannelContext): Step {
  // If the feerate alone was refused, we must not propose it again with each block.
  const refused = data.feeUpdates.find(({ state }) => state === 'SENT_ADD_COMMIT' && htlcs.inState(state).length === 0);
  htlcs.unsignOffers();
  const feeUpdates = data.feeUpdates.map((update) =>
    update.state === 'SENT_ADD_COMMIT' ? { ...update, state: stateBefore(update.state, 'commitSent') } : update,
  );
  // The peer may have seen the unsigned updates, and forgets them only with the connection.
  return {
    data: { feeUpdates, ...(refused && { refusedFeeratePerKw: refused.feeratePerKw }) },
    effects: [{ type: 'disconnect', reason: "this node's signer has refused an update" }],
  };
}

export const signerRefusalGuards = {
  isLatestRefused: ({ context: { data }, event }) =>
    event.type === 'signatureRefused' && data.signing === 'remote' && event.number === data.remoteCommitmentNumber,
  hasOnlyOffers: ({ context: { data, htlcs } }) =>
    BINDING.every((state) => htlcs.inState(state).length === 0) &&
    !data.feeUpdates.some(({ state }) => BINDING.includes(state)),
} satisfies Guards;

export const signerRefusalActions = {
  unsignOffers: always(unsignOffers),
  // BOLT 2, "Committing Updates So Far: commitment_signed": we must not send a commitment without updates.
  cancelCommitment: always(({ data }) => ({ data: { remoteCommitmentNumber: data.remoteCommitmentNumber - 1 } })),
  // BOLT 2, "Updating Fees: update_fee": the receiver rejects a feerate that is unreasonably large.
  warnOfFeerate: step('feerateRefused', (context, { feeratePerKw, maxFeeratePerKw }) =>
    warn(
      context,
      new ChannelViolation(
        'fee_too_high',
        peerText`expected a feerate of at most ${maxFeeratePerKw} sat/kw, got ${feeratePerKw}`,
      ),
    ),
  ),
};
