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

/**
 * The maximum random delay before we send a failure. It roughly equals the latency of a few hops, so a payer cannot
 * tell from the response time which hop failed the HTLC.
 */
const MAX_DELAY_MS = 1_000;

/**
 * Fails HTLCs for which we are the introduction node of a blinded path. Whatever the real cause, we send
 * `invalid_onion_blinding` after a random delay
 * (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc").
 *
 * Pending failures are not persisted, because the channel reports the HTLC again after a restart.
 */
export class MaskedFailures {
  readonly #options: MaskedFailuresOptions;
  readonly #timers: Tasks;
  /** The pending failures, by `htlcKey`. An entry is removed once the failure is committed to disk. */
  readonly #waiting = new Map<string, { readonly atMs: number; readonly send: () => void }>();

  constructor(options: MaskedFailuresOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
  }

  /**
   * Fails the HTLC after a random delay. We start the timer only once the current turn is committed, so that a
   * discarded turn does not fail the HTLC.
   */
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

  /**
   * Returns whether a delayed failure is pending for this HTLC. If so, the HTLC must not be forwarded, even if the
   * cause of the failure has since gone away.
   */
  has(htlc: HtlcLocation): boolean {
    return this.#waiting.has(htlcKey(htlc));
  }

  /**
   * Restarts all timers after a turn was rolled back. If a timer fired in that turn, the timer's work was undone and
   * has to run again.
   */
  reset(): void {
    for (const [key, { atMs, send }] of this.#waiting) this.#timers.at(key, atMs, send);
  }

  stop(): void {
    this.#timers.clear();
  }
}
