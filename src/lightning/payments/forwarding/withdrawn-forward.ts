import type { ChannelDirectory } from '../switch/directory.ts';
import type { LiveCircuit } from './live-circuit.ts';

/**
 * Lets a circuit retry its outgoing HTLC, if a restart dropped that HTLC before we signed it into a commitment.
 *
 * Our database might be stale, in which case we may in fact have forwarded or failed the HTLC long ago. A peer's
 * `channel_reestablish` would reveal the stale state, so we wait until both the incoming and the outgoing channel are
 * reestablished. We also retry only over the original outgoing channel.
 */
export function renewRequest(circuit: LiveCircuit, directory: ChannelDirectory): void {
  const { incoming, outgoing } = circuit.actor.data;
  const isOnline = (index = -1): boolean => {
    const channel = directory.byIndex(index);
    return channel !== undefined && channel.isOffline !== true;
  };
  if (!isOnline(incoming.channelIndex) || !isOnline(outgoing.channelIndex)) return;
  const request = circuit.readAgain?.();
  // If the amount in the onion differs from the stored outgoing amount, then we deducted an LSP fee from this forward.
  // Do not retry such a forward, since the new HTLC would not declare the deduction.
  if (request?.next.amountMsat !== outgoing.amountMsat) return;
  circuit.request = request;
  for (const { channelIndex } of directory.channels())
    if (channelIndex !== outgoing.channelIndex) circuit.refusedBy.push(channelIndex);
}
