import { toSatFloor, type Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { CreditAccount } from '../credit/credit-account.ts';
import type { RefundAttempt, RefundStore } from '../store.ts';
import type { Seller } from './seller.ts';

/** Lightning invoices of less are rare, and their routing fee would take most of it. */
const LEAST_MSAT = 1_000n;
const RETRY_MS = 10_000;

/** How a refund ended. While the status is undefined, it may still succeed. */
export interface RefundOutcome {
  readonly refundStatus?: 'succeeded' | 'failed' | 'skipped';
  readonly refundSats?: number;
}

export interface RefundsOptions {
  readonly seller: Seller;
  readonly records: RefundStore;
  readonly clock: Clock;
  /** Called with errors from the store. */
  readonly onProblem: (error: unknown) => void;
}

/** Refunds unused credit through the node. */
export class Refunds {
  readonly #options: RefundsOptions;
  /** Refunds that are under way, by the id of their credit. */
  readonly #underWay = new Map<string, Promise<RefundOutcome>>();
  readonly #tasks: Tasks;

  constructor(options: RefundsOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    const resume = (): void => void this.resume().catch(options.onProblem);
    resume();
    this.#tasks.repeat(RETRY_MS, resume);
  }

  /** Aborts all requests to the node. The next process looks up their outcomes. */
  stop(): void {
    this.#tasks.stop();
  }

  /** Refunds the unreserved credit. Repeating a return invoice returns the outcome of the earlier refund. */
  close(account: CreditAccount, returnInvoice: string): Promise<RefundOutcome> {
    return this.#once(account, async () => {
      const { records } = this.#options;
      if (isRefunding(account)) return {};
      // The node pays an invoice only once, so another refund to it would take the rest of the credit for nothing.
      const paidMsat = await records.paidTo(returnInvoice);
      if (paidMsat !== undefined) return succeeded(paidMsat);
      const attempt = await records.begin(account, returnInvoice, LEAST_MSAT);
      if (attempt !== undefined) return this.#payBack(attempt, true);
      if (isRefunding(account)) return {};
      // Another instance may have made the whole refund meanwhile.
      const paidSinceMsat = await records.paidTo(returnInvoice);
      return paidSinceMsat === undefined ? { refundStatus: 'skipped', refundSats: 0 } : succeeded(paidSinceMsat);
    });
  }

  /** Resumes the refunds whose outcome is unknown, also those that another process began. */
  async resume(): Promise<void> {
    const attempts = await this.#options.records.due();
    await Promise.all(attempts.map((attempt) => this.#once(attempt.account, () => this.#payBack(attempt, false))));
  }

  #once({ id }: CreditAccount, run: () => Promise<RefundOutcome>): Promise<RefundOutcome> {
    const running =
      this.#underWay.get(id) ??
      run()
        .catch((error: unknown): RefundOutcome => {
          this.#options.onProblem(error);
          return {};
        })
        .finally(() => this.#underWay.delete(id));
    this.#underWay.set(id, running);
    return running;
  }

  async #payBack(attempt: RefundAttempt, isFirst: boolean): Promise<RefundOutcome> {
    const { seller, records } = this.#options;
    const { signal } = this.#tasks;
    if (attempt.isOverdue()) return {};
    const result = await seller.payBack(attempt.refund, signal);
    if (signal.aborted) return {};
    if (result.status === 'succeeded' && (await records.settle(attempt, result.paidMsat, result.costMsat))) {
      return succeeded(result.paidMsat);
    }
    // A node that refuses to listen does not say how an earlier request ended. An invoice that was paid for another
    // credit meanwhile is not paid again.
    const isOpen = result.status === 'unknown' || (result.status === 'forbidden' && !isFirst);
    if (isOpen && (await records.paidTo(attempt.refund.returnInvoice)) === undefined) return {};
    await records.fail(attempt);
    return { refundStatus: 'failed', refundSats: 0 };
  }
}

const isRefunding = ({ terms }: CreditAccount): boolean => terms.state === 'refunding';

const succeeded = (paidMsat: Msat): RefundOutcome => ({
  refundStatus: 'succeeded',
  refundSats: Number(toSatFloor(paidMsat)),
});
