import type { NodeId } from '../../../protocols/units.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { NetworkError } from '../network/errors.ts';
import type { Network } from '../network/network.ts';
import type { Disputes } from './disputes.ts';
import { ExpectedAnswers } from './expected-answers.ts';
import type { Filters, OwedFilter } from './filters.ts';
import type { Flaws } from './flaws.ts';
import type { FundingCheck } from './funding-check.ts';
import { JudgingQueue } from './judging-queue.ts';
import type { GossipLimits } from './limits.ts';
import type { GossipStore } from './store.ts';
import { badReply, isEnd } from './sync-messages.ts';
import { rangeQuery, readOffer, UNKNOWN_TIMESTAMP, type SyncOffer } from './sync-offer.ts';
import { MANY_CHANNELS, WIDE_SHARE, type SyncProgress, type SyncRun } from './sync-progress.ts';
import {
  countCurrent,
  countLacking,
  turnOf,
  unconfirmedChannels,
  wantedChannels,
  wantedNodes,
  type Want,
  type Wanted,
} from './sync-wants.ts';
import type { GossipTally } from './tally.ts';
import type { LightGossip } from './unchecked.ts';
import type { GossipValidator } from './validator.ts';

export interface SyncReport {
  /** The number of channels that the peer knows, and the number of questions about a channel that it was sent. */
  readonly offered: number;
  readonly requested: number;
  readonly accepted: number;
}

export interface GossipSyncOptions {
  readonly network: Pick<Network, 'requestSync' | 'isLightningPeer'>;
  readonly flaws: Flaws;
  readonly filters: Pick<Filters, 'owedTo'>;
  readonly progress: SyncProgress;
  readonly validator: GossipValidator;
  readonly light?: LightGossip | undefined;
  readonly store: GossipStore;
  readonly chainHash: Uint8Array;
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly tally: GossipTally;
  readonly funding: Pick<FundingCheck, 'isEmpty'>;
  readonly disputes: Pick<Disputes, 'isExcused'>;
  /**
   * Called after a sync that brought a few new messages, even if it then failed. They must be passed on: their broadcast
   * has either missed this node, or will end here as a duplicate.
   */
  readonly onFound: (messages: readonly Uint8Array[]) => void;
}

/** One running sync. */
interface Sync {
  readonly peer: NodeId;
  readonly queue: JudgingQueue;
  readonly run: SyncRun;
}

/** After it has looked at this many channels of an offer, a sync lets other tasks of the process run. */
const LOOKED_AT_IN_ONE_GO = 2_000;
/** A Lightning peer may not watch the chain, as LDK by default. It then knows closed channels: up to this share of ours. */
const CLOSED_SHARE = 1 / 10;
/** A peer may have been away as long as this node. It was not if at least this share of the graph is now up to date. */
const CURRENT_SHARE = 1 / 100;
/** A stranger's sync is given up when it has not advanced for this long, so that the next peer gets its turn. */
const GIVE_UP_MS = 10 * 60_000;

/**
 * Catches up with what peers know, with BOLT 7's own queries. A sync first asks which channels there are, with the
 * times and checksums of their updates. Then it asks for the missing messages, some hundred channels at a time, and
 * judges each like any other gossip. Announcements of nodes come last, so that it asks for each one once.
 *
 * Several syncs at once share the work. Each leaves out what another peer is being asked for, and looks at it again
 * when that peer has answered or failed.
 *
 * BOLT 7's queries are specified, so all peers answer them alike. They also make a sync resumable without any stored
 * state: accepted messages are in the store and are not asked for again, so a broken sync simply starts again, with any
 * peer. They cost 24 bytes a channel beside the missing messages. Set reconciliation would save most of that: of
 * mainnet's channels 1.2 MB, beside messages of 33.6 MB.
 *
 * The sync limits the channels that a peer may claim and the messages that answer a query. The network limits bytes and
 * time.
 */
export class GossipSync {
  readonly #options: GossipSyncOptions;
  /** The channels and nodes that some peer is being asked about. */
  readonly #inFlight = new Set<bigint | NodeId>();
  /** The nodes that Lightning peers were asked about while the graph was loading. Many have no announcement at any peer. */
  readonly #askedNodes = new Set<bigint | NodeId>();
  readonly #waiting = new Set<() => void>();
  readonly #nodeRounds: NodeRounds;

  constructor(options: GossipSyncOptions) {
    this.#options = options;
    this.#nodeRounds = new NodeRounds(options.clock, options.limits);
  }

