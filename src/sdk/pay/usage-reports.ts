import { leftOf, type Purchase } from './credit.ts';
import type { PayerNode } from './node.ts';

/** Changes are told together after this time, so that the node need not write for each request. */
const DELAY_MS = 500;

/** Tells the node what is left of purchases, so that another program, or the same one later, finds the credit. */
export class UsageReports {
  readonly #node: PayerNode;
  readonly #changed = new Set<Purchase>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #last = Promise.resolve();

  constructor(node: PayerNode) {
    this.#node = node;
  }

  add(purchases: readonly Purchase[]): void {
    for (const purchase of purchases) this.#changed.add(purchase);
    if (this.#changed.size === 0) return;
    // What the node does not hear now, it hears with the next change.
    this.#timer ??= setTimeout(() => void this.flush().catch(() => undefined), DELAY_MS);
  }

  /** Resolves once the node knows all that was spent. Rejects if it does not answer. */
  flush(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const reported = this.#last.then(() => this.#report());
    this.#last = reported.catch(() => undefined);
    return reported;
  }

  async #report(): Promise<void> {
    for (const purchase of this.#changed) {
      this.#changed.delete(purchase);
      const { paymentHash, requests, spentMsat, isClosed = false } = purchase;
      const usage = { paymentHash, requests, spentMsat, leftMsat: leftOf(purchase), ...(isClosed && { closed: true }) };
      try {
        await this.#node.updatepurchase(usage);
      } catch (error) {
        this.#changed.add(purchase);
        throw error;
      }
    }
  }
}
