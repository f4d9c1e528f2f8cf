import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { attribute, ATTRIBUTION_LENGTH } from '../../../../protocols/onion/attribution.ts';
import { signFailure, wrapErrorPacket } from '../../../../protocols/onion/error-packet.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CurrentTurn } from './current-turn.ts';
import { htlcKey } from './htlc-key.ts';
import type { HtlcWatch } from './htlc-watch.ts';

/**
 * The maximum length of an error packet in `update_fail_htlc`. A message is limited to 65,535 bytes. From that we
 * subtract 44 bytes for the other fields, 4 bytes for the TLV header of the attribution data, and the attribution data
 * itself.
 */
const MAX_PACKET_LENGTH = 65_535 - 44 - 4 - ATTRIBUTION_LENGTH;

/**
 * Fulfills or fails incoming HTLCs. This class encrypts failures for the sender, and adds our hold time as attribution
 * data (BOLT 4, "Returning Errors" and "Hold times for successful payments"). The methods' `downstream` parameter is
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

  fulfill(htlc: HtlcLocation, sharedSecret: Uint8Array, paymentPreimage: Uint8Array, downstream?: Uint8Array): void {
    const attribution = attribute(sharedSecret, this.#heldMs(htlc), undefined, downstream);
    this.#currentTurn.removeHtlc(htlc, { kind: 'fulfilled', paymentPreimage, attribution });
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

  /**
   * Adds our layer of encryption to an error packet. If the packet is too long to leave room for attribution data, we
   * truncate the packet. The payer cannot read a truncated packet, but the HTLC is still failed.
   */
  #sendFailure(htlc: HtlcLocation, sharedSecret: Uint8Array, whole: Uint8Array, downstream?: Uint8Array): void {
    const packet = whole.subarray(0, MAX_PACKET_LENGTH);
    const attribution = attribute(sharedSecret, this.#heldMs(htlc), packet, downstream);
    this.#currentTurn.removeHtlc(htlc, { kind: 'failed', reason: wrapErrorPacket(sharedSecret, packet), attribution });
  }

  #heldMs(htlc: HtlcLocation): number | undefined {
    const atMs = this.#receivedAtMs.get(htlcKey(htlc));
    return atMs === undefined ? undefined : this.#clock.now() - atMs;
  }
}
