import type { Voucher } from '../../../../machines/stream/terms.ts';

/** A payment, or the wish to close, as it came from the payer. */
export interface Arrived extends Voucher {
  readonly text: Uint8Array | undefined;
  readonly close: boolean;
}

/** A payer that keeps to the protocol never has more payments under way. */
const MAX_WAITING = 1_000;

/**
 * Takes the payments of one channel in batches: while one is written to disk, the next one gathers. So a payer may send
 * as fast as it likes, and costs one signature check and one commit at a time.
 */
export class PaymentInbox {
  readonly #take: (batch: readonly Arrived[]) => Promise<void>;
  #waiting: Arrived[] = [];
  #isBusy = false;

  /** `take` must not reject. */
  constructor(take: (batch: readonly Arrived[]) => Promise<void>) {
    this.#take = take;
  }

  /** Whether payments are being written. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  async add(payment: Arrived): Promise<void> {
    // A later total includes the one that it replaces.
    if (this.#waiting.length >= MAX_WAITING) this.#waiting.pop();
    this.#waiting.push(payment);
    if (this.#isBusy) return;
    this.#isBusy = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      await this.#take(batch);
    }
    this.#isBusy = false;
  }
}
