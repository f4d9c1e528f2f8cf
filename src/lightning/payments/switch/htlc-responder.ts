import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { wrapFailure, wrapFulfillment } from '../../../../protocols/onion/attribution.ts';
import { signFailure } from '../../../../protocols/onion/error-packet.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CurrentTurn } from './current-turn.ts';
import { htlcKey } from './htlc-key.ts';
import type { HtlcWatch } from './htlc-watch.ts';

/**
 * Fulfills or fails incoming HTLCs. This class encrypts failures for the sender, and adds our hold time as attribution
 * data (BOLT 4, "Returning Errors" and "Successful Payments"). The methods' `downstream` parameter is
 * the attribution data that we received from the next node, if any.
 */
export class HtlcResponder {
  readonly #currentTurn: CurrentTurn;
  readonly #clock: Clock;
  readonly #watch: HtlcWatch;
  /**
   * When we received each HTLC, for computing its hold time. These times are not persisted, so after a restart we
   * report the hold time as unknown. BOLT 4 allows that.
   */
  readonly #receivedAtMs = new Map<string, number>();

  constructor(currentTurn: CurrentTurn, clock: Clock, watch: HtlcWatch) {
    this.#currentTurn = currentTurn;
    this.#clock = clock;
    this.#watch = watch;
  }

  /** Starts measuring the hold time of a new HTLC. */
  received(htlc: HtlcLocation): void {
    this.#receivedAtMs.set(htlcKey(htlc), this.#clock.now());
  }

  /** Forgets an HTLC that is irrevocably resolved. */
  ended(htlc: HtlcLocation): void {
    this.#receivedAtMs.delete(htlcKey(htlc));
  }

  fulfill(
    htlc: HtlcLocation,
    sharedSecret: Uint8Array,
    paymentPreimage: Uint8Array,
    downstream?: Uint8Array,
    fulfillmentPayload?: Uint8Array,
  ): void {
    const wrapped = wrapFulfillment(sharedSecret, this.#heldMs(htlc), fulfillmentPayload, downstream);
    this.#currentTurn.removeHtlc(htlc, { kind: 'fulfilled', paymentPreimage, ...wrapped });
    this.#watch.answered(htlc, { type: 'fulfilled', paymentPreimage });
  }

  /** Fails an HTLC with a failure that originates at this node. */
  fail(htlc: HtlcLocation, sharedSecret: Uint8Array, failure: FailureMessage): void {
    this.#sendFailure(htlc, sharedSecret, signFailure(sharedSecret, failure));
    this.#watch.answered(htlc, { type: 'rejected', failure: failure.type });
  }

  /** Fails an HTLC with the error packet of a later node. */
  passFailure(htlc: HtlcLocation, sharedSecret: Uint8Array, packet: Uint8Array, downstream?: Uint8Array): void {
    this.#sendFailure(htlc, sharedSecret, packet, downstream);
    this.#watch.answered(htlc, { type: 'failed' });
  }

  #sendFailure(htlc: HtlcLocation, sharedSecret: Uint8Array, packet: Uint8Array, downstream?: Uint8Array): void {
    const wrapped = wrapFailure(sharedSecret, this.#heldMs(htlc), packet, downstream);
    this.#currentTurn.removeHtlc(htlc, { kind: 'failed', ...wrapped });
  }

  #heldMs(htlc: HtlcLocation): number | undefined {
    const atMs = this.#receivedAtMs.get(htlcKey(htlc));
    return atMs === undefined ? undefined : this.#clock.now() - atMs;
  }
}
