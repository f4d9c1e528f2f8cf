import type { NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';

export interface LiarsOptions {
  readonly clock: Clock;
  /** Called once when a peer's gossip starts to be ignored, within `lied`. */
  onDistrusted(nodeId: NodeId): void;
}

interface Liar {
  readonly lies: number;
  readonly toldAtMs: number;
  /** The time until which the peer's gossip is ignored. */
  readonly deafUntilMs: number;
  readonly isRefused: boolean;
}

/**
 * The number of remembered peers. An attacker may have any number of keys, and those that it no longer uses are
 * forgotten first.
 */
const MAX_LIARS = 10_000;
/** The time after which an invalid message counts half. */
const HALF_LIFE_MS = 60_000;
/** The limit is reached by three invalid messages within half a minute, or by a few more over a longer time. */
const TOO_MANY_LIES = 2.6;
const DEAF_MS = 10 * 60_000;

/**
 * Remembers which peers sent invalid gossip, and ignores their gossip for ten minutes.
 *
 * The memory outlasts connections. gossipsub gives a reconnecting peer a clean score, so an attacker would only have to
 * dial again.
 */
export class Liars {
  readonly #options: LiarsOptions;
  readonly #liars = new BoundedMap<NodeId, Liar>(MAX_LIARS);

  constructor(options: LiarsOptions) {
    this.#options = options;
  }

  lied(nodeId: NodeId): void {
    const now = this.#options.clock.now();
    const known = this.#liars.get(nodeId);
    // If the clock was set back, the last invalid message is in the future. Its distance counts all the same.
    const lies = (known === undefined ? 0 : known.lies * 0.5 ** (Math.abs(now - known.toldAtMs) / HALF_LIFE_MS)) + 1;
    const wasDistrusted = this.isDistrusted(nodeId);
    const isDistrusted = wasDistrusted || lies > TOO_MANY_LIES;
    this.#liars.set(nodeId, {
      lies,
      toldAtMs: now,
      deafUntilMs: isDistrusted ? now + DEAF_MS : 0,
      isRefused: wasDistrusted && this.isRefused(nodeId),
    });
    if (isDistrusted && !wasDistrusted) this.#options.onDistrusted(nodeId);
  }

  /** Whether the peer's gossip is ignored. */
  isDistrusted(nodeId: NodeId): boolean {
    const leftMs = (this.#liars.get(nodeId)?.deafUntilMs ?? 0) - this.#options.clock.now();
    return leftMs > 0 && leftMs <= DEAF_MS;
  }

  /** Whether the peer's connections are refused. They are only while it is distrusted. */
  isRefused(nodeId: NodeId): boolean {
    return this.isDistrusted(nodeId) && this.#liars.get(nodeId)?.isRefused === true;
  }

  refuse(nodeId: NodeId, isRefused: boolean): void {
    const known = this.#liars.get(nodeId);
    if (known !== undefined) this.#liars.set(nodeId, { ...known, isRefused });
  }
}
