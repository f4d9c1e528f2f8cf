import { RunnelError } from '../../../protocols/errors.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { backoff, Tasks } from '../../common/runtime/tasks.ts';
import type { GossipLimits } from './limits.ts';
import { MANY_CHANNELS, WIDE_SHARE } from './sync-progress.ts';
import type { SyncReport } from './sync.ts';

export interface SyncSchedulerOptions {
  /** Syncs with a peer. The promise rejects only with a `RunnelError`. */
  readonly syncWith: (peer: NodeId) => Promise<SyncReport>;
  readonly isChosen: (peer: NodeId) => boolean;
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly onProblem: (error: RunnelError) => void;
}

/** After a sync that found little, the pause lasts this long for each listed channel: five minutes on mainnet. */
const QUIET_MS_PER_CHANNEL = 6;

/** The present connection of a peer. */
interface Link {
  isSyncing: boolean;
  hasFailed: boolean;
  /** The number of channels that the peer has listed in its last sync that succeeded. */
  numOffered?: number;
}

interface Turn {
  intervalMs: number;
  /** The end of the pause, or undefined during a sync. */
  dueMs?: number | undefined;
}

/**
 * Decides when to catch up with which peer. The scheduler syncs with a few connected peers, first at once and then at
 * growing intervals. Each time the peer that has waited longest is next, so no single peer decides what this node
 * learns.
 *
 * Broadcasts are fast, but this node may miss a message: one that was published before the mesh was connected, or one
 * that came too early and was ignored. The syncs find it.
 */
export class SyncScheduler {
  readonly #options: SyncSchedulerOptions;
  /** The connected peers. Those that have waited longest for a sync come first. */
  readonly #connected = new Map<NodeId, Link>();
  readonly #turns = new Map<NodeId, Turn>();
  readonly #firstSyncs: RateLimiter;
  readonly #tasks: Tasks;

  constructor(options: SyncSchedulerOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#firstSyncs = new RateLimiter(options.clock, options.limits.firstSyncs, 2);
  }

  /**
   * A Lightning peer does not wait for a turn for its first sync. The peers with the turns may have no graph, and LDK can
   * be asked for its own only at the start of a connection (see `Filters`).
   */
  peerConnected(peer: NodeId, isLightning: boolean): void {
    this.#connected.set(peer, { isSyncing: false, hasFailed: false });
    this.#fill();
    if (!isLightning || this.#tasks.isStopped || this.#turns.has(peer)) return;
    if (this.#firstSyncs.take(this.#options.isChosen(peer) ? 'chosen' : 'others'))
      void this.#attempt(peer).then(() => this.#fill());
  }

  isSyncingWith(peer: NodeId): boolean {
    return this.#connected.get(peer)?.isSyncing === true;
  }

  /** One good sync is enough, since LDK answers no later one. */
  isOfNoUse(peer: NodeId, channelCount: number): boolean {
    const { numOffered, hasFailed = false } = this.#connected.get(peer) ?? {};
    return numOffered === undefined ? hasFailed : numOffered < Math.min(MANY_CHANNELS, WIDE_SHARE * channelCount);
  }

  peerDisconnected(peer: NodeId): void {
    this.#connected.delete(peer);
    this.#tasks.cancel(peer);
    this.#turns.delete(peer);
    this.#fill();
  }

  /** Shortens the pauses after news. Messages get lost while a network changes, however long it was quiet before. */
  hurry(channelCount: number): void {
    const { clock, limits } = this.#options;
    const pauseMs = Math.max(limits.minSyncIntervalMs, channelCount * limits.syncIntervalMsPerChannel);
    for (const [peer, turn] of this.#turns) {
      turn.intervalMs = Math.min(turn.intervalMs, pauseMs);
      if (turn.dueMs !== undefined && turn.dueMs > clock.now() + pauseMs) this.#pause(peer, turn, pauseMs);
    }
  }

  stop(): void {
    this.#tasks.stop();
    this.#turns.clear();
  }

  /** Starts syncs with more peers while there is room. */
  #fill(): void {
    const { limits } = this.#options;
    while (!this.#tasks.isStopped && this.#turns.size < limits.maxSyncPeers) {
      const peer = this.#next();
      if (peer === undefined) return;
      void this.#sync(peer, { intervalMs: limits.minSyncIntervalMs });
    }
  }

  /** Returns the peer that has waited longest. */
  #next(): NodeId | undefined {
    for (const [peer, { isSyncing }] of this.#connected) if (!isSyncing && !this.#turns.has(peer)) return peer;
    return undefined;
  }

  #pause(peer: NodeId, turn: Turn, pauseMs: number): void {
    turn.dueMs = this.#options.clock.now() + pauseMs;
    this.#tasks.after(pauseMs, () => this.#handOn(peer, turn), peer);
  }

  /** Gives the turn to the next peer, which may be the same one again. */
  #handOn(peer: NodeId, turn: Turn): void {
    this.#turns.delete(peer);
    const next = this.#next();
    if (next !== undefined) void this.#sync(next, turn);
  }

  async #sync(peer: NodeId, turn: Turn): Promise<void> {
    const { limits } = this.#options;
    turn.dueMs = undefined;
    this.#turns.set(peer, turn);
    const report = await this.#attempt(peer);
    if (this.#turns.get(peer) !== turn) return;
    if (report !== undefined && report.accepted < MANY_CHANNELS)
      turn.intervalMs = Math.max(turn.intervalMs, report.offered * QUIET_MS_PER_CHANNEL);
    // After a failed sync the next peer does not wait long.
    const isSoon = report === undefined && this.#next() !== undefined;
    this.#pause(peer, turn, isSoon ? limits.minSyncIntervalMs : turn.intervalMs);
    if (!isSoon) turn.intervalMs = backoff(turn.intervalMs, limits.maxSyncIntervalMs);
  }

  /** Syncs with a peer, which goes to the end of the queue. Returns undefined if the sync fails. */
  async #attempt(peer: NodeId): Promise<SyncReport | undefined> {
    const { syncWith, onProblem } = this.#options;
    const link = this.#connected.get(peer);
    if (link === undefined) return undefined;
    this.#connected.delete(peer);
    this.#connected.set(peer, link);
    link.isSyncing = true;
    try {
      const report = await syncWith(peer);
      link.numOffered = report.offered;
      return report;
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      link.hasFailed = true;
      // A peer that disconnected meanwhile need not answer, so the error is not reported.
      if (!this.#tasks.isStopped && this.#connected.get(peer) === link) onProblem(error);
      return undefined;
    } finally {
      link.isSyncing = false;
    }
  }
}
