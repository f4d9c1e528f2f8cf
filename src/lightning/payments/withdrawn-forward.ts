import type { ChannelDirectory } from './directory.ts';
import type { LiveCircuit } from './live-circuit.ts';

/**
 * Lets a circuit ask again for the HTLC that a start has withdrawn. The disk may be an old copy, and the HTLC sent or
 * failed long ago. So the peers of both channels must have confirmed their states, and no other channel may take it.
 */
export function renewRequest(circuit: LiveCircuit, directory: ChannelDirectory): void {
  const { incoming, outgoing } = circuit.actor.data;
  const channels = [...directory.channels()];
  const isOnline = (index: number | undefined): boolean =>
    channels.some(({ channelIndex, isOffline }) => channelIndex === index && isOffline !== true);
  if (!isOnline(incoming.channelIndex) || !isOnline(outgoing.channelIndex)) return;
  const request = circuit.readAgain?.();
  // A provider has deducted its fee from such a forward, which a new offer would not tell the payee.
  if (request?.next.amountMsat !== outgoing.amountMsat) return;
  circuit.request = request;
  for (const { channelIndex } of channels)
    if (channelIndex !== outgoing.channelIndex) circuit.refusedBy.push(channelIndex);
}
