import type { Clock } from '../../../common/runtime/clock.ts';
import type { Tasks } from '../../../common/runtime/tasks.ts';
import type { InvoiceStore } from '../storage/invoice-store.ts';
import type { CurrentTurn } from '../switch/current-turn.ts';

/** The maximum number of invoices that one turn expires or deletes. */
const INVOICES_PER_TURN = 100;

export interface InvoiceExpiryOptions {
  readonly store: Pick<InvoiceStore, 'nextExpiryMs' | 'expired' | 'nextDeletionMs' | 'outdated'>;
  readonly clock: Clock;
  readonly currentTurn: CurrentTurn;
  readonly timers: Tasks;
  readonly expire: (paymentHash: Uint8Array) => void;
  /** Deletes a temporary invoice that was not paid. */
  readonly remove: (paymentHash: Uint8Array) => void;
}

/**
 * Expires open invoices, and later deletes temporary invoices that were not paid. Expiry and deletion each use a single
 * timer. Each timer is set to the earliest due time in the database.
 */
export class InvoiceExpiry {
  readonly #options: InvoiceExpiryOptions;

  constructor(options: InvoiceExpiryOptions) {
    this.#options = options;
  }

  /** Called when an invoice becomes open. Resets the expiry timer only if this invoice is the next to expire. */
  opened(expiresAtMs = Infinity): void {
    if (expiresAtMs < (this.#options.timers.timeOf('expiry') ?? Infinity)) this.watch();
  }

  /** Sets one timer for the next invoice expiry, and another timer for the next invoice deletion. */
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
    const { clock, currentTurn, timers } = this.#options;
    if (nextMs === undefined) {
      timers.cancel(timer);
      return;
    }
    timers.at(timer, nextMs, () => {
      work(clock.now());
      currentTurn.afterCommit(() => this.watch());
    });
  }
}
