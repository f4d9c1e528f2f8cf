import { concat, equals } from 'uint8arrays';
import { RunnelError } from '../../../../protocols/errors.ts';
import { updateDirection, verifyChannelUpdate } from '../../../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip, type GossipOf } from '../../../../protocols/gossip/gossip-message.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { MESSAGE_TYPE_NUMBERS } from '../../../../protocols/wire/messages.ts';
import { policyOf, type ChannelDirection, type EdgePolicy } from './channel.ts';

/**
 * Reads the policy in a `channel_update` that did not come as gossip, but in a failure message or from the channel's
 * own peer. Its sender may be hostile. So the result is undefined unless the update is whole, is about that edge and is
 * signed by the node where the edge starts. BOLT 7: such an update is passed on to nobody.
 */
export function readVerifiedUpdate(
  bytes: Uint8Array,
  chainHash: Uint8Array,
  nodeId: NodeId,
  edge: ChannelDirection,
): EdgePolicy | undefined {
  const gossip = readUpdateOfFailure(bytes);
  if (gossip === undefined) return undefined;
  try {
    const { message } = gossip;
    const isAboutEdge = message.shortChannelId === edge.shortChannelId && updateDirection(message) === edge.direction;
    if (!isAboutEdge || !equals(message.chainHash, chainHash)) return undefined;
    verifyChannelUpdate(gossip, bytesOf(nodeId));
    return policyOf(message);
  } catch (error) {
    if (error instanceof RunnelError) return undefined;
    throw error;
  }
}

/** Decodes the `channel_update` of a failure message, and checks nothing. */
export function readUpdateOfFailure(bytes: Uint8Array): GossipOf<'channel_update'> | undefined {
  try {
    const gossip = bytes.length === 0 ? undefined : decodeGossip(withType(bytes));
    return gossip !== undefined && isGossip(gossip, 'channel_update') ? gossip : undefined;
  } catch (error) {
    if (error instanceof RunnelError) return undefined;
    throw error;
  }
}

/** BOLT 4 leaves open whether the message's type, two bytes, comes first. Nodes do either. */
function withType(bytes: Uint8Array): Uint8Array {
  const type = MESSAGE_TYPE_NUMBERS.channel_update;
  const prefix = Uint8Array.of(type >> 8, type & 0xff);
  return equals(bytes.subarray(0, 2), prefix) ? bytes : concat([prefix, bytes]);
}
