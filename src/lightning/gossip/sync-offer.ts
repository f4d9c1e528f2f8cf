import { equals } from 'uint8arrays';
import { encodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import { badReply, readMessage } from './sync-messages.ts';

/**
 * This bit of BOLT 7's `query_option_flags` asks for the timestamps of the updates; the next one asks for their
 * checksums.
 */
export const WANT_TIMESTAMPS = 1n;
export const WANT_CHECKSUMS = 2n;
const ALL_BLOCKS = 0xffff_ffff;
/** BOLT 7: this value marks a direction that has no update. */
const NO_UPDATE = 0;
/** Marks an update whose time the peer does not give. It may be newer than ours. */
export const UNKNOWN_TIMESTAMP = 0xffff_ffff;

/** Holds the channels that a peer says it knows, in ascending order, with the times and checksums of both updates. */
export interface SyncOffer {
  readonly shortChannelIds: BigUint64Array;
  /** Two values for each channel. 0 means that there is no update. */
  readonly timestamps: Uint32Array;
  /** Two values for each channel. 0 means that there is no update, or that the peer gives no checksums. */
  readonly checksums: Uint32Array;
}

/**
 * Returns the query for all channels, with the times and checksums of their updates (BOLT 7, "The `query_channel_range`
 * and `reply_channel_range` Messages").
 */
export function rangeQuery(chainHash: Uint8Array): Uint8Array {
  return encodeMessage({
    type: 'query_channel_range',
    chainHash,
    firstBlocknum: 0,
    numberOfBlocks: ALL_BLOCKS,
    queryOption: WANT_TIMESTAMPS | WANT_CHECKSUMS,
  });
}

/** Holds a peer's facts about the updates of one channel: both times, then both checksums. */
type Updates = readonly [number, number, number, number];

/**
 * Reads the replies to a `rangeQuery`, in whatever order they list the channels. Core Lightning lists the channels in
 * the order of its store, so the blocks that a reply claims to cover mean nothing. BOLT 7 lets replies overlap: if a
 * channel is listed twice, the first entry counts. Throws `GossipSyncError` for replies that BOLT 7 does not allow, or
 * with more than `maxChannels`.
 */
export async function readOffer(
  replies: AsyncIterable<Uint8Array>,
  chainHash: Uint8Array,
  maxChannels: number,
): Promise<SyncOffer> {
  const offered = new Map<bigint, Updates>();
  let listed = 0;
  let isComplete = false;
  for await (const bytes of replies) {
    const reply = readMessage(bytes, 'sync_bad_reply');
    if (reply.type !== 'reply_channel_range' || isComplete) {
      throw badReply(`expected reply_channel_range, got ${reply.type}`);
    }
    if (!equals(reply.chainHash, chainHash)) throw badReply('expected channels of our chain, got those of another');
    const count = reply.shortChannelIds.length;
    for (const [name, pairs] of [
      ['timestamps', reply.timestamps],
      ['checksums', reply.checksums],
    ] as const) {
      if (pairs !== undefined && pairs.length !== count)
        throw badReply(`expected ${count} pairs of ${name}, got ${pairs.length}`);
    }
    listed += count;
    if (listed > maxChannels) throw badReply(`expected at most ${maxChannels} channels`);
    for (const [index, scid] of reply.shortChannelIds.entries()) {
      if (!offered.has(scid)) offered.set(scid, updatesOf(reply, index));
    }
    isComplete = reply.syncComplete !== 0;
  }
  if (!isComplete) throw badReply('the replies ended before the last one');
  return inOrder(offered);
}

function updatesOf({ timestamps, checksums }: MessageOf<'reply_channel_range'>, index: number): Updates {
  const [times, sums] = [timestamps?.[index], checksums?.[index]];
  return [
    times?.timestampNodeId1 ?? UNKNOWN_TIMESTAMP,
    times?.timestampNodeId2 ?? UNKNOWN_TIMESTAMP,
    sums?.checksumNodeId1 ?? NO_UPDATE,
    sums?.checksumNodeId2 ?? NO_UPDATE,
  ];
}

function inOrder(offered: ReadonlyMap<bigint, Updates>): SyncOffer {
  const shortChannelIds = BigUint64Array.from(offered.keys()).sort();
  const timestamps = new Uint32Array(2 * shortChannelIds.length);
  const checksums = new Uint32Array(2 * shortChannelIds.length);
  for (const [index, scid] of shortChannelIds.entries()) {
    const updates = offered.get(scid) ?? [];
    timestamps.set(updates.slice(0, 2), 2 * index);
    checksums.set(updates.slice(2), 2 * index);
  }
  return { shortChannelIds, timestamps, checksums };
}
