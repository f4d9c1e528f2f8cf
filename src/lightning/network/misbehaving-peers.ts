import type { NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';

export interface MisbehavingPeersOptions {
  readonly clock: Clock;
  /** Called once when a peer's gossip starts to be ignored, within `recordInvalid`. */
  onDistrusted(nodeId: NodeId): void;
}

interface Misbehavior {
  readonly score: number;
  readonly lastInvalidAtMs: number;
  /** The time until which the peer's gossip is ignored. */
  readonly ignoredUntilMs: number;
  readonly isRefused: boolean;
}

/**
 * The number of remembered peers. An attacker may have any number of keys, and those that it no longer uses are
 * forgotten first.
 */
const MAX_MISBEHAVING_PEERS = 10_000;
/** The time after which an invalid message counts half. */
const HALF_LIFE_MS = 60_000;
/** The limit is reached by three invalid messages within half a minute, or by a few more over a longer time. */
const MAX_SCORE = 2.6;
const IGNORE_MS = 10 * 60_000;

/**
 * Remembers which peers sent invalid gossip, and ignores their gossip for ten minutes.
 *
 * The memory outlasts connections. gossipsub gives a reconnecting peer a clean score, so an attacker would only have to
 * dial again.
 */
export class MisbehavingPeers {
  readonly #options: MisbehavingPeersOptions;
  readonly #misbehavingPeers = new BoundedMap<NodeId, Misbehavior>(MAX_MISBEHAVING_PEERS);

  constructor(options: MisbehavingPeersOptions) {
    this.#options = options;
  }

  recordInvalid(nodeId: NodeId): void {
    const now = this.#options.clock.now();
    const known = this.#misbehavingPeers.get(nodeId);
    // If the clock was set back, the last invalid message is in the future. Its distance counts all the same.
    const score =
      (known === undefined ? 0 : known.score * 0.5 ** (Math.abs(now - known.lastInvalidAtMs) / HALF_LIFE_MS)) + 1;
    const wasDistrusted = this.isDistrusted(nodeId);
    const isDistrusted = wasDistrusted || score > MAX_SCORE;
    this.#misbehavingPeers.set(nodeId, {
      score,
      lastInvalidAtMs: now,
      ignoredUntilMs: isDistrusted ? now + IGNORE_MS : 0,
      isRefused: wasDistrusted && this.isRefused(nodeId),
    });
    if (isDistrusted && !wasDistrusted) this.#options.onDistrusted(nodeId);
  }

  /** Whether the peer's gossip is ignored. */
  isDistrusted(nodeId: NodeId): boolean {
    const leftMs = (this.#misbehavingPeers.get(nodeId)?.ignoredUntilMs ?? 0) - this.#options.clock.now();
    return leftMs > 0 && leftMs <= IGNORE_MS;
  }

  /** Whether the peer's connections are refused. They are only while it is distrusted. */
  isRefused(nodeId: NodeId): boolean {
    return this.isDistrusted(nodeId) && this.#misbehavingPeers.get(nodeId)?.isRefused === true;
  }

  refuse(nodeId: NodeId, isRefused: boolean): void {
    const known = this.#misbehavingPeers.get(nodeId);
    if (known !== undefined) this.#misbehavingPeers.set(nodeId, { ...known, isRefused });
  }
}
