import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import type { MisbehavingPeers } from '../../lightning/network/misbehaving-peers.ts';
import type { GossipNews, NetworkHandlers } from '../../lightning/network/network.ts';
import type { PeerLink } from '../tcp/peer-link.ts';
import { GossipPartner } from './gossip-partner.ts';

export interface LightningGossipOptions {
  readonly self: NodeId;
  readonly chainHash: Uint8Array;
  readonly clock: Clock;
  readonly limits: NetworkLimits;
  readonly misbehavingPeers: MisbehavingPeers;
  readonly handlers: Pick<NetworkHandlers, 'onSyncRequest' | 'isKept'>;
}

/** So many news may wait for all strangers together. Each has an equal part. */
const MAX_WAITING_FOR_STRANGERS = 300_000;
/**
 * This many peers get our own gossip at once, which is enough to spread it. The other peers get it with the next flush,
 * so that a hub does not write to thousands of sockets for each update.
 */
export const MAX_PROMPT_PEERS = 50;
/** The limit on other nodes' messages in the batch. Peers find any further messages when they sync. */
const MAX_BATCH = 10_000;
/**
 * The limit on updates of spent channels in the batch. Such an update tells a close from a splice. If hundreds of a hub's
 * channels close at once, sending all updates to all peers would cost more than claiming the funds. A payer that misses
 * one loses at most an attempt.
 */
export const MAX_SPENT_IN_BATCH = 20;

/**
 * Gossip over Lightning links (BOLT 7): filters and queries in both directions, and news that are passed on in flushes.
 */
export class LightningGossip {
  readonly #options: LightningGossipOptions;
  readonly #partners = new Map<NodeId, GossipPartner>();
  readonly #prompt = new Map<NodeId, GossipPartner>();
  /** The gossip for all peers outside `#prompt`. It is stored once, and filtered for each peer during the flush. */
  readonly #batch: GossipNews[] = [];
  readonly #turns: Turns;
  #cancelFlush: (() => void) | undefined;

  constructor(options: LightningGossipOptions) {
    this.#options = options;
    this.#turns = new Turns(options.clock);
  }

  /**
   * Begins gossip with a peer once both `init` messages are exchanged. `sinceSeconds` is the time from which the peer
   * is to send its news. It sends none if that is undefined.
   */
  start(nodeId: NodeId, link: PeerLink, sinceSeconds: number | undefined): void {
    const { clock, limits, chainHash, handlers, misbehavingPeers } = this.#options;
    const partner = new GossipPartner({
      link,
      clock,
      limits,
      chainHash,
      isHeard: () => !misbehavingPeers.isDistrusted(nodeId),
      mayHold: (count) => count * this.#partners.size <= MAX_WAITING_FOR_STRANGERS || handlers.isKept(nodeId),
      turn: () => this.#turns.next(),
      answer: (request) => handlers.onSyncRequest(nodeId, request),
    });
    this.#partners.set(nodeId, partner);
    if (this.#prompt.size < MAX_PROMPT_PEERS || this.#prompt.has(nodeId)) this.#prompt.set(nodeId, partner);
    if (sinceSeconds !== undefined) partner.follow(sinceSeconds);
    this.#scheduleFlush();
  }

  follow(nodeId: NodeId, sinceSeconds: number): void {
    this.#partners.get(nodeId)?.follow(sinceSeconds);
  }

  /** Must be called when the link to a peer has ended. */
  end(nodeId: NodeId): void {
    this.#partners.get(nodeId)?.end();
    this.#partners.delete(nodeId);
    this.#prompt.delete(nodeId);
  }

  stop(): void {
    this.#cancelFlush?.();
    for (const nodeId of this.#partners.keys()) this.end(nodeId);
  }

  /** Takes a message of a link. Returns false if it is not gossip, or if it must be judged. */
  take(nodeId: NodeId, message: Uint8Array): boolean {
    return this.#partners.get(nodeId)?.take(message) ?? false;
  }

  /**
   * Passes on gossip that was found to be true, or that is our own (`from` is this node). Calls must come in the order
   * in which it became true.
   */
  tell(news: GossipNews): void {
    const isOwn = news.from === this.#options.self;
    const hasOthers = this.#partners.size > this.#prompt.size;
    if (hasOthers && (isOwn || this.#batch.length < MAX_BATCH)) this.#batch.push(news);
    if (!isOwn) {
      for (const [nodeId, partner] of this.#prompt) if (nodeId !== news.from) partner.tellLater(news);
      return;
    }
    const ends = news.isFirst || hasOthers ? endsOf(news) : [];
    // The channel's peer creates the announcement itself. Eclair loses the channel's updates if the announcement also
    // reaches it from outside at that moment.
    for (const nodeId of new Set([...this.#prompt.keys(), ...ends]))
      this.#partners.get(nodeId)?.tellOwn(news, { isUrgent: !(news.isFirst && ends.includes(nodeId)) });
  }

  /** @throws NetworkError `not_connected`, `stream_failed` */
  ask(nodeId: NodeId, query: Uint8Array, isAnswer?: (message: Uint8Array) => boolean): AsyncIterable<Uint8Array> {
    const partner = this.#partners.get(nodeId);
    if (partner === undefined) throw new NetworkError('not_connected', `no gossip with ${nodeId}`, { nodeId });
    return partner.ask(query, isAnswer);
  }

  /** Counts gossip that the peer must know to be false. */
  distrust(nodeId: NodeId): void {
    this.#options.misbehavingPeers.recordInvalid(nodeId);
  }

  /** BOLT 7, "Rebroadcasting": flushes come at regular times, whenever the news arrived. */
  #scheduleFlush(): void {
    this.#cancelFlush ??= this.#options.clock.setTimer(this.#options.limits.gossipFlushMs, () => void this.#flush());
  }

  async #flush(): Promise<void> {
    let numSpent = 0;
    const batch = this.#batch.splice(0).filter((news) => !news.isSpent() || ++numSpent <= MAX_SPENT_IN_BATCH);
    for (const partner of this.#prompt.values()) partner.flush();
    for (const [nodeId, partner] of [...this.#partners].filter(([each]) => !this.#prompt.has(each))) {
      if (batch.length > 0) await this.#turns.next();
      if (this.#partners.get(nodeId) !== partner) continue;
      for (const news of batch) if (news.from !== nodeId) partner.tellLater(news, news.from === this.#options.self);
      partner.flush();
      if (this.#prompt.size < MAX_PROMPT_PEERS && this.#batch.length === 0) this.#prompt.set(nodeId, partner);
    }
    this.#cancelFlush = undefined;
    if (this.#partners.size > 0) this.#scheduleFlush();
  }
}

/** Returns the two nodes of an update's channel. */
function endsOf({ introduction }: GossipNews): NodeId[] {
  const announcement = introduction()?.announcement.message;
  return announcement === undefined ? [] : [hexOf(announcement.nodeId1), hexOf(announcement.nodeId2)];
}

const INTERVAL_MS = 1;

/** Lets its callers continue one after another, and gives everything else time in between. */
class Turns {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when it is the caller's turn. Every waiting caller gets one. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length === 1) this.#schedule();
    });
  }

  #schedule(): void {
    this.#clock.setTimer(INTERVAL_MS, () => {
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#schedule();
    });
  }
}