  /**
   * Catches up with one peer. Throws `GossipSyncError` for an invalid answer, and what `Network.requestSync` throws.
   * Messages that were accepted before stay.
   */
  async syncWith(peer: NodeId): Promise<SyncReport> {
    const { network, validator, flaws, filters, progress, limits, store, chainHash, clock, onFound } = this.#options;
    const isLightning = network.isLightningPeer(peer);
    const queue = new JudgingQueue({
      validator,
      from: peer,
      flaws: isLightning ? flaws : undefined,
      maxFalseChannels: () => limits.maxFalseChannels + (isLightning ? CLOSED_SHARE * store.size : 0),
      onAccepted: () => progress.accepted(run),
    });
    const filter = filters.owedTo(peer);
    if (progress.isIdle) this.#askedNodes.clear();
    const run = progress.begin();
    try {
      const offer = await readOffer(this.#ask(peer, rangeQuery(chainHash)), chainHash, limits.maxSyncChannels);
      const requested = await this.#catchUp({ peer, queue, run }, offer, filter);
      const offered = offer.shortChannelIds.length;
      const channelCount = store.size;
      const numCurrent = countCurrent(offer, store, limits, Math.floor(clock.now() / 1000));
      const isCurrent = numCurrent >= Math.floor(CURRENT_SHARE * channelCount);
      progress.succeeded(run, isCurrent && offered >= WIDE_SHARE * channelCount);
      return { offered, requested, accepted: run.numAccepted };
    } finally {
      filter?.askForNews('unsynced');
      progress.end(run);
      if (queue.found.length > 0) onFound(queue.found);
    }
  }

  /** Returns the number of questions about a channel. */
  async #catchUp(sync: Sync, offer: SyncOffer, filter: OwedFilter | undefined): Promise<number> {
    const { network, limits, store, clock, funding, light, progress } = this.#options;
    const { peer, queue, run } = sync;
    const isTrusted = light?.isTrusted(peer) === true;
    const nowSeconds = Math.floor(clock.now() / 1000);
    if (filter !== undefined && offer.timestamps[0] === UNKNOWN_TIMESTAMP) {
      // If the peer does answer queries, the next sync fetches what is left.
      const numLacking = (): number => countLacking(offer, store, limits, nowSeconds, isTrusted);
      await filter.askForGraph(run, offer.shortChannelIds.length, numLacking, queue);
      return 0;
    }
    filter?.askForNews('synced');

    const channels = wantedChannels(offer, store, funding, limits, nowSeconds, isTrusted);
    const plan = await this.#inTurns(offer, channels);
    progress.wants(run, plan.length);
    let requested = await this.#fetch(sync, plan, channels);
    run.phase = 'finishing';

    const all = [...offer.shortChannelIds.keys()];
    if (isTrusted) requested += await this.#fetch(sync, all, unconfirmedChannels(offer, store));
    // A sync that loads the graph has just got the announcements that a round would renew.
    const isLarge = plan.length >= MANY_CHANNELS;
    const isTheirTurn = isLarge ? () => false : this.#nodeRounds.next(store.graph.nodeCount);
    const isLightning = network.isLightningPeer(peer);
    const asked = isLightning && isLarge ? this.#askedNodes : new Set<bigint | NodeId>();
    const nodes = wantedNodes(offer, store, isTheirTurn, asked, isLightning);
    return requested + (await this.#fetch(sync, all, nodes, asked));
  }

  /** Returns the indexes of the wanted channels in the order in which to ask for them. */
  async #inTurns({ shortChannelIds }: SyncOffer, wanted: Wanted): Promise<number[]> {
    const turns: [number[], number[], number[]] = [[], [], []];
    for (const index of shortChannelIds.keys()) {
      if ((index + 1) % LOOKED_AT_IN_ONE_GO === 0) await this.#letOthersRun();
      const want = wanted(index);
      if (want !== undefined) turns[turnOf(want)].push(index);
    }
    return turns.flat();
  }

  /** A large offer must not keep channels and payments waiting. */
  #letOthersRun(): Promise<void> {
    return sleep(this.#options.clock, 0);
  }

