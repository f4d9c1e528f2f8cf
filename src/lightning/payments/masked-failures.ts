import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { htlcKey } from './htlc-key.ts';
import type { PresentTurn } from './present-turn.ts';
import type { Upstream } from './upstream.ts';

export interface MaskedFailuresOptions {
  readonly presentTurn: PresentTurn;
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  /** Runs `work` soon, in a turn of its own. */
  readonly later: (work: () => void) => void;
}

/** The longest delay is as long as a few hops take, so that a payer cannot count them by the time of the answer. */
const MAX_DELAY_MS = 1_000;

/**
 * The introduction node of a blinded path fails each HTLC in the same words, and after a random delay (BOLT 2,
 * "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc"). Nothing of this is
 * stored: after a restart the channel reports the HTLC again.
 */
export class MaskedFailures {
  readonly #options: MaskedFailuresOptions;
  readonly #timers: Tasks;
  /** An HTLC stays here until its failure is on disk. */
  readonly #waiting = new Map<string, { readonly atMs: number; readonly send: () => void }>();

  constructor(options: MaskedFailuresOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
  }

  /** Fails the HTLC later. The delay begins when the turn is on disk, since a discarded turn has decided nothing. */
  fail(htlc: HtlcLocation, sharedSecret: Uint8Array, sha256OfOnion: Uint8Array): void {
    const { presentTurn, upstream, clock, randomBytes } = this.#options;
    const key = htlcKey(htlc);
    const send = (): void => {
      upstream.fail(htlc, sharedSecret, { type: 'invalid_onion_blinding', sha256OfOnion });
      presentTurn.afterCommit(() => this.#waiting.delete(key));
    };
    presentTurn.afterCommit(() => {
      if (this.#waiting.has(key)) return;
      const [high = 0, low = 0] = randomBytes(2);
      const atMs = clock.now() + Math.floor(((high * 256 + low) / 65_536) * MAX_DELAY_MS);
      this.#waiting.set(key, { atMs, send });
      this.#timers.at(key, atMs, send);
    });
  }

  /** Tells whether the HTLC is about to be failed. Then it must not be forwarded, whatever has changed meanwhile. */
  has(htlc: HtlcLocation): boolean {
    return this.#waiting.has(htlcKey(htlc));
  }

  /** Sets the timers again, since the turn that was discarded may have been that of a timer. */
  reset(): void {
    for (const [key, { atMs, send }] of this.#waiting) this.#timers.at(key, atMs, send);
  }

  stop(): void {
    this.#timers.clear();
  }
}
