import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { Clock, RandomBytes } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { CurrentTurn } from './current-turn.ts';
import { htlcKey } from './htlc-key.ts';
import type { HtlcResponder } from './htlc-responder.ts';

export interface MaskedFailuresOptions {
  readonly currentTurn: CurrentTurn;
  readonly upstream: HtlcResponder;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
}

/** About the latency of a few hops, so that a payer cannot infer the failing hop from the response time. */
const MAX_DELAY_MS = 1_000;

/**
 * The introduction node of a blinded path fails each HTLC with `invalid_onion_blinding`, after a random delay
 * (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc"). Pending failures
 * are not persisted: after a restart the channel reports the HTLC again.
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

  /** Fails the HTLC after a random delay. The delay starts after the commit, since the turn may still be discarded. */
  fail(htlc: HtlcLocation, sharedSecret: Uint8Array, sha256OfOnion: Uint8Array): void {
    const { currentTurn, upstream, clock, randomBytes } = this.#options;
    const key = htlcKey(htlc);
    const send = (): void => {
      upstream.fail(htlc, sharedSecret, { type: 'invalid_onion_blinding', sha256OfOnion });
      currentTurn.afterCommit(() => this.#waiting.delete(key));
    };
    currentTurn.afterCommit(() => {
      if (this.#waiting.has(key)) return;
      const [high = 0, low = 0] = randomBytes(2);
      const atMs = clock.now() + Math.floor(((high * 256 + low) / 65_536) * MAX_DELAY_MS);
      this.#waiting.set(key, { atMs, send });
      this.#timers.at(key, atMs, send);
    });
  }

  /** Returns whether the HTLC is about to be failed. Then it must not be forwarded, whatever has changed meanwhile. */
  has(htlc: HtlcLocation): boolean {
    return this.#waiting.has(htlcKey(htlc));
  }

  /** Restarts the timers, since the discarded turn may have consumed one of them. */
  reset(): void {
    for (const [key, { atMs, send }] of this.#waiting) this.#timers.at(key, atMs, send);
  }

  stop(): void {
    this.#timers.clear();
  }
}
