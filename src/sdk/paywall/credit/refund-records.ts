import { stepCredit, type CreditEvent, type Refund } from '../../../../machines/credit/credit.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import { minOf, type Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { RefundAttempt, RefundStore } from '../store.ts';
import type { CreditAccount } from './credit-account.ts';
import type { Ledger } from './ledger.ts';

/** Keeps on disk how far the refunds of credits have come. */
export class RefundRecords implements RefundStore {
  readonly #database: Database;
  readonly #ledger: Ledger;

  constructor(database: Database, ledger: Ledger) {
    this.#database = database;
    this.#ledger = ledger;
  }

  async begin(account: CreditAccount, returnInvoice: string, leastMsat: Msat): Promise<RefundAttempt | undefined> {
    const source = this.#sourceOf(account.id);
    if (source === undefined || account.terms.state === 'refunding') return undefined;
    const amountMsat = minOf(source.leftMsat, account.freeMsat);
    if (amountMsat < leastMsat || !account.reserve(amountMsat)) return undefined;
    const { paymentHash } = source;
    const attempt = this.#step(account, { type: 'close', refund: { paymentHash, returnInvoice, amountMsat } });
    await this.#ledger.synced();
    return attempt;
  }

  async due(): Promise<readonly RefundAttempt[]> {
    const accounts = this.#database
      .all<{ id: Uint8Array }>(`SELECT id FROM credits WHERE state = 'refunding'`)
      .flatMap(({ id }) => this.#ledger.find(hexOf(id)) ?? []);
    // The disk may have refused when a refund began.
    if (accounts.length > 0) await this.#ledger.synced();
    return accounts
      .filter(({ terms }) => terms.state === 'refunding')
      .flatMap((account) => this.#step(account, { type: 'unanswered' }) ?? []);
  }

  fail({ account, refund }: RefundAttempt): void {
    this.#step(account, { type: 'refundFailed' });
    account.release(refund.amountMsat);
  }

  /** Returns the payment of a credit from which most can be paid back. The node pays back one payment at a time. */
  #sourceOf(creditId: string): { readonly paymentHash: string; readonly leftMsat: Msat } | undefined {
    const row = this.#database.get<{ payment_hash: Uint8Array; left_msat: Msat }>(
      `SELECT payment_hash, paid_msat - refunded_msat AS left_msat FROM top_ups
       WHERE credit_id = ? ORDER BY left_msat DESC LIMIT 1`,
      bytesOf(creditId),
    );
    return row && { paymentHash: hexOf(row.payment_hash), leftMsat: row.left_msat };
  }

  paidTo(returnInvoice: string): Msat | undefined {
    return this.#database.get<{ paid_msat: Msat }>(
      'SELECT paid_msat FROM refunds WHERE return_invoice = ?',
      returnInvoice,
    )?.paid_msat;
  }

  /** Takes a credit through an event of its chart, and writes down the outcome. Returns the refund that is to be made. */
  #step(account: CreditAccount, event: CreditEvent): RefundAttempt | undefined {
    const { state, data, effects } = stepCredit(account.terms.state, account.terms, event);
    this.#write(account.id, state, data.refund);
    account.terms = { ...account.terms, state, refund: data.refund };
    const refund = effects.find((effect) => effect.type === 'payBack')?.refund;
    return refund && { account, refund, isOverdue: () => account.terms.refund !== data.refund };
  }

  settle({ account, refund }: RefundAttempt, paidMsat: Msat, costMsat: Msat): boolean {
    const { paymentHash, returnInvoice, amountMsat } = refund;
    if (this.paidTo(returnInvoice) !== undefined) return false;
    const { state, data } = stepCredit(account.terms.state, account.terms, { type: 'paidBack' });
    this.#database.transaction(() => {
      this.#write(account.id, state, data.refund);
      const id = bytesOf(account.id);
      this.#database.run('UPDATE credits SET refunded_msat = refunded_msat + ? WHERE id = ?', costMsat, id);
      this.#database.run(
        'UPDATE top_ups SET refunded_msat = refunded_msat + ? WHERE payment_hash = ?',
        costMsat,
        bytesOf(paymentHash),
      );
      this.#database.run('INSERT INTO refunds (return_invoice, paid_msat) VALUES (?, ?)', returnInvoice, paidMsat);
    });
    account.terms = { ...account.terms, state, refund: data.refund };
    account.settle(amountMsat, costMsat);
    return true;
  }

  #write(creditId: string, state: string, refund: Refund | undefined): void {
    this.#database.run(
      'UPDATE credits SET state = ?, refund = ? WHERE id = ?',
      state,
      refund === undefined ? null : encodeJson(refund),
      bytesOf(creditId),
    );
  }
}
