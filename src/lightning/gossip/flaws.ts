import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import type { GossipLimits } from './limits.ts';
import type { GossipOutcome } from './outcome.ts';
import { updatedChannel } from './sync-messages.ts';

/** Four sound messages make up for a bad one, so a peer is blamed only if more than a fifth of its messages are bad. */
const CREDIT = 1 / 4;
const MAX_REMEMBERED = 4_096;

/**
 * Tells the flaws that an honest Lightning peer passes on from the lies of a dishonest one. lnd rebuilds messages from
 * its database and does not check them again, so some of their signatures no longer fit.
 */
export class Flaws {
  readonly #allowance: RateLimiter;
  /** The hashes of bad answers. Each sync asks again for what is missing, and an honest peer has no other answer. */
  readonly #answered = new BoundedMap<string, true>(MAX_REMEMBERED);

  constructor(clock: Clock, limits: GossipLimits) {
    this.#allowance = new RateLimiter(clock, limits.flawed, limits.maxRateKeys);
  }

  /** Counts a judged message of a Lightning peer. Returns false once too large a share of its messages was bad. */
  excuses(peer: NodeId, raw: Uint8Array, { verdict, reason }: GossipOutcome, isAnswer: boolean): boolean {
    if (verdict !== 'reject') {
      this.#allowance.giveBack(peer, CREDIT);
      return true;
    }
    // lnd leaves out the records of an update that it does not know, which may concern any share of all updates. Only
    // updates of known channels are checked, so the peer's rate and the size of the graph bound their cost.
    if (reason === 'bad_signature' && updatedChannel(raw) !== undefined) return true;
    if (!isAnswer) return this.#allowance.take(peer);
    const hash = hexOf(sha256(raw));
    if (!this.#answered.has(hash) && !this.#allowance.take(peer)) return false;
    this.#answered.set(hash, true);
    return true;
  }
}
