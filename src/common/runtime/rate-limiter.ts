import { BoundedMap } from './bounded-map.ts';
import type { Clock } from './clock.ts';

/** A token bucket that holds up to `burst` tokens and refills at `perSecond` tokens per second. */
export interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

interface Bucket {
  tokens: number;
  filledAtMs: number;
}

/**
 * Keeps one token bucket per key, for at most `maxKeys` keys. If a key's bucket is evicted, the key starts again with a
 * full bucket.
 */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #rate: Rate;
  readonly #buckets: BoundedMap<string, Bucket>;

  constructor(clock: Clock, rate: Rate, maxKeys: number) {
    this.#clock = clock;
    this.#rate = rate;
    this.#buckets = new BoundedMap(maxKeys);
  }

  /** Takes `tokens` from the key's bucket and returns true. If too few are left, takes none and returns false. */
  take(key: string, tokens = 1): boolean {
    const now = this.#clock.now();
    const { burst, perSecond } = this.#rate;
    const bucket = this.#buckets.get(key) ?? { tokens: burst, filledAtMs: now };
    bucket.tokens = Math.min(burst, bucket.tokens + (Math.max(0, now - bucket.filledAtMs) / 1000) * perSecond);
    bucket.filledAtMs = now;
    this.#buckets.set(key, bucket);
    if (bucket.tokens < tokens) return false;
    bucket.tokens -= tokens;
    return true;
  }

  /**
   * Puts `tokens` back into the bucket for `key`. Call this method to refund a request that turned out to be
   * legitimate.
   */
  giveBack(key: string, tokens: number): void {
    const bucket = this.#buckets.get(key);
    if (bucket !== undefined) bucket.tokens = Math.min(this.#rate.burst, bucket.tokens + tokens);
  }
}
