import { setTimeout as sleep } from 'node:timers/promises';
import { emptyMeter } from '../../../../machines/credit/meter.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { AccountCache } from '../credit/account-cache.ts';
import type { Account } from '../credit/account.ts';
import { CreditAccount, NEW_CREDIT } from '../credit/credit-account.ts';
import { PaywallError } from '../errors.ts';
import type { Awaitable, Debit, LedgerStore, TopUp } from '../store.ts';
import { storableText, type DebitJson } from './batch-parts.ts';
import type { Batches } from './batches.ts';
import type { Connection } from './connection.ts';
import type { PostgresAnswers } from './postgres-answers.ts';

/** An error leaves an instance before its hold is given up, and the buyer may be at the next one sooner. */
const HELD_WAIT_MS = 100;

/** Keeps the credits in PostgreSQL. An account in memory is only what the database said last, and decides nothing. */
export class PostgresLedger implements LedgerStore {
  readonly #connection: Connection;
  readonly #batches: Batches;
  readonly #answers: PostgresAnswers;
  readonly #accounts = new AccountCache<CreditAccount>();

  constructor(connection: Connection, batches: Batches, answers: PostgresAnswers) {
    this.#connection = connection;
    this.#batches = batches;
    this.#answers = answers;
  }

  async find(creditId: string): Promise<CreditAccount | undefined> {
    const account =
      this.#accounts.get(creditId) ??
      this.#accounts.keep(creditId, new CreditAccount(creditId, NEW_CREDIT, emptyMeter));
    return (await this.#batches.read(account)) ? account : undefined;
  }

  recent(creditId: string): CreditAccount | undefined {
    const account = this.#accounts.get(creditId);
    // A database that was restored may have lost the credit. Its credential then adds the payment again.
    return account?.authorizedMsat === 0n ? undefined : account;
  }

  async ownerOf(paymentHash: string): Promise<CreditAccount | undefined> {
    const sql = 'SELECT credit_id FROM runnel_paywall.top_ups WHERE payment_hash = $1';
    const [row] = await this.#connection.query<{ credit_id: string }>(sql, paymentHash);
    return row && this.find(row.credit_id);
  }

  async topUp({ creditId, paymentHash, amountMsat }: TopUp, onAdded?: () => void): Promise<CreditAccount> {
    const added = await this.#connection.query(
      `WITH added AS (INSERT INTO runnel_paywall.top_ups VALUES ($1, $2, $3) ON CONFLICT DO NOTHING RETURNING *)
       INSERT INTO runnel_paywall.accounts AS accounts (id, paid_msat) SELECT credit_id, paid_msat FROM added
       ON CONFLICT (id) DO UPDATE SET paid_msat = accounts.paid_msat + excluded.paid_msat RETURNING id`,
      paymentHash,
      creditId,
      amountMsat,
    );
    if (added.length > 0) onAdded?.();
    const account = await (added.length > 0 ? this.find(creditId) : this.ownerOf(paymentHash));
    if (account !== undefined) return account;
    throw new PaywallError('paywall_store', `${this.#connection.place} has lost the payment ${paymentHash}`);
  }

  async noteReturnInvoice(account: CreditAccount, returnInvoice: string): Promise<void> {
    const sql = 'UPDATE runnel_paywall.accounts SET return_invoice = $2 WHERE id = $1 AND return_invoice IS NULL';
    await this.#connection.query(sql, account.id, returnInvoice);
    await this.#batches.read(account);
  }

  reserve(account: Account, amountMsat: Msat): Awaitable<boolean> {
    return amountMsat === 0n || this.#reserve(account, amountMsat);
  }

  release(account: Account, reservedMsat: Msat): void {
    if (reservedMsat > 0n) this.#batches.release(account, reservedMsat);
  }

  spend({ account, reservedMsat, spentMsat, route, requests, keyed }: Debit): Promise<void> {
    const debit = { spentMsat: String(spentMsat), route: storableText(route), requests };
    const json = (): DebitJson => (keyed === undefined ? debit : this.#answers.withKey(debit, keyed()));
    return this.#batches.debit(account, { reservedMsat, json });
  }

  onMore(account: Account, callback: () => void): () => void {
    const ends = [account.onMore(callback), this.#batches.watch(account)];
    return () => ends.forEach((end) => end());
  }

  /** Payments and closings are on disk when their statements return. */
  synced(): Promise<void> {
    return this.#batches.flush();
  }

  idle(): Promise<void> {
    return this.#batches.idle();
  }

  /** Deletes the holds that have expired. */
  async prune(): Promise<void> {
    await this.#connection.query(
      `DELETE FROM runnel_paywall.holds WHERE ctid = ANY (ARRAY(
         SELECT ctid FROM runnel_paywall.holds WHERE expires_at < now() FOR UPDATE SKIP LOCKED))`,
    );
  }

  async #reserve(account: Account, amountMsat: Msat): Promise<boolean> {
    const first = await this.#batches.reserve(account, amountMsat);
    if (first !== 'heldElsewhere') return first === 'reserved';
    await sleep(HELD_WAIT_MS);
    return (await this.#batches.reserve(account, amountMsat)) === 'reserved';
  }
}
