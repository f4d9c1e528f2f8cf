import { RunnelError } from '../../../protocols/errors.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { GossipLimits } from './limits.ts';
import type { SyncReport } from './sync.ts';

export interface SyncSchedulerOptions {
  /** Syncs with a peer. The promise rejects only with a `RunnelError`. */
  readonly syncWith: (peer: NodeId) => Promise<SyncReport>;
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly onProblem: (error: RunnelError) => void;
}

interface Turn {
  intervalMs: number;
  /** The end of the pause, or undefined during a sync. */
  dueMs?: number | undefined;
  cancelTimer: () => void;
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
  readonly #connected = new Set<NodeId>();
  readonly #turns = new Map<NodeId, Turn>();
  #isStopped = false;

  constructor(options: SyncSchedulerOptions) {
    this.#options = options;
  }

  peerConnected(peer: NodeId): void {
    this.#connected.add(peer);
    this.#fill();
  }

  isSyncingWith(peer: NodeId): boolean {
    return this.#turns.has(peer);
  }

  peerDisconnected(peer: NodeId): void {
    this.#connected.delete(peer);
    this.#turns.get(peer)?.cancelTimer();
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
    this.#isStopped = true;
    for (const { cancelTimer } of this.#turns.values()) cancelTimer();
    this.#turns.clear();
  }

  /** Starts syncs with more peers while there is room. */
  #fill(): void {
    const { limits } = this.#options;
    while (!this.#isStopped && this.#turns.size < limits.maxSyncPeers) {
      const peer = this.#next();
      if (peer === undefined) return;
      void this.#sync(peer, { intervalMs: limits.minSyncIntervalMs, cancelTimer: () => {} });
    }
  }

  /** Returns the peer that has waited longest. */
  #next(): NodeId | undefined {
    for (const peer of this.#connected) if (!this.#turns.has(peer)) return peer;
    return undefined;
  }

  #pause(peer: NodeId, turn: Turn, pauseMs: number): void {
    const { clock } = this.#options;
    turn.cancelTimer();
    turn.dueMs = clock.now() + pauseMs;
    turn.cancelTimer = clock.setTimer(pauseMs, () => this.#handOn(peer, turn));
  }

  /** Gives the turn to the next peer, which may be the same one again. */
  #handOn(peer: NodeId, turn: Turn): void {
    this.#turns.delete(peer);
    const next = this.#next();
    if (next !== undefined) void this.#sync(next, turn);
  }

  async #sync(peer: NodeId, turn: Turn): Promise<void> {
    const { syncWith, limits, onProblem } = this.#options;
    turn.dueMs = undefined;
    this.#turns.set(peer, turn);
    this.#connected.delete(peer);
    this.#connected.add(peer);
    let hasFailed = false;
    try {
      await syncWith(peer);
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      hasFailed = true;
      // A peer that disconnected meanwhile need not answer, so the error is not reported.
      if (this.#turns.get(peer) === turn) onProblem(error);
    }
    if (this.#turns.get(peer) !== turn) return;
    // After a failed sync the next peer does not wait long.
    const isSoon = hasFailed && this.#next() !== undefined;
    this.#pause(peer, turn, isSoon ? limits.minSyncIntervalMs : turn.intervalMs);
    if (!isSoon) turn.intervalMs = Math.min(2 * turn.intervalMs, limits.maxSyncIntervalMs);
  }
}
