import { matchesState } from 'xstate';
import type { ChannelStateValue } from '../channel.ts';
import type { ChannelData } from '../data.ts';
import type { PromptAnswer } from '../events.ts';
import { lifecycleOf, takesUpdates } from '../lifecycle.ts';
import { closesOf } from '../simple-close/closes.ts';

/**
 * Returns the types of the messages that the peer owes us. Each type maps to a counter, such as a commitment number.
 * The counter lets the caller tell whether we are still waiting for the same message, or for a later message of the
 * same type.
 */
export function awaitedAnswers(
  { connection, lifecycle, remoteCommitment, localCommitment, funding }: ChannelStateValue,
  data: ChannelData,
  hasHtlcs: boolean,
): Partial<Record<PromptAnswer, number>> {
  if (connection === 'reestablishing') return { channel_reestablish: 0 };
  if (connection !== 'online') return {};
  const isShutdownSent =
    typeof lifecycle === 'object' && 'shuttingDown' in lifecycle && lifecycle.shuttingDown === 'sent';
  const signing = typeof lifecycle === 'object' && 'signingClose' in lifecycle ? lifecycle.signingClose : undefined;
  const isProposed = signing === 'proposed' || matchesState({ closing: { simple: 'proposed' } }, lifecycle);
  const mayUpdate = takesUpdates(lifecycleOf({ lifecycle }));
  return {
    ...(mayUpdate && typeof remoteCommitment === 'object' && { revoke_and_ack: data.remoteRevocations }),
    ...(localCommitment !== 'current' && { commitment_signed: data.localCommitmentNumber }),
    // While HTLCs are pending, we do not expect the peer to reply to our shutdown. The reason is that lnd before
    // version 0.18 discards a shutdown if HTLCs are pending, and waits for us to send the message again.
    ...(((isShutdownSent && !hasHtlcs) || signing === 'resuming') && { shutdown: 0 }),
    ...(signing === 'ready' && data.isOpener && data.simpleClose?.pays !== true && { closing_complete: 0 }),
    ...(isProposed && { closing_sig: closesOf(data, 'local').length }),
    ...(funding === 'aborting' && { tx_abort: 0 }),
  };
}
