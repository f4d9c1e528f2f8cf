import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { attribute, ATTRIBUTION_LENGTH } from '../../../../protocols/onion/attribution.ts';
import { signFailure, wrapErrorPacket } from '../../../../protocols/onion/error-packet.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CurrentTurn } from './current-turn.ts';
import { htlcKey } from './htlc-key.ts';

/**
 * An `update_fail_htlc` has room for an error packet of this length. The message's other fields take 44 of its 65,535
 * bytes, and the TLV header of the attribution data takes 4.
 */
const MAX_PACKET_LENGTH = 65_535 - 44 - 4 - ATTRIBUTION_LENGTH;

/**
 * Fulfills or fails incoming HTLCs. It encrypts failures for the sender, and adds our hold time as attribution data
 * (BOLT 4, "Returning Errors" and "Hold times for successful payments"). `downstream` is the attribution data of the
 * next node, if any.
 */
export class HtlcResponder {
  readonly #currentTurn: CurrentTurn;
  readonly #clock: Clock;
  /** These times are not stored. After a restart the hold time is unknown, which BOLT 4 allows. */
  readonly #receivedAtMs = new Map<string, number>();

  constructor(currentTurn: CurrentTurn, clock: Clock) {
    this.#currentTurn = currentTurn;
    this.#clock = clock;
  }

  /** Begins the hold time of a new HTLC. */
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
  }

  /** Fails an HTLC for a reason of our own. */
  fail(htlc: HtlcLocation, sharedSecret: Uint8Array, failure: FailureMessage): void {
    this.passFailure(htlc, sharedSecret, signFailure(sharedSecret, failure));
  }

  /**
   * Fails an HTLC with an error packet, to which this node adds its layer. A packet that leaves no room for attribution
   * data is truncated. The payer then cannot decrypt it, but the HTLC is still failed.
   */
  passFailure(htlc: HtlcLocation, sharedSecret: Uint8Array, whole: Uint8Array, downstream?: Uint8Array): void {
    const packet = whole.subarray(0, MAX_PACKET_LENGTH);
    const attribution = attribute(sharedSecret, this.#heldMs(htlc), packet, downstream);
    this.#currentTurn.removeHtlc(htlc, { kind: 'failed', reason: wrapErrorPacket(sharedSecret, packet), attribution });
  }

  #heldMs(htlc: HtlcLocation): number | undefined {
    const atMs = this.#receivedAtMs.get(htlcKey(htlc));
    return atMs === undefined ? undefined : this.#clock.now() - atMs;
  }
}
