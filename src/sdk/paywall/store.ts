/**
 * What a paywall asks of the place that keeps its money: a folder (`credit`), or PostgreSQL (`postgres`). Both must pass
 * `test/compliance/paywall-store.ts`. Each method is atomic, also against other instances of the app.
 */
import type { Refund } from '../../../machines/credit/credit.ts';
import type { Voucher } from '../../../machines/stream/terms.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Answer } from './admission/answer.ts';
import type { Account } from './credit/account.ts';
import type { CreditAccount } from './credit/credit-account.ts';
import type { StreamAccount, StreamRecord, StreamState } from './credit/stream-account.ts';

/** A folder answers at once, which spares each request some promises. */
export type Awaitable<T> = T | Promise<T>;

export interface Store {
  /** Authenticates the paywall's macaroons and challenges: whoever has it can make credit. */
  readonly rootKey: Uint8Array;
  /** Tells the node whose reports these are. */
  readonly source: string;
  readonly ledger: LedgerStore;
  readonly answers: AnswerStore;
  readonly refunds: RefundStore;
  readonly streams: StreamStore;
  readonly sales: SalesStore;
  readonly quotes: QuoteStore;
  /** Deletes what has expired, unless the store does that as it writes. */
  prune?(): Promise<void>;
  close(): Awaitable<void>;
}

/** One Lightning payment into a credit. The ids are in hex. */
export interface TopUp {
  readonly creditId: string;
  readonly paymentHash: string;
  readonly amountMsat: Msat;
}

/** What a request takes from an account. */
export interface Debit {
  readonly account: Account;
  /** This much was reserved for it. What is not spent is free again. */
  readonly reservedMsat: Msat;
  readonly spentMsat: Msat;
  readonly route: string;
  /** 1 for the first debit of a request, 0 for those after it. */
  readonly requests: 0 | 1;
  /** Returns what is written under the request's key, in the same transaction. It is called once, as late as possible. */
  readonly keyed?: (() => KeyedDebit) | undefined;
}

/** Keeps the credits, and what requests take from credits and stream channels. */
export interface LedgerStore {
  /** Returns a credit as it is now, or undefined if nothing was ever paid into it. */
  find(creditId: string): Awaitable<CreditAccount | undefined>;
  /** Returns a credit that was found before, if that takes no wait. Its amounts may be old until the next `reserve`. */
  recent(creditId: string): CreditAccount | undefined;
  /** Returns the credit that has a payment, or undefined if the payment was not added to any. */
  ownerOf(paymentHash: string): Awaitable<CreditAccount | undefined>;
  /**
   * Adds a payment to its credit, which may begin with it, and calls `onAdded`. A payment that was added before changes
   * nothing, whichever credit it is said to be for. Returns the credit that has the payment.
   */
  topUp(topUp: TopUp, onAdded?: () => void): Awaitable<CreditAccount>;
  /** Remembers the invoice to which the payer wants back what will be left, unless the credit has one. */
  noteReturnInvoice(account: CreditAccount, returnInvoice: string): Awaitable<void>;
  /** Holds an amount for a request. Returns false if less than that is free. */
  reserve(account: Account, amountMsat: Msat): Awaitable<boolean>;
  release(account: Account, reservedMsat: Msat): void;
  /** Resolves once the debit is on disk. If the store refuses, the promise rejects, and what was reserved is free again. */
  spend(debit: Debit): Promise<void>;
  /** Calls back whenever there may be more to spend. The returned function ends this. */
  onMore(account: Account, callback: () => void): () => void;
  /** Resolves once the store has heard all that it was told so far, and payments and closings are on disk. */
  synced(): Promise<void>;
  /** Resolves when nothing waits for the store any more. */
  idle(): Promise<void>;
}

/** The key that a client gave to a request, so that it can repeat it at no charge. Each run has an object of its own. */
export interface RequestKey {
  readonly creditId: string;
  readonly key: string;
  /** Of the request's method and address: a key is for one request. */
  readonly requestHash: Uint8Array;
}

/** What is known of a request that was paid for. */
export interface PaidBefore {
  readonly requestHash: Uint8Array;
  readonly isRedirect: boolean;
  readonly spentMsat: Msat;
  /** How often the handler ran again for it. */
  readonly repeats: number;
  readonly answer: Answer | undefined;
}

export interface KeyedDebit {
  readonly key: RequestKey;
  /** What the request has cost so far. */
  readonly spentMsat: Msat;
  /** Undefined if something was written under the key before. */
  readonly first: { readonly answer: Answer | undefined; readonly isRedirect: boolean } | undefined;
}

