import { bigsize } from './bigsize.ts';
import { bytes, decode, encode, restArray, struct, u16Bytes, type Codec } from './codec.ts';
import { WireError } from './errors.ts';
import { message, signedMessage } from './message.ts';
import { record } from './tlv.ts';
import { bytes32, limitMsat, point, shortChannelId, signature, u16, u32, u8 } from './types.ts';

/**
 * Reads and writes an array prefixed by its encoding type. Only type 0 (uncompressed) is still in use (BOLT 7, "Query
 * Messages").
 */
function encoded<T>(item: Codec<T>): Codec<readonly T[]> {
  const items = restArray(item);
  return {
    read(reader) {
      const encoding = reader.uint(1);
      if (encoding !== 0) throw new WireError('wire_bad_value', `expected array encoding 0, got ${encoding}`);
      return items.read(reader);
    },
    write(writer, value) {
      writer.uint(0, 1);
      items.write(writer, value);
    },
  };
}

const scids = encoded(shortChannelId);

/**
 * A list of short channel ids. The sender must sort the ids in ascending order (BOLT 7, "Query Messages"), and this
 * codec leaves the sorting to its caller. When reading, we accept any order, since Core Lightning sends the ids
 * unsorted.
 */
const encodedShortIds: Codec<readonly bigint[]> = {
  read: (reader) => decode(scids, u16Bytes.read(reader)),
  write: (writer, ids) => u16Bytes.write(writer, encode(scids, ids)),
};

/** The gossip messages of BOLT 7: announcements, updates and queries. */
export const bolt7Messages = {
  channel_announcement: signedMessage(256, {
    nodeSignature1: signature,
    nodeSignature2: signature,
    bitcoinSignature1: signature,
    bitcoinSignature2: signature,
    features: u16Bytes,
    chainHash: bytes32,
    shortChannelId,
    nodeId1: point,
    nodeId2: point,
    bitcoinKey1: point,
    bitcoinKey2: point,
  }),
  node_announcement: signedMessage(257, {
    signature,
    features: u16Bytes,
    timestamp: u32,
    nodeId: point,
    rgbColor: bytes(3),
    alias: bytes32,
    /** Concatenated address descriptors. Use `decodeAddresses` to parse them. */
    addresses: u16Bytes,
  }),
  channel_update: signedMessage(258, {
    signature,
    chainHash: bytes32,
    shortChannelId,
    timestamp: u32,
    messageFlags: u8,
    channelFlags: u8,
    cltvExpiryDelta: u16,
    htlcMinimumMsat: limitMsat,
    feeBaseMsat: u32,
    feeProportionalMillionths: u32,
    htlcMaximumMsat: limitMsat,
  }),
  announcement_signatures: message(259, {
    channelId: bytes32,
    shortChannelId,
    nodeSignature: signature,
    bitcoinSignature: signature,
  }),
  query_short_channel_ids: message(
    261,
    { chainHash: bytes32, shortChannelIds: encodedShortIds },
    { queryFlags: record(1, encoded(bigsize)) },
  ),
  reply_short_channel_ids_end: message(262, { chainHash: bytes32, fullInformation: u8 }),
  query_channel_range: message(
    263,
    { chainHash: bytes32, firstBlocknum: u32, numberOfBlocks: u32 },
    { queryOption: record(1, bigsize) },
  ),
  reply_channel_range: message(
    264,
    {
      chainHash: bytes32,
      firstBlocknum: u32,
      numberOfBlocks: u32,
      syncComplete: u8,
      shortChannelIds: encodedShortIds,
    },
    {
      timestamps: record(1, encoded(struct({ timestampNodeId1: u32, timestampNodeId2: u32 }))),
      checksums: record(3, restArray(struct({ checksumNodeId1: u32, checksumNodeId2: u32 }))),
    },
  ),
  gossip_timestamp_filter: message(265, { chainHash: bytes32, firstTimestamp: u32, timestampRange: u32 }),
};
