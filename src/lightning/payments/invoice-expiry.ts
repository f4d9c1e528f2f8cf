import type { Clock } from '../../common/runtime/clock.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { InvoiceStore } from './invoice-store.ts';
import type { PresentTurn } from './present-turn.ts';

/** Invoices that one turn lets expire, or deletes. */
const INVOICES_PER_TURN = 100;

export interface InvoiceExpiryOptions {
  readonly store: Pick<InvoiceStore, 'nextExpiryMs' | 'expired' | 'nextDeletionMs' | 'outdated'>;
  readonly clock: Clock;
  readonly presentTurn: PresentTurn;
  readonly timers: Tasks;
  readonly expire: (paymentHash: Uint8Array) => void;
  /** Deletes a temporary invoice that was not paid. */
  readonly remove: (paymentHash: Uint8Array) => void;
}

/**
 * Lets open invoices expire in time, and later deletes those that are temporary. One timer for each suffices, since the
 * other invoices wait on disk.
 */
export class InvoiceExpiry {
  readonly #options: InvoiceExpiryOptions;

  constructor(options: InvoiceExpiryOptions) {
    this.#options = options;
  }

  /** Hears of an invoice that is open now. Most expire after the one that the timer waits for. */
  opened(expiresAtMs = Infinity): void {
    if (expiresAtMs < (this.#options.timers.timeOf('expiry') ?? Infinity)) this.watch();
  }

  /** Sets the timers for the invoices that expire or are deleted next. */
  watch(): void {
    const { store, expire, remove } = this.#options;
    this.#await('expiry', store.nextExpiryMs(), (nowMs) => {
      for (const paymentHash of store.expired(nowMs, INVOICES_PER_TURN)) expire(paymentHash);
    });
    this.#await('deletion', store.nextDeletionMs(), (nowMs) => {
      for (const paymentHash of store.outdated(nowMs, INVOICES_PER_TURN)) remove(paymentHash);
    });
  }

  #await(timer: string, nextMs: number | undefined, work: (nowMs: number) => void): void {
    const { clock, presentTurn, timers } = this.#options;
    if (nextMs === undefined) {
      timers.cancel(timer);
      return;
    }
    timers.at(timer, nextMs, () => {
      work(clock.now());
      presentTurn.afterCommit(() => this.watch());
    });
  }
}