  /**
   * Asks for what is wanted at these indexes of the offer, and records the subjects in `asked`. Returns the number of
   * questions about a channel.
   */
  async #fetch(
    { peer, queue, run }: Sync,
    indexes: readonly number[],
    wanted: Wanted,
    asked?: Set<bigint | NodeId>,
  ): Promise<number> {
    const { progress, clock, light } = this.#options;
    let requested = 0;
    let left = indexes;
    for (;;) {
      const deferred: number[] = [];
      for await (const batch of this.#batches(left, wanted, asked, deferred)) {
        requested += batch.length;
        await this.#askFor(peer, queue, batch);
        if (run.phase === 'fetching') progress.fetched(batch.length);
        // A trusted peer that confirms the channels of strangers brings nothing new.
        if (clock.now() - run.advancedAtMs > GIVE_UP_MS && light?.isTrusted(peer) !== true)
          throw new NetworkError('stream_failed', 'sync failed: the peer sends too few of the channels that it lists');
      }
      if (deferred.length === 0) return requested;
      left = deferred;
      if (this.#inFlight.size > 0) await new Promise<void>((resolve) => this.#waiting.add(resolve));
    }
  }

  /**
   * Returns the wanted channels in batches, and reserves them, so that no other sync asks for them. Those that another
   * sync has reserved go to `deferred`.
   */
  async *#batches(
    indexes: Iterable<number>,
    wanted: Wanted,
    asked: Set<bigint | NodeId> | undefined,
    deferred: number[],
  ): AsyncGenerator<readonly Want[], void> {
    const { limits } = this.#options;
    let batch: Want[] = [];
    let looked = 0;
    try {
      for (const index of indexes) {
        if (++looked % LOOKED_AT_IN_ONE_GO === 0) await this.#letOthersRun();
        const want = wanted(index);
        if (want === undefined) continue;
        if (want.subjects.some((subject) => this.#inFlight.has(subject))) {
          deferred.push(index);
          continue;
        }
        for (const subject of want.subjects) {
          this.#inFlight.add(subject);
          asked?.add(subject);
        }
        batch.push(want);
        if (batch.length < limits.syncBatch) continue;
        yield batch;
        this.#release(batch);
        batch = [];
      }
      if (batch.length > 0) yield batch;
    } finally {
      this.#release(batch);
    }
  }

  #release(batch: readonly Want[]): void {
    for (const { subjects } of batch) for (const subject of subjects) this.#inFlight.delete(subject);
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }

  /**
   * Asks for one batch of messages (BOLT 7, "The `query_short_channel_ids`/`reply_short_channel_ids_end` Messages").
   */
  async #askFor(peer: NodeId, queue: JudgingQueue, batch: readonly Want[]): Promise<void> {
    const { chainHash, store, disputes } = this.#options;
    // BOLT 7, "Query Messages": the ids are in ascending order.
    const sorted = batch.toSorted((a, b) => (a.shortChannelId < b.shortChannelId ? -1 : 1));
    const shortChannelIds = sorted.map(({ shortChannelId }) => shortChannelId);
    const queryFlags = sorted.map(({ flags }) => flags);
    const query = encodeMessage({ type: 'query_short_channel_ids', chainHash, shortChannelIds, queryFlags });
    // Each channel has an announcement, two updates and two nodes, and one message ends the answer.
    const most = 5 * batch.length + 1;
    const expected = new ExpectedAnswers(shortChannelIds, store.graph);
    let received = 0;
    let ended = false;
    const answers = new ExpectedAnswers(shortChannelIds, store.graph);
    for await (const bytes of this.#ask(peer, query, (message) => answers.isAnswer(message))) {
      if (ended || ++received > most) throw badReply(`expected at most ${most} messages, and the end after them`);
      ended = isEnd(bytes);
      if (!ended && expected.admit(bytes)) await queue.push(bytes);
    }
    const disputed = await queue.finish();
    if (!ended) throw badReply('the answers ended before reply_short_channel_ids_end');
    for (const scid of disputed) {
      if (!(await disputes.isExcused(peer, scid))) throw badReply('the peer passed on a forged update');
    }
  }

  async *#ask(
    peer: NodeId,
    query: Uint8Array,
    isAnswer?: (message: Uint8Array) => boolean,
  ): AsyncGenerator<Uint8Array, void> {
    for await (const bytes of this.#options.network.requestSync(peer, query, isAnswer)) {
      this.#options.tally.syncBytes += bytes.length;
      yield bytes;
    }
  }
}

/** A node's place is computed from this many last digits of its id, which are as good as random. */
const DIGITS = 8;

type RoundLimits = Pick<GossipLimits, 'nodesRenewed' | 'nodeRoundMs' | 'maxSyncPeers'>;

/**
 * Chooses the nodes whose announcements a sync asks for although this node has them. The answers to a range query say
 * nothing about nodes (BOLT 7), so the only way to find a newer announcement is to ask for it.
 *
 * Node ids form a circle, and each sync takes the next piece of it, with about `nodesRenewed` nodes. So every node has
 * its turn, however the graph grows, and nothing is stored for single nodes. A round goes around the circle several
 * times, since a peer may know less than others, or fail. Then the syncs stop asking until the next round is due, so
 * that they do not fetch a small graph again each time.
 */
export class NodeRounds {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #limits: RoundLimits;
  #begunAt = Number.NEGATIVE_INFINITY;
  /** The number of times that this round has gone around the circle, including the part of the present turn. */
  #from = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, limits: RoundLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Returns a test for the nodes whose turn it is in the next sync. */
  next(nodeCount: number): (nodeId: NodeId) => boolean {
    const { nodesRenewed, nodeRoundMs, maxSyncPeers: turns } = this.#limits;
    const now = this.#clock.now();
    // The absolute value counts, so that a clock that was set back does not delay the next round.
    if (this.#from >= turns && Math.abs(now - this.#begunAt) >= nodeRoundMs) {
      this.#begunAt = now;
      this.#from = 0;
    }
    const from = this.#from;
    if (from >= turns) return () => false;
    const width = Math.min(1, turns - from, nodesRenewed / Math.max(1, nodeCount));
    this.#from = from + width;
    return (nodeId) => (placeOf(nodeId) - (from % 1) + 1) % 1 < width;
  }
}

/** Returns a node's place on the circle, from 0 to just below 1. */
function placeOf(nodeId: NodeId): number {
  return Number.parseInt(nodeId.slice(-DIGITS), 16) / 16 ** DIGITS;
}
