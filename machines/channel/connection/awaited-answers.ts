import { matchesState } from 'xstate';
import type { ChannelStateValue } from '../channel.ts';
import type { ChannelData } from '../data.ts';
import type { PromptAnswer } from '../events.ts';
import { lifecycleOf, takesUpdates } from '../lifecycle.ts';
import { closesOf } from '../simple-close/closes.ts';

/**
 * Returns the messages that the channel is waiting for from the peer. Each maps to a counter that distinguishes
 * successive messages of the same type.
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
    // lnd before 0.18 drops a shutdown that comes while HTLCs are pending, and waits for another.
    ...(((isShutdownSent && !hasHtlcs) || signing === 'resuming') && { shutdown: 0 }),
    ...(signing === 'ready' && data.isOpener && data.simpleClose?.pays !== true && { closing_complete: 0 }),
    ...(isProposed && { closing_sig: closesOf(data, 'local').length }),
    ...(funding === 'aborting' && { tx_abort: 0 }),
  };
}
