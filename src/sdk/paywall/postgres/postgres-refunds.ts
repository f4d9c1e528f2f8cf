import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { CreditAccount } from '../credit/credit-account.ts';
import type { RefundAttempt, RefundStore } from '../store.ts';
import type { Connection } from './connection.ts';
import type { PostgresLedger } from './postgres-ledger.ts';

/** An attempt begins within the first time or not at all, and the node answers within 30 seconds. */
const BEGINS_WITHIN_MS = 15_000;
const RETRY = "interval '1 minute'";
const MAX_DUE = 100;

interface RefundRow {
  readonly return_invoice: string;
  readonly credit_id: string;
  readonly payment_hash: string;
  readonly reserved_msat: Msat;
  readonly attempt: string;
}

interface Attempt extends RefundAttempt {
  readonly id: string;
}

/** Lets one instance at a time ask the node for a refund. */
export class PostgresRefunds implements RefundStore {
  readonly #connection: Connection;
  readonly #ledger: PostgresLedger;
  readonly #clock: Clock;

  constructor(connection: Connection, ledger: PostgresLedger, clock: Clock) {
    this.#connection = connection;
    this.#ledger = ledger;
    this.#clock = clock;
  }

  async paidTo(returnInvoice: string): Promise<Msat | undefined> {
    const sql = `SELECT paid_msat FROM runnel_paywall.refunds WHERE invoice_hash = sha256(convert_to($1, 'UTF8'))`;
    const [row] = await this.#connection.query<{ paid_msat: Msat | null }>(sql, returnInvoice);
    return row?.paid_msat ?? undefined;
  }

  async begin(account: CreditAccount, returnInvoice: string, leastMsat: Msat): Promise<RefundAttempt | undefined> {
    const sql = `SELECT * FROM runnel_paywall.begin_refund($1, $2, $3, ${RETRY})`;
    const [attempt] = await this.#attempts(sql, account.id, returnInvoice, leastMsat);
    if (attempt === undefined) await this.#ledger.find(account.id);
    return attempt;
  }

  due(): Promise<readonly RefundAttempt[]> {
    return this.#attempts(
      `UPDATE runnel_paywall.refunds SET attempt = gen_random_uuid(), retry_at = now() + ${RETRY}
       WHERE invoice_hash = ANY (ARRAY(SELECT invoice_hash FROM runnel_paywall.refunds
         WHERE paid_msat IS NULL AND retry_at <= now() ORDER BY retry_at LIMIT ${MAX_DUE} FOR UPDATE SKIP LOCKED))
       RETURNING *`,
    );
  }

  async settle({ account, refund }: RefundAttempt, paidMsat: Msat, costMsat: Msat): Promise<boolean> {
    const [row] = await this.#connection.query<{ is_settled: boolean }>(
      'SELECT runnel_paywall.settle_refund($1, $2, $3, $4, $5) AS is_settled',
      account.id,
      refund.returnInvoice,
      refund.paymentHash,
      paidMsat,
      costMsat,
    );
    await this.#ledger.find(account.id);
    return row?.is_settled === true;
  }

  async fail({ account, refund, id }: Attempt): Promise<void> {
    await this.#connection.query('SELECT runnel_paywall.fail_refund($1, $2, $3)', account.id, refund.returnInvoice, id);
    await this.#ledger.find(account.id);
  }

  async #attempts(sql: string, ...values: readonly unknown[]): Promise<Attempt[]> {
    const overdueMs = this.#clock.now() + BEGINS_WITHIN_MS;
    const isOverdue = (): boolean => this.#clock.now() > overdueMs;
    const rows = await this.#connection.query<RefundRow>(sql, ...values);
    const accounts = await Promise.all(rows.map((row) => this.#ledger.find(row.credit_id)));
    return rows.flatMap((row, index) => {
      const account = accounts[index];
      const refund = {
        paymentHash: row.payment_hash,
        returnInvoice: row.return_invoice,
        amountMsat: row.reserved_msat,
      };
      return account === undefined ? [] : [{ id: row.attempt, account, refund, isOverdue }];
    });
  }
}
