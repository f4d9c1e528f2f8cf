/** Makes an honest provider of a simulated mesh cheat, until its next restart. */
import { vi } from 'vitest';
import { decodeMessage, encodeMessage } from '../../../protocols/wire/messages.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';

/** Changes the JSON text of the provider's answers. Returns the function that ends this. */
export function lie({ node: { peers } }: MeshNode, from: RegExp, to: string): () => void {
  const send = peers.send.bind(peers);
  const changed = (bytes: Uint8Array): Uint8Array => {
    const message = decodeMessage(bytes);
    if (message.type !== 'lsps') return bytes;
    return encodeMessage({
      ...message,
      payload: Buffer.from(Buffer.from(message.payload).toString().replace(from, to)),
    });
  };
  peers.send = (nodeId, messages) => send(nodeId, messages.map(changed));
  return () => void (peers.send = send);
}

/** Keeps so much more of each HTLC that the provider offers, and says so by `extra_fee` unless it is to be secret. */
export function skim({ node: { channels } }: MeshNode, moreMsat: bigint, isSecret = false): () => void {
  const handle = channels.handle.bind(channels);
  channels.handle = (addressed, turn) => {
    const { event } = addressed;
    if (event.type !== 'addHtlc') return handle(addressed, turn);
    const extraFeeMsat = isSecret ? 0n : (event.extraFeeMsat ?? 0n) + moreMsat;
    handle({ ...addressed, event: { ...event, amountMsat: event.amountMsat - moreMsat, extraFeeMsat } }, turn);
  };
  return () => void (channels.handle = handle);
}

/** The provider goes on as if the chain had its fundings. */
export function withholdFundings({ node }: MeshNode): void {
  vi.spyOn(node.funding, 'broadcastFunding').mockImplementation(() => {});
  vi.spyOn(node.zeroConfWatch, 'watch').mockResolvedValue();
}
