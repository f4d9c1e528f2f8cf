import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';

export const LOOKUPS_PER_PEER: Rate = { burst: 8, perSecond: 1 / 1_800 };
export const LOOKUPS_OF_ALL: Rate = { burst: 32, perSecond: 1 / 10 };
const MAX_PEERS = 100_000;

/**
 * Limits the DHT lookups for offline peers that the node redials. Each such peer is dialled every minute, and a lookup
 * that finds nothing opens some twenty connections. A channel peer that comes back dials this node anyway.
 */
export class LookupRate {
  readonly #ofPeer: RateLimiter;
  readonly #ofAll: RateLimiter;

  constructor(clock: Clock) {
    this.#ofPeer = new RateLimiter(clock, LOOKUPS_PER_PEER, MAX_PEERS);
    this.#ofAll = new RateLimiter(clock, LOOKUPS_OF_ALL, 2);
  }

  /** Peers with channels have their own share, which other peers cannot use up. */
  take(nodeId: NodeId, hasChannel: boolean): boolean {
    if (!this.#ofPeer.take(nodeId)) return false;
    if (this.#ofAll.take(hasChannel ? 'channel peers' : 'others')) return true;
    this.#ofPeer.giveBack(nodeId, 1);
    return false;
  }

  connected(nodeId: NodeId): void {
    this.#ofPeer.giveBack(nodeId, LOOKUPS_PER_PEER.burst);
  }
}
