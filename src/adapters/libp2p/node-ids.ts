import type { PeerId } from '@libp2p/interface';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { nodeIdFromPeerId, peerIdFromNodeId } from '../../../protocols/ids.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { NetworkErrorCode } from '../../lightning/network/errors.ts';

/**
 * Caches the node ids of peers. gossipsub asks for the same ones with each message and each second, and each answer
 * decompresses a point of the curve.
 */
const known = new BoundedMap<string, NodeId>(10_000);

/** Returns the node id of a peer id, or undefined if no node can have the peer's key. */
export function nodeIdOf(peerId: string): NodeId | undefined {
  const cached = known.get(peerId);
  if (cached !== undefined) return cached;
  try {
    const nodeId = hexOf(nodeIdFromPeerId(peerId));
    known.set(peerId, nodeId);
    return nodeId;
  } catch {
    return undefined;
  }
}

/** @throws NetworkError with the given code if the node id is not a public key in lower-case hex */
export function peerIdOf(nodeId: NodeId, code: NetworkErrorCode = 'invalid_address'): PeerId {
  const expected = 'expected a node id of 66 lower-case hex digits (a compressed public key)';
  try {
    if (/^[0-9a-f]{66}$/.test(nodeId)) return peerIdFromNodeId(bytesOf(nodeId));
  } catch (error) {
    throw new NetworkError(code, `${expected}, got "${nodeId}"`, { nodeId }, { cause: error });
  }
  throw new NetworkError(code, `${expected}, got "${nodeId}"`, { nodeId });
}
