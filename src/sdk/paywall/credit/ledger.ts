import type { CreditState } from '../../../../machines/credit/credit.machine.ts';
import type { Refund } from '../../../../machines/credit/credit.ts';
import { emptyMeter } from '../../../../machines/credit/meter.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeJson } from '../../../../protocols/json.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { GroupCommit, type Entry, type GroupCommitOptions } from '../../../common/storage/group-commit.ts';
import type { Debit, LedgerStore, TopUp } from '../store.ts';
import { AccountCache } from './account-cache.ts';
import type { Account } from './account.ts';
import { CreditAccount, NEW_CREDIT } from './credit-account.ts';
import type { KeptAnswers } from './kept-answers.ts';
import type { Sales, Sold } from './sales.ts';

interface Writing extends Entry {
  readonly debit: Debit | undefined;
}

/** Under load this leaves two groups of requests: the processor handles one while the disk writes the other. */
const ENOUGH_ENTRIES = 32;

interface CreditRow {
  readonly state: CreditState;
  readonly paid_msat: Msat;
  readonly spent_msat: Msat;
  readonly refunded_msat: Msat;
  readonly return_invoice: string | null;
  readonly refund: string | null;
}

export interface LedgerOptions {
  readonly database: Database;
  /** Resolves when all that was written before the call is on the disk. */
  readonly sync: () => Promise<void>;
  readonly sales: Sales;
  readonly answers: KeptAnswers;
  readonly coming?: GroupCommitOptions<Entry>['coming'];
}

/**
 * Keeps the credits: what was paid, and what was spent. An amount is reserved in memory, then written, and counts as
 * spent once it is on disk. So no credit is overspent, and nothing is charged for an answer that could not leave.
 */
export class Ledger implements LedgerStore {
  readonly #database: Database;
  readonly #sales: Sales;
  readonly #answers: KeptAnswers;
  readonly #accounts = new AccountCache<CreditAccount>();
  readonly #commits: GroupCommit<Writing>;

  constructor({ database, sync, sales, answers, coming }: LedgerOptions) {
    this.#database = database;
    this.#sales = sales;
    this.#answers = answers;
    this.#commits = new GroupCommit({
      write: (entries) => this.#write(entries),
      sync,
      coming,
      schedule: (run) => void setImmediate(run),
      enough: ENOUGH_ENTRIES,
    });
  }

  find(creditId: string): CreditAccount | undefined {
    return this.#accounts.get(creditId) ?? this.#load(creditId);
  }

  recent(creditId: string): CreditAccount | undefined {
    return this.find(creditId);
  }

  ownerOf(paymentHash: string): CreditAccount | undefined {
    const row = this.#database.get<{ credit_id: Uint8Array }>(
      'SELECT credit_id FROM top_ups WHERE payment_hash = ?',
      bytesOf(paymentHash),
    );
    return row && this.find(hexOf(row.credit_id));
  }

  topUp({ creditId, paymentHash, amountMsat }: TopUp, onAdded?: () => void): CreditAccount {
    const owner = this.ownerOf(paymentHash);
    if (owner !== undefined) return owner;
    const before = this.find(creditId);
    this.#database.transaction(() => {
      this.#database.run(
        `INSERT INTO credits (id, state, paid_msat, spent_msat, refunded_msat) VALUES (?, 'open', ?, 0, 0)
         ON CONFLICT DO UPDATE SET paid_msat = paid_msat + excluded.paid_msat`,
        bytesOf(creditId),
        amountMsat,
      );
      this.#database.run(
        'INSERT INTO top_ups (payment_hash, credit_id, paid_msat, refunded_msat) VALUES (?, ?, ?, 0)',
        bytesOf(paymentHash),
        bytesOf(creditId),
        amountMsat,
      );
    });
    const account = before ?? this.#accounts.keep(creditId, new CreditAccount(creditId, NEW_CREDIT, emptyMeter));
    account.topUp(amountMsat);
    onAdded?.();
    return account;
  }

  noteReturnInvoice(account: CreditAccount, returnInvoice: string): void {
    if (account.terms.returnInvoice !== undefined) return;
    this.#database.run('UPDATE credits SET return_invoice = ? WHERE id = ?', returnInvoice, bytesOf(account.id));
    account.terms = { ...account.terms, returnInvoice };
  }

  reserve(account: Account, amountMsat: Msat): boolean {
    return account.reserve(amountMsat);
  }

  release(account: Account, reservedMsat: Msat): void {
    account.release(reservedMsat);
  }

  onMore(account: Account, callback: () => void): () => void {
    return account.onMore(callback);
  }

  spend(debit: Debit): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#commits.add({
        debit,
        written: () => {
          debit.account.settle(debit.reservedMsat, debit.spentMsat);
          resolve();
        },
        failed: (error) => {
          debit.account.release(debit.reservedMsat);
          reject(error);
        },
      });
    });
  }

  synced(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#commits.add({ debit: undefined, written: resolve, failed: reject });
    });
  }

  idle(): Promise<void> {
    return this.#commits.idle();
  }

  #write(entries: readonly Writing[]): void {
    const spent = new Map<Account, Msat>();
    const sold = new Map<string, Sold>();
    this.#database.transaction(() => {
      for (const { debit } of entries) {
        if (debit === undefined) continue;
        const { account, spentMsat, route, requests, keyed } = debit;
        spent.set(account, (spent.get(account) ?? 0n) + spentMsat);
        const { requests: number, amountMsat } = sold.get(route) ?? { requests: 0, amountMsat: 0n };
        sold.set(route, { requests: number + requests, amountMsat: amountMsat + spentMsat });
        if (keyed !== undefined) this.#answers.write(keyed());
      }
      for (const [account, spentMsat] of spent) account.write(this.#database, spentMsat);
      this.#sales.add(sold);
    });
  }

  #load(creditId: string): CreditAccount | undefined {
    const row = this.#database.get<CreditRow>(
      `SELECT state, paid_msat, spent_msat, refunded_msat, return_invoice, refund FROM credits WHERE id = ?`,
      bytesOf(creditId),
    );
    if (row === undefined) return undefined;
    const refund = row.refund === null ? undefined : (decodeJson(row.refund) as Refund);
    const terms = { state: row.state, refund, returnInvoice: row.return_invoice ?? undefined };
    return this.#accounts.keep(
      creditId,
      new CreditAccount(creditId, terms, {
        authorizedMsat: row.paid_msat,
        spentMsat: row.spent_msat + row.refunded_msat,
        reservedMsat: row.state === 'refunding' ? (refund?.amountMsat ?? 0n) : 0n,
      }),
    );
  }
}
