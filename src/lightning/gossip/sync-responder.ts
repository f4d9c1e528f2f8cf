import { equals } from 'uint8arrays';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { encodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import type { Direction } from '../routing/graph/channel.ts';
import { GossipSyncError } from './errors.ts';
import type { KnownChannel } from './known-channels.ts';
import type { GossipLimits } from './limits.ts';
import type { GossipStore } from './store.ts';
import { readMessage, WANT, WANT_EVERYTHING } from './sync-messages.ts';
import { WANT_CHECKSUMS, WANT_TIMESTAMPS } from './sync-offer.ts';

/**
 * One reply lists this many channels. With times and checksums that is 48,000 bytes of the 65,535 that a message may
 * have.
 */
const CHANNELS_PER_REPLY = 2000;
/** One token of a peer's rate pays for all messages about this many channels. */
const CHANNELS_PER_TOKEN = 500;

type Query = MessageOf<'query_channel_range' | 'query_short_channel_ids' | 'gossip_timestamp_filter'>;

export interface SyncResponderOptions {
  readonly store: GossipStore;
  readonly chainHash: Uint8Array;
  readonly clock: Clock;
  readonly limits: GossipLimits;
}

/**
 * Answers BOLT 7's queries: which channels are known (`query_channel_range`), the messages about some of them
 * (`query_short_channel_ids`), and messages from a given time on (`gossip_timestamp_filter`). The cost of an answer
 * is limited by the query's length, or by the graph's size.
 */
export class SyncResponder {
  readonly #store: GossipStore;
  readonly #chainHash: Uint8Array;
  readonly #mostTokens: number;
  readonly #perPeer: RateLimiter;
  /** After a hub restarts, all its peers ask for the same range. */
  #lastRange: { readonly key: string; readonly replies: readonly Uint8Array[] } | undefined;

  constructor({ store, chainHash, clock, limits }: SyncResponderOptions) {
    this.#store = store;
    this.#chainHash = chainHash;
    this.#mostTokens = limits.perSyncPeer.burst;
    this.#perPeer = new RateLimiter(clock, limits.perSyncPeer, limits.maxRateKeys);
  }

  /**
   * Returns the messages that answer a query, in order. Throws `GossipSyncError` for a message that is not a query, and
   * for too many queries.
   */
  *answer(from: NodeId, request: Uint8Array): Generator<Uint8Array, void> {
    // Every message costs a token, even if it is not a query.
    this.#charge(from, 1);
    const query = readQuery(request);
    this.#charge(from, this.#cost(query) - 1);
    if (query.type === 'query_channel_range') yield* this.#cachedRange(query);
    else if (query.type === 'query_short_channel_ids') yield* this.#channels(query);
    else yield* this.#asNewAs(from, query);
  }

  *#cachedRange(query: MessageOf<'query_channel_range'>): Generator<Uint8Array, void> {
    const { chainHash, firstBlocknum, numberOfBlocks, queryOption } = query;
    const key = [this.#store.version, hexOf(chainHash), firstBlocknum, numberOfBlocks, queryOption].join();
    if (this.#lastRange?.key === key) return yield* this.#lastRange.replies;
    const replies: Uint8Array[] = [];
    for (const reply of this.#channelRange(query)) {
      replies.push(reply);
      yield reply;
    }
    this.#lastRange = { key, replies };
  }

  #charge(peer: NodeId, tokens: number): void {
    if (!this.#perPeer.take(peer, tokens))
      throw new GossipSyncError('sync_rate', `more queries than allowed from ${peer}`);
  }

  /**
   * Returns the price of a query in tokens, at least one and never more than a peer can have. A range and a filter
   * always look through all channels. The messages that a filter selects are paid for separately.
   */
  #cost(query: Query): number {
    const cost =
      query.type === 'query_short_channel_ids'
        ? Math.ceil(query.shortChannelIds.length / CHANNELS_PER_TOKEN)
        : 1 + Math.floor(this.#store.size / CHANNELS_PER_REPLY);
    return Math.max(1, Math.min(cost, this.#mostTokens));
  }

  /**
   * Returns the replies, which follow one another without a gap (BOLT 7, "The `query_channel_range` and
   * `reply_channel_range` Messages").
   */
  *#channelRange(query: MessageOf<'query_channel_range'>): Generator<Uint8Array, void> {
    const { chainHash, firstBlocknum, numberOfBlocks } = query;
    const end = firstBlocknum + numberOfBlocks;
    const scids = equals(chainHash, this.#chainHash) ? this.#scidsBetween(firstBlocknum, end) : [];
    const wants = (option: bigint): boolean => ((query.queryOption ?? 0n) & option) !== 0n;
    let from = firstBlocknum;
    for (let i = 0; i === 0 || i < scids.length; i += CHANNELS_PER_REPLY) {
      const shortChannelIds = scids.slice(i, i + CHANNELS_PER_REPLY);
      const next = scids[i + CHANNELS_PER_REPLY];
      // If a block's channels do not fit, the next reply continues the block.
      const to = next === undefined ? end : blockOf(shortChannelIds.at(-1) ?? 0n) + 1;
      yield encodeMessage({
        type: 'reply_channel_range',
        chainHash,
        firstBlocknum: from,
        numberOfBlocks: to - from,
        syncComplete: next === undefined ? 1 : 0,
        shortChannelIds,
        ...(wants(WANT_TIMESTAMPS) && { timestamps: shortChannelIds.map((scid) => this.#timestamps(scid)) }),
        ...(wants(WANT_CHECKSUMS) && { checksums: shortChannelIds.map((scid) => this.#checksums(scid)) }),
      });
      from = next === undefined ? end : Math.min(to, blockOf(next));
    }
  }

  /**
   * Returns the messages about the channels in the query. Each node's announcement comes once, at the end (BOLT 7, "The
   * `query_short_channel_ids`/`reply_short_channel_ids_end` Messages").
   */
  *#channels(query: MessageOf<'query_short_channel_ids'>): Generator<Uint8Array, void> {
    const { chainHash, shortChannelIds, queryFlags } = query;
    const isOurChain = equals(chainHash, this.#chainHash);
    const nodes = new Set<NodeId>();
    const told = new Set<bigint>();
    for (const [index, scid] of (isOurChain ? shortChannelIds : []).entries()) {
      const channel = told.has(scid) ? undefined : this.#store.graph.channel(scid);
      told.add(scid);
      if (channel === undefined || !isToldOf(this.#store.channel(scid))) continue;
      const flags = queryFlags?.[index] ?? WANT_EVERYTHING;
      if ((flags & WANT.announcement) !== 0n) yield* present(this.#store.announcement(scid));
      for (const direction of [0, 1] satisfies Direction[]) {
        if ((flags & WANT.updates[direction]) !== 0n) yield* present(this.#store.update(scid, direction));
        if ((flags & WANT.nodes[direction]) !== 0n) nodes.add(direction === 0 ? channel.nodeId1 : channel.nodeId2);
      }
    }
    for (const nodeId of nodes) yield* present(this.#store.nodeAnnouncement(nodeId));
    yield encodeMessage({ type: 'reply_short_channel_ids_end', chainHash, fullInformation: isOurChain ? 1 : 0 });
  }

  /**
   * Returns the messages from a given time on. For each channel with an update from then on, the announcement comes
   * first (BOLT 7, "The `gossip_timestamp_filter` Message").
   */
  *#asNewAs(from: NodeId, query: MessageOf<'gossip_timestamp_filter'>): Generator<Uint8Array, void> {
    const { chainHash, firstTimestamp, timestampRange } = query;
    if (!equals(chainHash, this.#chainHash)) return;
    const store = this.#store;
    const isMeant = (timestamp: number): boolean =>
      timestamp >= firstTimestamp && timestamp < firstTimestamp + timestampRange;
    const nodes = new Set<NodeId>();
    let told = 0;
    let mostTokens = this.#mostTokens - this.#cost(query);
    for (const scid of store.graph.updatedSince(firstTimestamp)) {
      const channel = store.graph.channel(scid);
      const directions = ([0, 1] satisfies Direction[]).filter((direction) =>
        isMeant(store.graph.timestamp(scid, direction)),
      );
      if (channel === undefined || !isToldOf(store.channel(scid)) || directions.length === 0) continue;
      // The messages cost tokens too, beside the search. Their number is known only now.
      if (++told % CHANNELS_PER_TOKEN === 0 && mostTokens-- > 0) this.#charge(from, 1);
      yield* present(store.announcement(scid));
      for (const direction of directions) yield* present(store.update(scid, direction));
      for (const nodeId of [channel.nodeId1, channel.nodeId2])
        if (isMeant(store.nodeTimestamp(nodeId) ?? 0)) nodes.add(nodeId);
    }
    for (const nodeId of nodes) yield* present(store.nodeAnnouncement(nodeId));
  }

  #scidsBetween(first: number, end: number): bigint[] {
    const found: bigint[] = [];
    for (const [scid, known] of this.#store.channels()) {
      const block = blockOf(scid);
      if (isToldOf(known) && block >= first && block < end) found.push(scid);
    }
    return [...BigUint64Array.from(found).sort()];
  }

  #timestamps(scid: bigint): { timestampNodeId1: number; timestampNodeId2: number } {
    const { graph } = this.#store;
    return { timestampNodeId1: graph.timestamp(scid, 0), timestampNodeId2: graph.timestamp(scid, 1) };
  }

  #checksums(scid: bigint): { checksumNodeId1: number; checksumNodeId2: number } {
    const store = this.#store;
    return { checksumNodeId1: store.updateChecksum(scid, 0), checksumNodeId2: store.updateChecksum(scid, 1) };
  }
}

/** BOLT 7: a channel that was spent should not be passed on. Neither is one that a light node could not check. */
const isToldOf = (known: Readonly<KnownChannel> | undefined): boolean =>
  known?.evidence === 'chain' && known.spentHeight === undefined;

function readQuery(request: Uint8Array): Query {
  const query = readMessage(request, 'sync_bad_request');
  if (query.type === 'query_channel_range' || query.type === 'gossip_timestamp_filter') return query;
  if (query.type !== 'query_short_channel_ids') {
    throw new GossipSyncError('sync_bad_request', `expected a query, got ${query.type}`);
  }
  const { queryFlags, shortChannelIds } = query;
  if (queryFlags !== undefined && queryFlags.length !== shortChannelIds.length) {
    throw new GossipSyncError(
      'sync_bad_request',
      `expected ${shortChannelIds.length} query flags, got ${queryFlags.length}`,
    );
  }
  return query;
}

function* present(message: Uint8Array | undefined): Generator<Uint8Array, void> {
  if (message !== undefined) yield message;
}

function blockOf(scid: bigint): number {
  return scidToParts(scid).blockHeight;
}
