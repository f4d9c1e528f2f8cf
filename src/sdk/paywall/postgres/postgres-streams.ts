import type { Voucher } from '../../../../machines/stream/terms.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { AccountCache } from '../credit/account-cache.ts';
import { StreamAccount, type StreamRecord, type StreamState } from '../credit/stream-account.ts';
import { recordOf, type StreamRow } from '../credit/stream-accounts.ts';
import { PaywallError } from '../errors.ts';
import type { Closing, Reported, StreamStore } from '../store.ts';
import type { Batches } from './batches.ts';
import type { Connection, Queries } from './connection.ts';

const MAX_DUE = 1_000;

/** The batch that follows brings the amounts and the signatures. */
const TERMS = `SELECT channel, capacity_sat, expiry_height, payee_key, payee_salt, payer_key, refund_key,
    needs_key_proof::integer, 'unconfirmed' AS state, 0::bigint AS total_msat, ''::bytea AS signature,
    0::bigint AS spent_msat
  FROM runnel_paywall.streams`;

/** Adds a channel, unless it is there. */
export async function insertStream(queries: Queries, record: StreamRecord): Promise<void> {
  const { terms, voucher } = record;
  await queries.query(
    `WITH account AS (
         INSERT INTO runnel_paywall.accounts (id, state, paid_msat, spent_msat, report_at) VALUES ($1, $2, $3, $4, now())
         ON CONFLICT DO NOTHING RETURNING id),
       voucher AS (INSERT INTO runnel_paywall.vouchers SELECT id, $3, $5 FROM account)
     INSERT INTO runnel_paywall.streams SELECT $6, id, $7, $8, $9, $10, $11, $12, $13 FROM account`,
    new StreamAccount(record).id,
    record.state,
    voucher.totalMsat,
    record.spentMsat,
    voucher.signature,
    record.channel,
    terms.capacitySat,
    terms.expiryHeight,
    terms.payeeKey,
    record.payeeSalt,
    terms.payerKey,
    terms.refundKey,
    record.needsKeyProof,
  );
}

/** Keeps stream channels in PostgreSQL. Each instance verifies the vouchers that it gets, and stores them for all. */
export class PostgresStreams implements StreamStore {
  readonly dueEveryMs = 10_000;
  readonly #connection: Connection;
  readonly #batches: Batches;
  readonly #accounts = new AccountCache<StreamAccount>();

  constructor(connection: Connection, batches: Batches) {
    this.#connection = connection;
    this.#batches = batches;
  }

  async find(channel: string): Promise<StreamAccount | undefined> {
    const known = this.#accounts.get(channel);
    if (known !== undefined) return this.#read(known);
    const [row] = await this.#connection.query<StreamRow>(`${TERMS} WHERE channel = $1`, channel);
    return row && this.#read(this.#accountOf(row));
  }

  async add(record: StreamRecord): Promise<StreamAccount> {
    await insertStream(this.#connection, record);
    const account = await this.find(record.channel);
    if (account !== undefined) return account;
    throw new PaywallError('paywall_store', `${this.#connection.place} has lost the channel ${record.channel}`);
  }

  accept(account: StreamAccount, voucher: Voucher): void {
    if (voucher.totalMsat > account.authorizedMsat) this.#batches.accept(account, voucher);
  }

  async refresh(account: StreamAccount): Promise<void> {
    await this.#read(account);
  }

  async demandKeyProof(account: StreamAccount): Promise<void> {
    if (account.needsKeyProof) return;
    await this.#change(account, 'UPDATE runnel_paywall.streams SET needs_key_proof = true WHERE account_id = $1');
  }

  async noteSignedNothing(account: StreamAccount): Promise<void> {
    await this.#change(account, 'UPDATE runnel_paywall.streams SET has_signed_nothing = true WHERE account_id = $1');
  }

  /** What the node told one instance may be older than a closing through another, so a closing is never taken back. */
  async note(account: StreamAccount, state: StreamState): Promise<void> {
    if (account.state === state) return;
    await this.#change(
      account,
      `UPDATE runnel_paywall.accounts SET state = $2
       WHERE id = $1 AND (state NOT IN ('asked', 'closing') OR $2 = 'closing')`,
      state,
    );
  }

  async recall(account: StreamAccount, spentMsat: Msat, voucher: Voucher | undefined): Promise<void> {
    if (spentMsat <= account.spentMsat) return;
    const sql = 'SELECT runnel_paywall.recall_stream($1, $2, $3, $4)';
    await this.#change(account, sql, spentMsat, voucher?.totalMsat, voucher?.signature);
  }

  async close(account: StreamAccount, { totalMsat, signature }: Voucher): Promise<Closing> {
    const sql = 'SELECT runnel_paywall.close_stream($1, $2, $3) AS closing';
    const [row] = await this.#change<{ closing: Closing }>(account, sql, totalMsat, signature);
    return row?.closing ?? 'busy';
  }

  async forget(account: StreamAccount): Promise<void> {
    await this.#change(account, 'DELETE FROM runnel_paywall.accounts WHERE id = $1');
  }

  /** If this instance dies before its report, the channels are due again half a minute later. */
  async due(): Promise<readonly StreamAccount[]> {
    const rows = await this.#connection.query<StreamRow>(
      `WITH claimed AS (
         UPDATE runnel_paywall.accounts SET report_at = now() + interval '30 seconds'
         WHERE id = ANY (ARRAY(SELECT id FROM runnel_paywall.accounts WHERE report_at <= now()
           ORDER BY report_at LIMIT ${MAX_DUE} FOR NO KEY UPDATE SKIP LOCKED))
         RETURNING id)
       ${TERMS} JOIN claimed ON id = account_id`,
    );
    const accounts = await Promise.all(rows.map((row) => this.#read(this.#accountOf(row))));
    return accounts.filter((account) => account !== undefined);
  }

  /** A node with an old copy of its data has forgotten channels, so it hears of each once an hour. */
  async reported(reports: readonly Reported[]): Promise<void> {
    if (reports.length === 0) return;
    await this.#connection.query(
      `UPDATE runnel_paywall.accounts SET report_at = now() + interval '1 hour' WHERE id = ANY (ARRAY(
         SELECT id FROM runnel_paywall.accounts JOIN unnest($1::text[], $2::bigint[]) AS heard (id, heard_msat) USING (id)
         WHERE spent_msat <= heard_msat AND state <> 'asked' FOR NO KEY UPDATE OF accounts SKIP LOCKED))`,
      reports.map(({ account }) => account.id),
      reports.map(({ spentMsat }) => spentMsat),
    );
  }

  #accountOf(row: StreamRow): StreamAccount {
    return this.#accounts.get(row.channel) ?? this.#accounts.keep(row.channel, new StreamAccount(recordOf(row)));
  }

  async #read(account: StreamAccount): Promise<StreamAccount | undefined> {
    if (await this.#batches.read(account)) return account;
    this.#accounts.forget(account.channel);
    return undefined;
  }

  /** Runs a statement whose first parameter is the account's id, and reads the account again. */
  async #change<Row extends object>(account: StreamAccount, sql: string, ...values: unknown[]): Promise<Row[]> {
    const rows = await this.#connection.query<Row>(sql, account.id, ...values);
    await this.#read(account);
    return rows;
  }
}
