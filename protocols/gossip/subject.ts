import { hexOf } from '../hex.ts';
import type { NodeId } from '../units.ts';
import { MESSAGE_TYPE_NUMBERS } from '../wire/messages.ts';

/** Says which channel or node a gossip message is about. */
export type GossipSubject =
  | {
      readonly type: 'channel_announcement';
      readonly shortChannelId: bigint;
      readonly nodeId1: NodeId;
      readonly nodeId2: NodeId;
    }
  | { readonly type: 'channel_update'; readonly shortChannelId: bigint; readonly direction: 0 | 1 }
  | { readonly type: 'node_announcement'; readonly nodeId: NodeId };

const [TYPE, SIGNATURE, LENGTH, CHAIN_HASH, SCID, TIMESTAMP, KEY] = [2, 64, 2, 32, 8, 4, 33];

/**
 * Reads only the subject of a message, from its place in BOLT 7's formats, which is much cheaper than decoding it.
 * Returns undefined for other messages, and for those that end before their subject.
 */
export function subjectOf(bytes: Uint8Array): GossipSubject | undefined {
  const u16 = (at: number): number => ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
  const afterFeatures = (at: number): number => at + LENGTH + u16(at);
  const scid = (at: number): bigint => new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(at);
  const key = (at: number): NodeId => hexOf(bytes.subarray(at, at + KEY));
  switch (u16(0)) {
    case MESSAGE_TYPE_NUMBERS.channel_announcement: {
      const at = afterFeatures(TYPE + 4 * SIGNATURE) + CHAIN_HASH;
      if (bytes.length < at + SCID + 2 * KEY) return undefined;
      const [nodeId1, nodeId2] = [key(at + SCID), key(at + SCID + KEY)];
      return { type: 'channel_announcement', shortChannelId: scid(at), nodeId1, nodeId2 };
    }
    case MESSAGE_TYPE_NUMBERS.channel_update: {
      const at = TYPE + SIGNATURE + CHAIN_HASH;
      // `channel_flags` follows the byte of `message_flags`.
      const flags = bytes[at + SCID + TIMESTAMP + 1];
      if (flags === undefined) return undefined;
      return { type: 'channel_update', shortChannelId: scid(at), direction: (flags & 1) === 0 ? 0 : 1 };
    }
    case MESSAGE_TYPE_NUMBERS.node_announcement: {
      const at = afterFeatures(TYPE + SIGNATURE) + TIMESTAMP;
      return bytes.length < at + KEY ? undefined : { type: 'node_announcement', nodeId: key(at) };
    }
    default:
      return undefined;
  }
}
