import { equals } from 'uint8arrays/equals';
import { isGossip, type Gossip } from '../../../protocols/gossip/gossip-message.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { memoized } from '../../common/memoized.ts';
import type { GossipNews, Introduction } from '../../lightning/network/network.ts';

/** The number of messages that may wait for one peer. The peer gets the others when it asks. */
const MAX_WAITING = 10_000;
/**
 * The number of channels of which the outbox remembers that the peer was not told. The announcements of any others are
 * sent repeatedly.
 */
const MAX_UNTOLD = 10_000;

/**
 * Collects what one peer is told with the next flush (BOLT 7, "Rebroadcasting"): the newest message of each subject, in
 * the order of arrival.
 *
 * An update comes with its channel's announcement and the other direction's update if the peer may not know them. Many
 * nodes drop the update of an unknown channel, and lnd does not ask for the updates of a known one.
 */
export class GossipOutbox {
  readonly #mayHold: (count: number) => boolean;
  #hasOwn = false;
  #filter: { readonly first: number; readonly end: number } | undefined;
  readonly #waiting = new Map<string, Uint8Array>();
  /** Channels whose announcement the peer did not get, since it did not want it then or there was no room. */
  readonly #untold = new Set<bigint>();

  /** `mayHold` says whether so many messages may wait, considering the outboxes of other peers. */
  constructor(mayHold: (count: number) => boolean = () => true) {
    this.#mayHold = mayHold;
  }

  /** BOLT 7, "The `gossip_timestamp_filter` Message": a new filter replaces the earlier one. */
  setFilter({ firstTimestamp, timestampRange }: MessageOf<'gossip_timestamp_filter'>): void {
    this.#filter = { first: firstTimestamp, end: firstTimestamp + timestampRange };
  }

  /** Whether a message of this node itself is waiting. Such messages do not wait for the flush. */
  get hasOwn(): boolean {
    return this.#hasOwn;
  }

  /** Adds news if the peer's filter lets them pass. BOLT 7: a peer that has sent no filter gets no news. */
  add(news: GossipNews): void {
    this.#add(news, false);
  }

  /** Adds this node's own news after the messages that wait already. */
  addOwn(news: GossipNews): void {
    this.#hasOwn = true;
    this.#add(news, true);
  }

  /** Removes and returns the messages that wait. */
  take(): Uint8Array[] {
    const messages = [...this.#waiting.values()];
    this.#waiting.clear();
    this.#hasOwn = false;
    return messages;
  }

  #add({ gossip, isFirst, introduction }: GossipNews, isOwn: boolean): void {
    const isWanted = isOwn || this.#wants(gossip.message);
    if (!isGossip(gossip, 'channel_update')) {
      if (isWanted) this.#put([gossip], isOwn);
      return;
    }
    const { shortChannelId } = gossip.message;
    const isKnown = !isFirst && !this.#isUntold(shortChannelId);
    const introduced = isKnown || !isWanted ? undefined : introduction();
    // BOLT 7: an announcement counts as being as old as the update that it goes with.
    if (isWanted && this.#put([...this.#before(gossip, introduced), gossip], isOwn)) {
      this.#untold.delete(shortChannelId);
      for (const node of introduced?.nodes ?? []) if (isOwn || this.#wants(node.message)) this.#put([node], isOwn);
    } else if (!isKnown && this.#untold.size < MAX_UNTOLD) {
      this.#untold.add(shortChannelId);
    }
  }

  /**
   * Returns the messages that come before an update. The other direction's update may be older than the peer's filter,
   * since the peer never heard of the channel. BOLT 7: a peer that has sent no filter hears nothing about others.
   */
  #before(update: Gossip, introduced: Introduction | undefined): Gossip[] {
    if (introduced === undefined) return [];
    const end = this.#filter?.end ?? 0;
    const others = introduced.updates.filter(
      (each) => subjectOf(each) !== subjectOf(update) && each.message.timestamp < end,
    );
    return [introduced.announcement, ...others];
  }

  #isUntold(shortChannelId: bigint): boolean {
    return this.#untold.has(shortChannelId) || this.#untold.size >= MAX_UNTOLD;
  }

  #wants({ timestamp }: { readonly timestamp: number }): boolean {
    return this.#filter !== undefined && timestamp >= this.#filter.first && timestamp < this.#filter.end;
  }

  /** Adds all messages or none, and returns whether it did. There is always room for this node's own messages. */
  #put(messages: readonly Gossip[], isOwn: boolean): boolean {
    const added = messages.filter((gossip) => !this.#waiting.has(subjectOf(gossip)));
    const count = this.#waiting.size + added.length;
    if (!isOwn && added.length > 0 && (count > MAX_WAITING || !this.#mayHold(count))) return false;
    for (const gossip of messages) this.#putOne(gossip);
    return true;
  }

  #putOne(gossip: Gossip): void {
    const subject = subjectOf(gossip);
    const waiting = this.#waiting.get(subject);
    // The message keeps its place, before those that depend on it.
    if (waiting !== undefined && equals(waiting, gossip.raw)) return;
    this.#waiting.delete(subject);
    this.#waiting.set(subject, gossip.raw);
    if (!isGossip(gossip, 'channel_announcement')) return;
    // After a reorg the id belongs to another channel. The waiting updates are about the earlier one.
    for (const direction of [0, 1]) this.#waiting.delete(updateSubject(gossip.message.shortChannelId, direction));
  }
}

const updateSubject = (shortChannelId: bigint, direction: number): string => `update ${shortChannelId} ${direction}`;

const subjectOf = memoized(({ message }: Gossip): string => {
  switch (message.type) {
    case 'channel_announcement':
      return `channel ${message.shortChannelId}`;
    case 'channel_update':
      return updateSubject(message.shortChannelId, message.channelFlags & 1);
    case 'node_announcement':
      return `node ${hexOf(message.nodeId)}`;
  }
});
