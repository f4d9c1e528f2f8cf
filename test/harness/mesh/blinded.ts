/** These helpers lay out a mesh for blinded payments, and send HTLCs whose onions a test has made by hand. */
import { vi } from 'vitest';
import type { HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import { readErrorPacket } from '../../../protocols/onion/error-packet.ts';
import { encodePayload, type BlindedFinalPayload } from '../../../protocols/onion/payload.ts';
import { createOnion, type OnionHop } from '../../../protocols/onion/sphinx.ts';
import { Mesh, type OpenOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';

export type Link = readonly [from: string, to: string, options?: OpenOptions];

/** Makes a mesh with channels of a million satoshis, half on each side, which all nodes know of. */
export async function linkedMesh(seed: string, links: readonly Link[]): Promise<Mesh> {
  const mesh = await Mesh.create({ seed, nodes: [...new Set(links.flatMap(([from, to]) => [from, to]))] });
  for (const [from, to, options] of links) {
    const terms = { pushMsat: 500_000_000n, ...options };
    await mesh.outcome(mesh.openChannel(mesh.named(from), mesh.named(to), 1_000_000n, terms));
  }
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(120_000);
  return mesh;
}

export function channelOf(node: MeshNode, peer: MeshNode) {
  const channel = [...node.node.channels.all()].find(({ nodeId }) => nodeId === peer.nodeId);
  if (channel === undefined) throw new Error(`${node.name} has no channel with ${peer.name}`);
  return channel;
}

/** Returns the hops of an onion for a path whose introduction node gets the HTLC from the sender. */
export function hopsOver(
  { firstNode, firstPathKey, hops }: BlindedPath,
  final: Omit<BlindedFinalPayload, 'encryptedRecipientData'>,
): OnionHop[] {
  return hops.map(({ blindedNodeId, encryptedData }, index) => ({
    nodeId: index === 0 ? (firstNode as Uint8Array) : blindedNodeId,
    payload: encodePayload({
      encryptedRecipientData: encryptedData,
      ...(index === 0 && { currentPathKey: firstPathKey }),
      ...(index === hops.length - 1 && final),
    }),
  }));
}

export interface HandMadeHtlc {
  readonly hops: readonly OnionHop[];
  readonly paymentHash: Uint8Array;
  readonly amountMsat: bigint;
  readonly cltvExpiry: number;
  /** The same key makes the same onion. */
  readonly sessionKey?: Uint8Array;
  readonly pathKey?: Uint8Array;
}

/**
 * Offers an HTLC to a peer. The function that it returns says how that has ended: `fulfilled`, `malformed` with the
 * code, or the hop that failed it with its failure.
 */
export function offerByHand(mesh: Mesh, from: MeshNode, to: MeshNode, htlc: HandMadeHtlc): () => string | undefined {
  const { hops, sessionKey = mesh.random.bytes(32), ...add } = htlc;
  const { packet, sharedSecrets } = createOnion({ sessionKey, hops, associatedData: add.paymentHash });
  const heard = vi.spyOn(from.node.payments, 'handle').mock;
  const before = heard.calls.length;
  const event = { type: 'addHtlc', reference: 'by hand', onionRoutingPacket: packet, ...add } as const;
  from.act(({ dispatcher }) => dispatcher.submit({ to: 'channel', channelIndex: channelOf(from, to).index, event }));
  const describe = (removal: HtlcRemoval): string => {
    if (removal.kind === 'malformed') return `malformed ${removal.failureCode.toString(16)}`;
    const read = removal.kind === 'failed' ? readErrorPacket(sharedSecrets, removal.reason) : undefined;
    return read?.readable ? `hop ${read.hopIndex}: ${read.failure.type}` : 'unreadable';
  };
  return () =>
    heard.calls.slice(before).flatMap(([told]) => {
      if (told.type !== 'htlcNotice') return [];
      if (told.notice.type === 'htlcFulfilled') return ['fulfilled'];
      return told.notice.type === 'htlcFailed' ? [describe(told.notice.removal)] : [];
    })[0];
}

export const idOf = ({ nodeId }: MeshNode): Uint8Array => bytesOf(nodeId);
