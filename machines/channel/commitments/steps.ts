import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { insertSecret, secretIndex } from '../../commitment/secrets.ts';
import { stateAfter, type CommitmentStep } from '../../htlc/htlc-states.ts';
import type { HtlcRow } from '../../htlc/htlc-table.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import { always, step, tell } from '../stepping.ts';
import { collectCommitment, commitmentMessages, withSignatures } from './batches.ts';

/** Signs the peer's next commitment (BOLT 2, "Committing Updates So Far: commitment_signed"). */
function signCommitment({ data, htlcs }: ChannelContext): Step {
  htlcs.dance('commitSent');
  const next = {
    ...data,
    remoteCommitmentNumber: data.remoteCommitmentNumber + 1,
    feeUpdates: advanceFeeUpdates(data, 'commitSent').feeUpdates,
  };
  return { data: next, effects: commitmentMessages(next, htlcs) };
}

/**
 * Stores the peer's signatures for our new commitment, and revokes our old commitment. A guard has already verified the
 * signatures (BOLT 2, "Committing Updates So Far: commitment_signed").
 */
function receiveCommitment({ data, htlcs }: ChannelContext, message: MessageOf<'commitment_signed'>): Step {
  htlcs.dance('commitReceived');
  htlcs.dance('revocationSent');
  const settled = settle(
    advanceFeeUpdates(advanceFeeUpdates(data, 'commitReceived'), 'revocationSent'),
    htlcs.releaseSettled(),
  );
  return {
    data: {
      ...settled.data,
      localCommitmentNumber: data.localCommitmentNumber + 1,
      ...withSignatures(data, message),
    },
    effects: [{ type: 'sendRevocation', revokedCommitmentNumber: data.localCommitmentNumber }, ...settled.effects],
  };
}

/**
 * Applies the peer's revoke_and_ack. A guard has already validated the message
 * (BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack").
 */
function receiveRevocation({ data, htlcs }: ChannelContext, message: MessageOf<'revoke_and_ack'>): Step {
  const received = htlcs.inState('SENT_ADD_ACK_COMMIT');
  htlcs.dance('revocationReceived');
  const settled = settle(advanceFeeUpdates(data, 'revocationReceived'), htlcs.releaseSettled());
  return {
    data: {
      ...settled.data,
      remoteRevocations: data.remoteRevocations + 1,
      remoteSecrets: insertSecret(data.remoteSecrets, secretIndex(data.remoteRevocations), message.perCommitmentSecret),
      remoteCurrentPoint: data.remoteNextPoint,
      remoteNextPoint: message.nextPerCommitmentPoint,
    },
    effects: [
      ...settled.effects,
      ...received.map(({ details }): ChannelEffect => ({ type: 'htlcReceived', htlc: details })),
    ],
  };
}

/**
 * Advances the state of each pending fee update when a commitment_signed or revoke_and_ack is sent or received. Once an
 * update is irrevocably committed, its feerate becomes the channel's feerate.
 */
function advanceFeeUpdates(data: ChannelData, step: CommitmentStep): ChannelData {
  if (data.feeUpdates.length === 0) return data;
  const moved = data.feeUpdates.map((update) => ({ ...update, state: stateAfter(update.state, step) }));
  const done = moved.findLastIndex(
    ({ state }) => state === 'SENT_ADD_ACK_REVOCATION' || state === 'RCVD_ADD_ACK_REVOCATION',
  );
  return { ...data, feeratePerKw: moved[done]?.feeratePerKw ?? data.feeratePerKw, feeUpdates: moved.slice(done + 1) };
}

/**
 * Updates the balances for the `ended` HTLCs, whose removal is now irrevocably committed. Also emits notices that
 * report the outcome of those HTLCs.
 */
function settle(data: ChannelData, ended: readonly HtlcRow[]): { data: ChannelData; effects: ChannelEffect[] } {
  let { toLocalMsat, toRemoteMsat } = data;
  const effects: ChannelEffect[] = [];
  for (const { details: htlc, removal } of ended) {
    if (removal === undefined) continue;
    if (removal.kind === 'fulfilled') {
      const gainMsat = htlc.direction === 'offered' ? -htlc.amountMsat : htlc.amountMsat;
      toLocalMsat += gainMsat;
      toRemoteMsat -= gainMsat;
    }
    if (htlc.direction === 'received') effects.push({ type: 'htlcEnded', htlc, removal });
    else if (removal.kind !== 'fulfilled') effects.push({ type: 'htlcFailed', htlc, removal });
  }
  return { data: { ...data, toLocalMsat, toRemoteMsat }, effects };
}

export const commitmentActions = {
  signCommitment: always(signCommitment),
  receiveCommitment: step('commitment_signed', receiveCommitment),
  tellRevocationSent: tell(() => ({ type: 'revocationSent' })),
  receiveRevocation: step('revoke_and_ack', receiveRevocation),
  startBatch: step('start_batch', (_context, { batchSize: size }) => ({
    data: { commitmentBatch: { size, received: [] } },
  })),
  collectCommitment: step('commitment_signed', collectCommitment),
  dropBatch: always(() => ({ data: { commitmentBatch: undefined } })),
};