/** Remembers requests by their keys. */
export interface AnswerStore {
  /**
   * Waits until no other instance runs a request with this key, and returns what was paid under it. `stop` is called if
   * another instance waits in its turn. `release` must follow.
   */
  claim(account: Account, key: RequestKey, stop: () => void): Awaitable<PaidBefore | undefined>;
  countRepeat(key: RequestKey): Awaitable<void>;
  release(account: Account, key: RequestKey): void;
}

/** A refund that this instance may ask the node for. */
export interface RefundAttempt {
  readonly account: CreditAccount;
  readonly refund: Refund;
  /** True once another instance may have taken the refund over. The node must not be asked any more then. */
  isOverdue(): boolean;
}

/** Keeps how far the refunds of credits have come. */
export interface RefundStore {
  /** Returns what was paid to a return invoice, or undefined if nothing was. */
  paidTo(returnInvoice: string): Awaitable<Msat | undefined>;
  /**
   * Reserves what is free for a refund, on disk. Returns undefined if that is less than `leastMsat`, or if a refund is
   * under way.
   */
  begin(account: CreditAccount, returnInvoice: string, leastMsat: Msat): Promise<RefundAttempt | undefined>;
  /** Returns the refunds whose outcome is unknown, and for which no other instance asks the node. */
  due(): Awaitable<readonly RefundAttempt[]>;
  /** Notes a refund that succeeded. `costMsat` has its fees. Returns false if the invoice was paid for another credit. */
  settle(attempt: RefundAttempt, paidMsat: Msat, costMsat: Msat): Awaitable<boolean>;
  /** Frees what was reserved for a refund that will not be paid. */
  fail(attempt: RefundAttempt): Awaitable<void>;
}

/** A channel closes only while nothing is reserved, and with a signature over what was spent. */
export type Closing = 'closed' | 'busy' | 'notWhatWasSpent';

/** What the node has heard of a channel. */
export interface Reported {
  readonly account: StreamAccount;
  readonly spentMsat: Msat;
}

/** Keeps the stream channels that pay this shop, until they have ended. */
export interface StreamStore {
  /** `due` is to be called this often. */
  readonly dueEveryMs: number;
  /** Returns the channel that credentials name so as it is now, or undefined if this shop has none. */
  find(channel: string): Awaitable<StreamAccount | undefined>;
  /** Adds a channel that the node has taken, unless it is there already. */
  add(record: StreamRecord): Awaitable<StreamAccount>;
  /** Lets the payer spend what it has signed for. Other instances know of it after the next `refresh` or `reserve`. */
  accept(account: StreamAccount, voucher: Voucher): void;
  /** Brings the account up to date with the store. */
  refresh(account: StreamAccount): Awaitable<void>;
  /** Refuses credentials without a key proof from now on. */
  demandKeyProof(account: StreamAccount): Awaitable<void>;
  noteSignedNothing(account: StreamAccount): Awaitable<void>;
  note(account: StreamAccount, state: StreamState): Awaitable<void>;
  /**
   * Catches up with what the node says was spent, which is more after the store was replaced by an old copy. `voucher`
   * is the node's, if that is higher.
   */
  recall(account: StreamAccount, spentMsat: Msat, voucher: Voucher | undefined): Awaitable<void>;
  /** Ends a channel as its payer wishes. One that closes already stays as it is. */
  close(account: StreamAccount, voucher: Voucher): Awaitable<Closing>;
  /** Forgets a channel whose money has gone where it belongs. */
  forget(account: StreamAccount): Awaitable<void>;
  /** Returns the channels that the node must hear of, though no request to this instance may have used them. */
  due(): Awaitable<readonly StreamAccount[]>;
  reported(reports: readonly Reported[]): Awaitable<void>;
}

/** The node takes no more rows in one report. */
export const MAX_REPORT_ROWS = 1_000;

/** A report to the node. Repeating it changes nothing there, since its number is the same. */
export interface SalesReport {
  readonly sequence: number;
  readonly rows: {
    readonly route: string;
    /** Unix time in whole minutes. */
    readonly minute: number;
    readonly requests: number;
    readonly msat: Msat;
  }[];
}

/** Counts sales by route and minute until the node has them. */
export interface SalesStore {
  /** Returns the report to send next, or undefined if the node has counted everything. */
  nextReport(): Awaitable<SalesReport | undefined>;
  /** Forgets a report that the node has counted. */
  forget(report: SalesReport): Awaitable<void>;
}

/** Keeps the exchange rates at which prices were stated. */
export interface QuoteStore {
  standing(currency: string, nowMs: number): Awaitable<readonly string[]>;
  add(currency: string, rate: string, untilMs: number, nowMs: number): Awaitable<void>;
}
