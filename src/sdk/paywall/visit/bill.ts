import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import type { Account } from '../credit/account.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Awaitable, KeyedDebit, LedgerStore } from '../store.ts';

/** The node takes no longer names of routes. */
const MAX_ROUTE_LENGTH = 256;

export interface BillOptions {
  readonly ledger: LedgerStore;
  readonly account: Account;
  /** Sales are counted by its route, which a framework may know only once the answer begins. */
  readonly request: Pick<PaidRequest, 'route'>;
  /** What the account has already reserved for this request. */
  readonly reservedMsat: Msat;
  /** What an earlier answer to the same request has cost. It is not charged again. */
  readonly coveredMsat?: Msat | undefined;
  /** Returns what each debit writes under the request's key. It hears what the request has cost until then. */
  readonly onDebit?: ((chargedMsat: Msat) => KeyedDebit) | undefined;
  /** Called once, when the request first takes something from the account. */
  readonly onSpent?: (() => void) | undefined;
}

/** What one request takes from its account: first reserved, then charged for work that was done, then on disk. */
export class Bill {
  readonly account: Account;
  readonly #ledger: LedgerStore;
  readonly #request: BillOptions['request'];
  readonly #onDebit: BillOptions['onDebit'];
  readonly #onSpent: BillOptions['onSpent'];
  /** What is left of the covered amount, and what was charged to it. */
  #coveredMsat: Msat;
  #coverUsedMsat: Msat = 0n;
  #reservedMsat: Msat;
  #dueMsat: Msat = 0n;
  #debitedMsat: Msat = 0n;
  #requests: 0 | 1 = 1;
  #isOpen = true;

  constructor({ ledger, account, request, reservedMsat, coveredMsat = 0n, onDebit, onSpent }: BillOptions) {
    this.#ledger = ledger;
    this.account = account;
    this.#request = request;
    this.#reservedMsat = reservedMsat;
    this.#coveredMsat = coveredMsat;
    this.#onDebit = onDebit;
    this.#onSpent = onSpent;
    account.enter();
  }

  /** All that was charged, whether it is on disk or not. */
  get chargedMsat(): Msat {
    return this.#coverUsedMsat + this.#dueMsat + this.#debitedMsat;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** True if something was charged that is not on its way to the disk. */
  get isDue(): boolean {
    return this.#dueMsat > 0n;
  }

  /** What may still be charged without another reservation. */
  get chargeableMsat(): Msat {
    return this.#coveredMsat + this.#reservedMsat - this.#dueMsat;
  }

  /** Reserves what is missing to charge this amount. Returns false if the credit has less than that. */
  reserveFor(amountMsat: Msat): Awaitable<boolean> {
    if (!this.#isOpen) return false;
    const missingMsat = maxOf(0n, amountMsat - this.chargeableMsat);
    const keep = (isReserved: boolean): boolean => {
      if (isReserved && this.#isOpen) this.#reservedMsat += missingMsat;
      else if (isReserved) this.#ledger.release(this.account, missingMsat);
      return isReserved && this.#isOpen;
    };
    const isReserved = this.#ledger.reserve(this.account, missingMsat);
    return typeof isReserved === 'boolean' ? keep(isReserved) : isReserved.then(keep);
  }

  /**
   * Calls back whenever the account may have more. The request that has brought a payment gets its own price first. The
   * returned function ends this.
   */
  onMore(callback: () => void): () => void {
    return this.#ledger.onMore(this.account, () => void setImmediate(callback));
  }

  /** Charges a part of what may be charged. */
  charge(amountMsat: Msat): void {
    const coveredMsat = minOf(amountMsat, this.#coveredMsat);
    this.#coveredMsat -= coveredMsat;
    this.#coverUsedMsat += coveredMsat;
    this.#dueMsat += amountMsat - coveredMsat;
  }

  /** Resolves once all that was charged is on disk. What else is reserved stays so. */
  debit(): Promise<void> {
    const spentMsat = this.#dueMsat;
    const requests = this.#requests;
    if (spentMsat > 0n && this.#debitedMsat === 0n) this.#onSpent?.();
    this.#dueMsat = 0n;
    this.#debitedMsat += spentMsat;
    this.#reservedMsat -= spentMsat;
    this.#requests = 0;
    const { account } = this;
    const onDebit = this.#onDebit;
    const chargedMsat = this.chargedMsat;
    const keyed = onDebit && (() => onDebit(chargedMsat));
    const route = this.#request.route.slice(0, MAX_ROUTE_LENGTH);
    return this.#ledger.spend({ account, reservedMsat: spentMsat, spentMsat, route, requests, keyed });
  }

  /** Forgets what was charged since the last debit. */
  forgive(): void {
    // A bill that is closed has kept this amount reserved for a debit.
    if (!this.#isOpen && this.#reservedMsat > 0n) {
      this.#ledger.release(this.account, this.#reservedMsat);
      this.#reservedMsat = 0n;
    }
    this.#dueMsat = 0n;
  }

  /** Frees what is reserved and not charged. Nothing can be reserved or charged after this. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#ledger.release(this.account, this.#reservedMsat - this.#dueMsat);
    this.#reservedMsat = this.#dueMsat;
    this.account.leave();
  }
}
