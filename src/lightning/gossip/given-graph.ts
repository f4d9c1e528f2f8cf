/** Converts the graph of a test network to and from the bytes that its nodes are given (`LightningOptions.givenGraph`). */
import { RunnelError } from '../../../protocols/errors.ts';
import type { GraphColumns } from '../routing/graph/graph-arrays.ts';
import { ALIAS_BYTES, decodeImage, encodeImage, type GraphImage } from './graph-image.ts';
import { flagsOf, STANDS } from './known-channels.ts';

export function encodeGivenGraph(columns: GraphColumns, aliasOf: (node: number) => string): Uint8Array {
  const [numChannels, numNodes] = [columns.shortChannelId.length, columns.nodeUsable.length];
  // The store finds channels by the end of their funding txid, so each channel needs one of its own.
  const fundingTxid = new Uint8Array(32 * numChannels);
  const txids = new DataView(fundingTxid.buffer);
  for (let c = 0; c < numChannels; c++) txids.setUint32(32 * c + 28, c);
  const nodeAlias = new Uint8Array(ALIAS_BYTES * numNodes);
  for (let node = 0; node < numNodes; node++)
    new TextEncoder().encodeInto(aliasOf(node), nodeAlias.subarray(ALIAS_BYTES * node, ALIAS_BYTES * (node + 1)));
  return encodeImage({
    ...columns,
    fundingTxid,
    addedAt: new Uint32Array(numChannels),
    spentHeight: new Uint32Array(numChannels).fill(STANDS),
    featuresKnown: new Uint8Array(numChannels).fill(flagsOf(true, 'given')),
    checksum: new Uint32Array(2 * numChannels),
    nodeTimestamp: new Uint32Array(numNodes),
    nodeAlias,
  });
}

/** Returns the columns in new memory. Throws `RunnelError` for bytes that this version did not encode. */
export function decodeGivenGraph(bytes: Uint8Array): GraphImage {
  const image = decodeImage(bytes);
  if (image !== undefined) return image;
  throw new RunnelError('given_graph_damaged', 'the given graph is not one that `runnel cluster --graph` has written');
}
