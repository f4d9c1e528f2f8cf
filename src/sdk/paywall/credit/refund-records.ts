import { stepCredit, type CreditEvent, type Refund } from '../../../../machines/credit/credit.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { CreditAccount } from './credit-account.ts';

/** Keeps on disk how far the refunds of credits have come. */
export class RefundRecords {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the ids of the credits whose refund is under way. */
  underWay(): readonly string[] {
    return this.#database
      .all<{ id: Uint8Array }>(`SELECT id FROM credits WHERE state = 'refunding'`)
      .map(({ id }) => hexOf(id));
  }

  /** Returns the payment of a credit from which most can be paid back. The node pays back one payment at a time. */
  sourceOf(creditId: string): { readonly paymentHash: string; readonly leftMsat: Msat } | undefined {
    const row = this.#database.get<{ payment_hash: Uint8Array; left_msat: Msat }>(
      `SELECT payment_hash, paid_msat - refunded_msat AS left_msat FROM top_ups
       WHERE credit_id = ? ORDER BY left_msat DESC LIMIT 1`,
      bytesOf(creditId),
    );
    return row && { paymentHash: hexOf(row.payment_hash), leftMsat: row.left_msat };
  }

  /** Returns what was paid to a return invoice, or undefined if nothing was. */
  paidTo(returnInvoice: string): Msat | undefined {
    return this.#database.get<{ paid_msat: Msat }>(
      'SELECT paid_msat FROM refunds WHERE return_invoice = ?',
      returnInvoice,
    )?.paid_msat;
  }

  /** Takes a credit through an event of its chart, and writes down the outcome. Returns the refund that is to be made. */
  step(account: CreditAccount, event: CreditEvent): Refund | undefined {
    const { state, data, effects } = stepCredit(account.terms.state, account.terms, event);
    this.#write(account.id, state, data.refund);
    account.terms = { ...account.terms, state, refund: data.refund };
    return effects.find((effect) => effect.type === 'payBack')?.refund;
  }

  /** Notes a refund that succeeded. `costMsat` is what it took, with its fees. */
  settle(account: CreditAccount, refund: Refund, paidMsat: Msat, costMsat: Msat): void {
    const { paymentHash, returnInvoice, amountMsat } = refund;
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
