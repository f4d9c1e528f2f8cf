import { equals } from 'uint8arrays/equals';
import { decodeGossip, isBroadcast } from '../../../protocols/gossip/gossip-message.ts';
import { isReadable } from '../../../protocols/gossip/readable.ts';
import { ALL_CHANNELS } from '../../../protocols/wire/bolt1.ts';
import { encodeMessage, MESSAGE_TYPE_NUMBERS, readMessage } from '../../../protocols/wire/messages.ts';
import { peerText, printable } from '../../../protocols/wire/peer-text.ts';
import { memoized } from '../../common/memoized.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { GossipSyncError } from '../../lightning/gossip/errors.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import type { GossipNews } from '../../lightning/network/network.ts';
import type { PeerLink } from '../tcp/peer-link.ts';
import { GossipOutbox } from './gossip-outbox.ts';
import { GossipQuestion, typeOf } from './gossip-question.ts';

export interface GossipPartnerOptions {
  readonly link: PeerLink;
  readonly clock: Clock;
  readonly limits: NetworkLimits;
  readonly chainHash: Uint8Array;
  /** Whether the peer's gossip is believed. */
  readonly isHeard: () => boolean;
  /** Whether so many news may wait for the peer. */
  readonly mayHold?: (count: number) => boolean;
  /** Resolves when this partner may send its next batch. Partners take turns. */
  readonly turn: () => Promise<void>;
  /** Answers a query as `NetworkHandlers.onSyncRequest` does. */
  readonly answer: (request: Uint8Array) => AsyncIterable<Uint8Array>;
}

/** The bytes that are sent to one peer at once, and that may wait before them. Channel messages use the same link. */
const BATCH_BYTES = 32 * 1024;
const HIGH_WATER_BYTES = 64 * 1024;
const ROOM_INTERVAL_MS = 20;
/**
 * The number of a peer's queries that may wait for their answers. BOLT 7 lets a peer send one query at a time, and
 * filters at any time.
 */
const MAX_REQUESTS = 4;
/** In this time a busy peer handles an announcement that it has made itself. */
const HOLD_MS = 3_000;

const mayBeSent = memoized((message: Uint8Array) => isReadable(decodeGossip(message)));

const types = MESSAGE_TYPE_NUMBERS;
const replies = new Set<number>([types.reply_channel_range, types.reply_short_channel_ids_end]);
const requests = new Set<number>([
  types.query_channel_range,
  types.query_short_channel_ids,
  types.gossip_timestamp_filter,
]);

/**
 * The gossip with one peer over its link (BOLT 7): queries and answers both ways, news for the peer, and whether the
 * peer is believed.
 */
export class GossipPartner {
  readonly #options: GossipPartnerOptions;
  readonly #outbox: GossipOutbox;
  /** The latest question. Its answers may still arrive when nobody waits for them any more. */
  #question: GossipQuestion | undefined;
  /** Resolves when the question before has ended. BOLT 7 lets a node ask only one at a time. */
  #asked: Promise<void> = Promise.resolve();
  #sent: Promise<void> = Promise.resolve();
  #requests = 0;
  #isFlushing = false;
  #cancelHold: (() => void) | undefined;
  #isGone = false;

  constructor(options: GossipPartnerOptions) {
    this.#options = options;
    this.#outbox = new GossipOutbox(options.mayHold);
  }

  /**
   * Takes a message. Returns false if it is for the channels, or if it is gossip that nobody asked for and that must be
   * judged.
   */
  take(message: Uint8Array): boolean {
    const type = typeOf(message);
    if (this.#question?.expects(message) === true) {
      this.#question.push(message);
      return true;
    }
    if (isBroadcast(message)) return !this.#options.isHeard();
    if (requests.has(type)) this.#answer(message);
    return requests.has(type) || replies.has(type);
  }

