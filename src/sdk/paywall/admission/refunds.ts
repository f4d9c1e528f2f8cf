import type { Refund } from '../../../../machines/credit/credit.ts';
import { toSatFloor, type Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CreditAccount } from '../credit/credit-account.ts';
import type { Ledger } from '../credit/ledger.ts';
import type { RefundRecords } from '../credit/refund-records.ts';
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
  readonly ledger: Ledger;
  readonly records: RefundRecords;
  readonly clock: Clock;
  /** Hears why the disk refuses. */
  readonly onProblem: (error: unknown) => void;
}

/** Has the node pay back what is left of credits. */
export class Refunds {
  readonly #options: RefundsOptions;
  /** Refunds that are under way, by the id of their credit. */
  readonly #underWay = new Map<string, Promise<RefundOutcome>>();
  readonly #stopping = new AbortController();

  /** Goes on with the refunds that an earlier process began. */
  constructor(options: RefundsOptions) {
    this.#options = options;
    for (const id of options.records.underWay()) {
      const account = options.ledger.find(id);
      if (account !== undefined) this.#tryAgain(account);
    }
  }

  /** Ends all requests to the node. The next process asks it how they ended. */
  stop(): void {
    this.#stopping.abort();
  }

  /** Pays back what no request needs. A payer who repeats the return invoice hears how that refund ended. */
  close(account: CreditAccount, returnInvoice: string): Promise<RefundOutcome> {
    const underWay = this.#underWay.get(account.id);
    if (underWay !== undefined) return underWay;
    if (account.terms.state === 'refunding') return Promise.resolve({});
    const { records, ledger } = this.#options;
    // The node pays an invoice only once, so another refund to it would take the rest of the credit for nothing.
    const paidMsat = records.paidTo(returnInvoice);
    if (paidMsat !== undefined) return Promise.resolve(succeeded(paidMsat));
    const source = records.sourceOf(account.id);
    const amountMsat = source === undefined || source.leftMsat > account.freeMsat ? account.freeMsat : source.leftMsat;
    if (source === undefined || amountMsat < LEAST_MSAT || !account.reserve(amountMsat)) {
      return Promise.resolve({ refundStatus: 'skipped', refundSats: 0 });
    }
    const { paymentHash } = source;
    const refund = records.step(account, { type: 'close', refund: { paymentHash, returnInvoice, amountMsat } });
    return this.#watch(
      account,
      ledger.synced().then(() => this.#payBack(account, refund, true)),
    );
  }

  #watch(account: CreditAccount, running: Promise<RefundOutcome>): Promise<RefundOutcome> {
    const watched = running
      .catch((error: unknown): RefundOutcome => {
        this.#options.onProblem(error);
        return {};
      })
      .finally(() => this.#underWay.delete(account.id));
    this.#underWay.set(account.id, watched);
    return watched;
  }

  async #payBack(account: CreditAccount, refund: Refund | undefined, isFirst: boolean): Promise<RefundOutcome> {
    if (refund === undefined) return {};
    const { seller, records, clock } = this.#options;
    const result = await seller.payBack(refund, this.#stopping.signal);
    if (this.#stopping.signal.aborted) return {};
    const isPaidBefore = records.paidTo(refund.returnInvoice) !== undefined;
    if (result.status === 'succeeded' && !isPaidBefore) {
      records.settle(account, refund, result.paidMsat, result.costMsat);
      return succeeded(result.paidMsat);
    }
    // A node that refuses to listen does not say how an earlier request ended. An invoice that was paid for another
    // credit meanwhile is not paid again.
    if (result.status === 'failed' || isPaidBefore || (result.status === 'forbidden' && isFirst)) {
      records.step(account, { type: 'refundFailed' });
      account.release(refund.amountMsat);
      return { refundStatus: 'failed', refundSats: 0 };
    }
    clock.setTimer(RETRY_MS, () => this.#tryAgain(account));
    return {};
  }

  #tryAgain(account: CreditAccount): void {
    if (this.#stopping.signal.aborted) return;
    const refund = this.#options.records.step(account, { type: 'unanswered' });
    void this.#watch(account, this.#payBack(account, refund, false));
  }
}

const succeeded = (paidMsat: Msat): RefundOutcome => ({
  refundStatus: 'succeeded',
  refundSats: Number(toSatFloor(paidMsat)),
});
