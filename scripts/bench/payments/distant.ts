/** Says what the protocol allows over a link with a long round trip. */
import { SMALL, type Load } from './load.ts';
import type { Round } from './turns.ts';

export const ROUND_TRIP_MS = 100;

/**
 * BOLT 2, "Normal Operation": the payee may fulfil an HTLC once it is in both commitments and the earlier ones are
 * revoked. That takes three crossings of the link, and the preimage takes a fourth.
 */
export const LEAST_MS = 2 * ROUND_TRIP_MS;
/** A payment starts only when another has ended, and all that are under way can share their signatures. */
export const MOST_PER_SECOND = (SMALL.atOnce * 1_000) / LEAST_MS;

/** The payer signs an HTLC's removal, and cannot sign again for a round trip. The next payment starts after that. */
export const DISTANT_ALONE: Load = { ...SMALL, atOnce: 1, pauseMs: 1.5 * ROUND_TRIP_MS };

export const LIMITS_TEXT = `A distant peer is a round trip of ${ROUND_TRIP_MS} ms away. The protocol's limits are:
- ${LEAST_MS} ms for one alone: 1.5 round trips until the payee may fulfil, and 0.5 for the preimage;
- ${MOST_PER_SECOND} a second for ${SMALL.atOnce} at once: ${SMALL.atOnce} payments in each ${LEAST_MS} ms. A payment that misses a signature waits up to a round trip for the next.`;

/** The proxy's timers round to milliseconds at each crossing. */
const ROUNDING_MS = 8;

/** Throws if a payment was so fast that some of its messages cannot have passed the proxy. */
export function assertDelayed(entrants: ReadonlyMap<string, readonly Round[]>): void {
  for (const [title, rounds] of entrants) {
    const leastMs = Math.min(...rounds.flatMap(({ latenciesMs }) => latenciesMs));
    if (leastMs < LEAST_MS - ROUNDING_MS)
      throw new Error(`${title} has found a way around the proxy: a payment took only ${leastMs.toFixed(0)} ms`);
  }
}