  /**
   * Sends a query once the earlier one has ended, and yields the answers.
   * @throws NetworkError `stream_failed`, also while the peer owes answers to a query that was given up
   */
  async *ask(
    query: Uint8Array,
    isAnswer: (message: Uint8Array) => boolean = () => true,
  ): AsyncGenerator<Uint8Array, void> {
    const { clock, limits, link } = this.#options;
    const before = this.#asked;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#asked = promise;
    try {
      await before;
      if (this.#isGone) throw new NetworkError('stream_failed', 'sync failed: the connection closed');
      // BOLT 7 forbids another query until the peer has answered. Late answers would also be taken for those to the new
      // query.
      if (this.#question?.isAnswered === false)
        throw new NetworkError(
          'stream_failed',
          'sync failed: the peer has not finished replying to the previous query',
        );
      const question = (this.#question = new GossipQuestion(query, isAnswer, clock, limits));
      link.send([query]);
      yield* question.answers();
    } finally {
      resolve();
    }
  }

  /** Asks the peer for news from that time on (BOLT 7, "The `gossip_timestamp_filter` Message"). */
  follow(sinceSeconds: number): void {
    const { link, chainHash } = this.#options;
    const firstTimestamp = sinceSeconds;
    link.send([
      encodeMessage({
        type: 'gossip_timestamp_filter',
        chainHash,
        firstTimestamp,
        timestampRange: 0xffff_ffff - firstTimestamp,
      }),
    ]);
  }

  /** Tells the peer the news with the next flush, if its filter lets them pass or they are our own. */
  tellLater(news: GossipNews, isOwn = false): void {
    if (isOwn) this.#outbox.addOwn(news);
    else this.#outbox.add(news);
  }

  /**
   * Tells the peer this node's own news, whatever its filter is (BOLT 7). They come after the messages that are being
   * sent. If they are not urgent, they and all later news wait for a moment.
   */
  tellOwn(news: GossipNews, { isUrgent }: { readonly isUrgent: boolean }): void {
    this.#outbox.addOwn(news);
    if (isUrgent) return this.flush();
    this.#cancelHold?.();
    this.#cancelHold = this.#options.clock.setTimer(HOLD_MS, () => {
      this.#cancelHold = undefined;
      this.flush();
    });
  }

  /** Sends the messages that wait, unless the peer is still receiving the last ones. */
  flush(): void {
    const messages = this.#isFlushing || this.#cancelHold !== undefined ? [] : this.#outbox.take();
    if (messages.length === 0) return;
    this.#isFlushing = true;
    this.#sendAll(messages, () => {
      this.#isFlushing = false;
      if (this.#outbox.hasOwn) this.flush();
    });
  }

  /** Must be called when the link has ended. */
  end(): void {
    this.#isGone = true;
    this.#cancelHold?.();
    this.#question?.fail('the connection closed');
  }

  #answer(message: Uint8Array): void {
    const filter = readMessage(message);
    if (filter?.type === 'gossip_timestamp_filter' && equals(filter.chainHash, this.#options.chainHash))
      this.#outbox.setFilter(filter);
    if (this.#requests >= MAX_REQUESTS) return;
    this.#requests += 1;
    this.#sendAll(this.#options.answer(message), () => (this.#requests -= 1));
  }

  /** Sends the messages one after another, no faster than the peer takes them. */
  #sendAll(messages: Iterable<Uint8Array> | AsyncIterable<Uint8Array>, done: () => unknown): void {
    this.#sent = this.#sent.then(async () => {
      try {
        await this.#send(messages);
      } catch (error) {
        const cause = error instanceof GossipSyncError ? error.code : 'try again later';
        const data = printable(peerText`the query could not be answered: ${cause}`);
        // BOLT 1: a warning reports the query that could not be answered, and the link stays.
        this.#options.link.send([encodeMessage({ type: 'warning', channelId: ALL_CHANNELS, data })]);
      } finally {
        done();
      }
    });
  }

  async #send(messages: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<void> {
    const { link } = this.#options;
    let batch: Uint8Array[] = [];
    let bytes = 0;
    // Short answers wait as well until the peer has taken the earlier messages.
    await this.#room();
    await this.#options.turn();
    for await (const message of messages) {
      if (this.#isGone) return;
      // A stranger may have signed a message that some nodes cannot read. It must not cost us this link.
      if (isBroadcast(message) && !mayBeSent(message)) continue;
      batch.push(message);
      bytes += message.length;
      if (bytes < BATCH_BYTES) continue;
      link.send(batch);
      batch = [];
      bytes = 0;
      await this.#pause();
      await this.#room();
      await this.#options.turn();
    }
    link.send(batch);
  }

  async #room(): Promise<void> {
    while (!this.#isGone && this.#options.link.queuedBytes > HIGH_WATER_BYTES) await this.#pause();
  }

  #pause(): Promise<void> {
    return sleep(this.#options.clock, ROOM_INTERVAL_MS);
  }
}
