import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { outstanding } from '../../../../machines/payment/payment.machine.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import { parseReference, type LivePart, type LivePayment } from './live-payment.ts';

/**
 * Holds the in-memory payments. We can look up a payment by its hash, by one of its HTLCs, or by the id of a request to
 * add an HTLC (see `referenceOf`).
 */
export class LivePayments {
  readonly #byKey = new Map<string, LivePayment>();
  readonly #byHtlc = new Map<string, LivePart>();
  readonly #asking = new Set<LivePayment>();

  get size(): number {
    return this.#byKey.size;
  }

  all(): Iterable<LivePayment> {
    return this.#byKey.values();
  }

  get(key: string): LivePayment | undefined {
    return this.#byKey.get(key);
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  add(payment: LivePayment): void {
    this.#byKey.set(payment.key, payment);
    this.index(payment);
  }

  /** Removes a payment that has ended. None of its HTLCs is in flight any more. */
  remove({ key }: LivePayment): void {
    this.#byKey.delete(key);
  }

  clear(): void {
    this.#byKey.clear();
    this.#byHtlc.clear();
    this.#asking.clear();
  }

  /**
   * Finds a part by the id that `referenceOf` created for it. Returns undefined if the id does not belong to a payment
   * in memory.
   */
  byReference(reference: string): LivePart | undefined {
    const asked = parseReference(reference);
    const payment = asked && this.#byKey.get(asked.key);
    const part = asked && payment?.actor.data.parts[asked.number];
    return payment && part && { payment, part };
  }

  /** Finds the part that an in-flight HTLC belongs to. */
  byHtlc(htlc: HtlcLocation): LivePart | undefined {
    return this.#byHtlc.get(htlcKey(htlc));
  }

  /**
   * Returns the payments that await a response from the router or a channel. The result is a copy, so the caller can
   * trigger new requests while iterating.
   */
  asking(): readonly LivePayment[] {
    return [...this.#asking];
  }

  /** Updates the indexes. Must be called after each change of the payment. */
  index(payment: LivePayment): void {
    const { state, data } = payment.actor;
    // Check the parts regardless of the payment's state. Even if the payment is already failing or settling, a part may
    // still be waiting for a channel to add its HTLC.
    const isAsking = state === 'routing' || outstanding(data).some(({ htlc }) => htlc === undefined);
    if (isAsking) this.#asking.add(payment);
    else this.#asking.delete(payment);
    for (const part of data.parts) {
      if (part.htlc === undefined) continue;
      const key = htlcKey(part.htlc);
      const known = this.#byHtlc.get(key);
      if (part.outcome === undefined) this.#byHtlc.set(key, { payment, part });
      // Delete the entry only if it still points to this part. If this part's HTLC was dropped before being signed,
      // another part may have reused the HTLC id.
      else if (known?.payment === payment && known.part.number === part.number) this.#byHtlc.delete(key);
    }
  }
}
