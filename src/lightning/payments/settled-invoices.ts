import type { Clock } from '../../common/runtime/clock.ts';
import { hashKey } from './invoice-store.ts';

/**
 * Lets callers wait until the peer has confirmed the payment of an invoice. That takes a moment after its status became
 * `paid`.
 */
export class SettledInvoices {
  readonly #clock: Clock;
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves once the invoice's HTLCs have ended, or after `timeoutMs`. */
  next(paymentHash: Uint8Array, timeoutMs: number): Promise<void> {
    const key = hashKey(paymentHash);
    const waiting = this.#waiting.get(key) ?? new Set();
    this.#waiting.set(key, waiting);
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(key);
        resolve();
      };
      const cancel = this.#clock.setTimer(timeoutMs, wake);
      waiting.add(wake);
    });
  }

  settled(paymentHash: Uint8Array): void {
    for (const wake of this.#waiting.get(hashKey(paymentHash)) ?? []) wake();
  }
}
