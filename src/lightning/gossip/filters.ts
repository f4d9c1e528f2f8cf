import type { NodeId } from '../../../protocols/units.ts';
import { MESSAGE_TYPE_NUMBERS } from '../../../protocols/wire/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { NetworkError } from '../network/errors.ts';
import type { Network } from '../network/network.ts';
import type { DirectGossip } from './direct-gossip.ts';
import type { JudgingQueue } from './judging-queue.ts';
import type { GossipLimits } from './limits.ts';
import { typeOf } from './sync-messages.ts';
import { MANY_CHANNELS, type SyncProgress, type SyncRun } from './sync-progress.ts';

export interface FiltersOptions {
  readonly network: Pick<Network, 'followGossip'>;
  readonly direct: Pick<DirectGossip, 'divert'>;
  readonly progress: SyncProgress;
  readonly clock: Clock;
  readonly limits: GossipLimits;
}

/** A filter reaches this far back, since news take time to spread. A sync by timestamps leaves only the shorter gap. */
const RECENT_SECONDS = { unsynced: 3_600, synced: 600 };
/** A peer is asked for its whole graph if this node lacks more than this share of its channels. */
const LACKING_SHARE = 1 / 50;
/** Peers that answer queries go first, since they share the work. A peer that stalls must not do so for longer. */
const MAX_WAIT_MS = 10 * 60_000;
const TICK_MS = 1_000;
/** A peer has sent its graph when fewer messages came in so many ticks. Its news never cease. */
const QUIET = { ticks: 5, messages: 50 };

/**
 * Chooses the filter for each Lightning peer (BOLT 7, "The `gossip_timestamp_filter` Message").
 *
 * LDK answers no `query_short_channel_ids`. It sends its whole graph if the first filter of a connection begins more
 * than six hours ago, and heeds no later one. Any other peer would answer such a filter with all that the queries fetch
 * too. So the filter waits for the peer's list of channels, which has no timestamps if it is LDK's.
 */
export class Filters {
  readonly #options: FiltersOptions;
  /** The present connection of each peer. */
  readonly #links = new Map<NodeId, { hasFilter: boolean }>();

  constructor(options: FiltersOptions) {
    this.#options = options;
  }

  peerConnected(peer: NodeId): void {
    this.#links.set(peer, { hasFilter: false });
  }

  peerDisconnected(peer: NodeId): void {
    this.#links.delete(peer);
  }

  stop(): void {
    this.#links.clear();
  }

  /** Returns the filter that the peer's present connection has yet to get, or undefined if it has one. */
  owedTo(peer: NodeId): OwedFilter | undefined {
    const link = this.#links.get(peer);
    if (link === undefined || link.hasFilter) return undefined;
    const isLinked = (): boolean => this.#links.get(peer) === link;
    return new OwedFilter(this.#options, peer, isLinked, (ageSeconds) => {
      const { network, clock } = this.#options;
      if (isLinked() && !link.hasFilter) network.followGossip?.(peer, Math.floor(clock.now() / 1000) - ageSeconds);
      link.hasFilter = true;
    });
  }
}

/** The filter of one connection. Only the first call sends one. */
export class OwedFilter {
  readonly #options: FiltersOptions;
  readonly #peer: NodeId;
  readonly #isLinked: () => boolean;
  readonly #send: (ageSeconds: number) => void;

  constructor(options: FiltersOptions, peer: NodeId, isLinked: () => boolean, send: (ageSeconds: number) => void) {
    this.#options = options;
    this.#peer = peer;
    this.#isLinked = isLinked;
    this.#send = send;
  }

  askForNews(state: keyof typeof RECENT_SECONDS): void {
    this.#send(RECENT_SECONDS[state]);
  }

  /**
   * Asks for the peer's whole graph if this node lacks much of it, and resolves when that has come. Throws what the
   * queue throws, and `NetworkError` if the peer is lost.
   */
  async askForGraph(run: SyncRun, numOffered: number, countLacking: () => number, queue: JudgingQueue): Promise<void> {
    const { progress, limits } = this.#options;
    let numLacking = countLacking();
    if (numLacking >= MANY_CHANNELS) {
      run.phase = 'waiting';
      run.numWanted = numLacking;
      for (let waitedMs = 0; progress.isBusy && waitedMs < MAX_WAIT_MS; waitedMs += TICK_MS) await this.#tick();
      numLacking = countLacking();
    }
    if (numLacking <= numOffered * LACKING_SHARE) return;
    this.#send(limits.staleAfterSeconds);
    // A small graph is within the peer's rate.
    if (numOffered < MANY_CHANNELS) return;
    progress.wants(run, numOffered);
    // Each channel has an announcement, two updates and two nodes.
    await this.#receive(5 * numOffered, queue);
  }

  /** Has at most so many messages judged as answers. Any others count towards the peer's rate. */
  async #receive(most: number, queue: JudgingQueue): Promise<void> {
    const { direct, progress } = this.#options;
    const state = { received: 0, isJudging: false, hasFailed: false };
    const end = direct.divert(this.#peer, async (message) => {
      if (++state.received >= most) end();
      if (typeOf(message) === MESSAGE_TYPE_NUMBERS.channel_announcement) progress.fetched(1);
      state.isJudging = true;
      // `finish` throws the queue's failure again.
      await queue.push(message).catch(() => {
        state.hasFailed = true;
        end();
      });
      state.isJudging = false;
    });
    try {
      const counts = [0];
      while (!state.hasFailed && state.received < most) {
        await this.#tick();
        const before = counts.at(-QUIET.ticks);
        if (before !== undefined && state.received - before < QUIET.messages && !state.isJudging) break;
        counts.push(state.received);
      }
    } finally {
      end();
    }
    await queue.finish();
  }

  async #tick(): Promise<void> {
    await sleep(this.#options.clock, TICK_MS);
    if (!this.#isLinked()) throw new NetworkError('stream_failed', 'sync failed: the connection closed');
  }
}
