import { matchesState } from 'xstate';
import type { ChannelStateValue } from '../channel.ts';
import { closesOf } from '../closing/simple-closes.ts';
import type { ChannelData } from '../data.ts';

/**
 * A peer owes these messages at once, and only the peer can hold them up. `closing_signed` is not among them, since a
 * peer's owner may take time over the fee. Without the peer's `closing_complete`, the opener pays for the close itself.
 */
export const promptAnswers = [
  'channel_reestablish',
  'revoke_and_ack',
  'commitment_signed',
  'shutdown',
  'closing_complete',
  'closing_sig',
] as const;
export type PromptAnswer = (typeof promptAnswers)[number];

/**
 * Returns the messages that a channel waits for on its connection. The number tells one from the next message of the
 * same kind.
 */
export function awaitedAnswers(
  { connection, lifecycle, remoteCommitment, localCommitment }: ChannelStateValue,
  data: ChannelData,
  hasHtlcs: boolean,
): Partial<Record<PromptAnswer, number>> {
  if (connection === 'reestablishing') return { channel_reestablish: 0 };
  if (connection !== 'online') return {};
  const isShutdownSent =
    typeof lifecycle === 'object' && 'shuttingDown' in lifecycle && lifecycle.shuttingDown === 'sent';
  const signing = typeof lifecycle === 'object' && 'signingClose' in lifecycle ? lifecycle.signingClose : undefined;
  const isProposed = signing === 'proposed' || matchesState({ closing: { simple: 'proposed' } }, lifecycle);
  const takesUpdates = lifecycle === 'normal' || (typeof lifecycle === 'object' && 'shuttingDown' in lifecycle);
  return {
    ...(takesUpdates && typeof remoteCommitment === 'object' && { revoke_and_ack: data.remoteRevocations }),
    ...(localCommitment !== 'current' && { commitment_signed: data.localCommitmentNumber }),
    // lnd before 0.18 drops a shutdown that comes while HTLCs are pending, and waits for another.
    ...(((isShutdownSent && !hasHtlcs) || signing === 'resuming') && { shutdown: 0 }),
    ...(signing === 'ready' && data.isOpener && data.simpleClose?.pays !== true && { closing_complete: 0 }),
    ...(isProposed && { closing_sig: closesOf(data, 'local').length }),
  };
}
