/** Computes how long bytes take over a link. The links in memory and the proxy of a cluster share this model. */
import type { LinkShape } from './shape.ts';

/** A TCP packet carries this much over Ethernet. */
export const PACKET_BYTES = 1_460;

/** Times the messages of one connection in one direction. */
export class LinkDelay {
  readonly #random: () => number;
  /** The bandwidth is taken by earlier messages until this time. */
  #busyUntilMs = -Infinity;
  #lastArrivalMs = -Infinity;

  /** `random` returns numbers in [0, 1). */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** Returns when the last byte of a message arrives, which is never before that of an earlier one. */
  arrivalMs({ latencyMs, jitterMs, stall, stallMs, kbps }: LinkShape, sentMs: number, bytes: number): number {
    // A kilobit a second is a bit a millisecond.
    this.#busyUntilMs = Math.max(this.#busyUntilMs, sentMs) + (kbps > 0 ? (8 * bytes) / kbps : 0);
    const travelMs = Math.max(0, latencyMs + jitterMs * (2 * this.#random() - 1));
    const packets = Math.max(1, Math.ceil(bytes / PACKET_BYTES));
    const isStalled = this.#random() >= (1 - stall) ** packets;
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#busyUntilMs + travelMs + (isStalled ? stallMs : 0));
    return this.#lastArrivalMs;
  }
}
