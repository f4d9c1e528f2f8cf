import type { ChannelDirectory } from '../switch/directory.ts';
import type { LiveCircuit } from './live-circuit.ts';

/**
 * Lets a circuit retry an unsigned outgoing HTLC that was dropped by a restart. If the database is stale, the HTLC may
 * in fact have been sent or failed long ago. Both channels must therefore be reestablished first, and the retry may use
 * only the original outgoing channel.
 */
export function renewRequest(circuit: LiveCircuit, directory: ChannelDirectory): void {
  const { incoming, outgoing } = circuit.actor.data;
  const channels = [...directory.channels()];
  const isOnline = (index: number | undefined): boolean =>
    channels.some(({ channelIndex, isOffline }) => channelIndex === index && isOffline !== true);
  if (!isOnline(incoming.channelIndex) || !isOnline(outgoing.channelIndex)) return;
  const request = circuit.readAgain?.();
  // The amounts differ if we deducted an LSP fee. Do not retry, since the new HTLC would not declare that fee.
  if (request?.next.amountMsat !== outgoing.amountMsat) return;
  circuit.request = request;
  for (const { channelIndex } of channels)
    if (channelIndex !== outgoing.channelIndex) circuit.refusedBy.push(channelIndex);
}
