import type { JitSaleState } from '../../../machines/liquidity/jit-sale.machine.ts';
import type { OrderState } from '../../../machines/liquidity/order.machine.ts';
import type { SaleData } from '../../../machines/liquidity/sale.ts';
import { encodeJson } from '../../../protocols/json.ts';
import type { Msat, NodeId, Sat } from '../../../protocols/units.ts';
import { checkedJsonRows, crcOf } from '../../common/storage/checksum.ts';
import type { Database, Migration, SqlParameter } from '../../common/storage/database.ts';
import { Archived } from '../../lightning/payments/storage/archived.ts';

export type SaleState = OrderState | JitSaleState;

/** A sale is the provider's record of one channel. */
export interface Sale extends SaleData {
  readonly id: string;
  readonly kind: 'order' | 'jit';
  readonly state: SaleState;
  readonly buyer: NodeId;
  readonly capacitySat: Sat;
  readonly leaseBlocks: number;
  readonly createdAtMs: number;
  readonly order?: OrderTerms;
}

/** Each answer about an order repeats these terms. */
export interface OrderTerms {
  readonly invoice: string;
  readonly expiresAtMs: number;
  readonly announce: boolean;
  readonly confirmations: number;
  readonly confirmsWithinBlocks: number;
  /**
   * Only LDK sends the token as null. It wants null back, and cannot read the payment state `HOLD`: after that it
   * ignores the provider. So it is told `PAID` while its payment is held.
   */
  readonly hasNullToken: boolean;
}

/** One buyer has `own` entries, and all buyers together have `all`. */
export interface Counts {
  readonly own: number;
  readonly all: number;
}

/** What the plain columns say of a sale with a channel. */
export interface SoldChannel {
  readonly id: string;
  readonly channelIndex: number;
  readonly endedAtMs: number | null;
}

export const saleMigrations: readonly Migration[] = [
  {
    name: 'sales of channels, and reservations for just-in-time channels',
    sql: `
      -- The column sale has the whole record as JSON. The others repeat what queries need of it.
      CREATE TABLE liquidity_sales (
        id TEXT PRIMARY KEY,
        kind TEXT NOT NULL,
        state TEXT NOT NULL,
        buyer TEXT NOT NULL,
        payment_hash BLOB NOT NULL,
        fee_msat INTEGER NOT NULL,
        channel_index INTEGER,
        deadline_ms INTEGER NOT NULL,
        paid_ms INTEGER,
        ended_ms INTEGER,
        sale TEXT NOT NULL
      ) STRICT;
      CREATE INDEX liquidity_sales_by_hash ON liquidity_sales (payment_hash);
      CREATE INDEX liquidity_sales_by_state ON liquidity_sales (state, deadline_ms, buyer);

      CREATE TABLE jit_reservations (
        scid_u64 INTEGER PRIMARY KEY,
        buyer TEXT NOT NULL,
        expires_ms INTEGER NOT NULL,
        reservation TEXT NOT NULL
      ) STRICT;
      CREATE INDEX jit_reservations_by_buyer ON jit_reservations (buyer);
      CREATE INDEX jit_reservations_by_expiry ON jit_reservations (expires_ms);
    `,
  },
  {
    name: 'checksums of sales and reservations',
    sql: `
      ALTER TABLE liquidity_sales ADD COLUMN checksum INTEGER;
      ALTER TABLE jit_reservations ADD COLUMN checksum INTEGER;
    `,
  },
];

export const saleRows = checkedJsonRows<Sale>('liquidity_sales', 'id', 'sale');

/** Strangers can make sales fail at no cost, so only this many of each kind are kept. */
const KEPT_FAILURES = 1_000;

export class SaleStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  get isEmpty(): boolean {
    return this.#database.get('SELECT id FROM liquidity_sales LIMIT 1') === undefined;
  }

  get(id: string): Sale | undefined {
    return this.#select('WHERE id = ?', id)[0];
  }

  /** Returns all sales but the unpaid orders, the newest first. */
  list(): Sale[] {
    return this.#select("WHERE state != 'awaitingPayment' ORDER BY rowid DESC");
  }

  /** Returns the sales that are under way or have a channel, the oldest first. */
  live(): Sale[] {
    return this.#select("WHERE state != 'awaitingPayment' AND ended_ms IS NULL ORDER BY rowid");
  }

  closedSince(sinceMs: number): Sale[] {
    return this.#select("WHERE state = 'closed' AND ended_ms >= ?", sinceMs);
  }

  /** Lists those of `live` and `closedSince` that have a channel, including the damaged ones. */
  soldChannels(sinceMs: number): SoldChannel[] {
    return this.#database.all<SoldChannel>(
      `SELECT id, channel_index AS channelIndex, ended_ms AS endedAtMs FROM liquidity_sales
         WHERE channel_index IS NOT NULL AND (ended_ms IS NULL OR state = 'closed' AND ended_ms >= ?)`,
      sinceMs,
    );
  }

  /** Returns the orders whose payment has arrived, although their charts have not heard of it. */
  newlyPaid(): Sale[] {
    return this.#select(
      "WHERE +state = 'awaitingPayment' AND payment_hash IN (SELECT payment_hash FROM invoices WHERE state = 'held')",
    );
  }

  overdueOrders(nowMs: number): Sale[] {
    return this.#select("WHERE state = 'awaitingPayment' AND deadline_ms <= ?", nowMs);
  }

  unpaidOrders(buyer: NodeId): Counts {
    const sql = `SELECT COUNT(*) FILTER (WHERE buyer = ?) AS own, COUNT(*) AS "all"
      FROM liquidity_sales WHERE state = 'awaitingPayment'`;
    return this.#database.get<Counts>(sql, buyer) ?? { own: 0, all: 0 };
  }

  /** Returns what the forwards to the buyer have earned beyond the price. */
  routingFeesMsat({ kind, channelIndex, paymentHash, paidAtMs }: Sale): Msat {
    if (channelIndex === undefined) return 0n;
    const earned = this.#database.get<{ fee_msat: Msat | null }>(
      `SELECT SUM(incoming_msat - outgoing_msat) AS fee_msat FROM circuits
         WHERE outgoing_channel = ? AND +state = 'settled' AND payment_hash IS NOT ?`,
      channelIndex,
      kind === 'jit' && paidAtMs !== undefined ? paymentHash : undefined,
    );
    return (earned?.fee_msat ?? 0n) + new Archived(this.#database).total('forwards settled', channelIndex).amountMsat;
  }

  save(sale: Sale): void {
    const { id, kind, state, buyer, paymentHash, feeMsat, channelIndex, deadlineMs, paidAtMs, endedAtMs } = sale;
    if (state === 'expired') return void this.#database.run('DELETE FROM liquidity_sales WHERE id = ?', id);
    const text = encodeJson(sale);
    const changing = [state, paymentHash, feeMsat, channelIndex, deadlineMs, paidAtMs, endedAtMs, text, crcOf(text)];
    this.#database.run(
      `INSERT INTO liquidity_sales
         (id, kind, buyer, state, payment_hash, fee_msat, channel_index, deadline_ms, paid_ms, ended_ms, sale, checksum)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
       ON CONFLICT DO UPDATE SET (state, payment_hash, fee_msat, channel_index, deadline_ms, paid_ms, ended_ms, sale, checksum) =
         (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      id,
      kind,
      buyer,
      ...changing,
      ...changing,
    );
    if (state !== 'failed' && state !== 'refunded') return;
    this.#database.run(
      `DELETE FROM liquidity_sales WHERE rowid IN
         (SELECT rowid FROM liquidity_sales WHERE state = ? ORDER BY deadline_ms DESC LIMIT -1 OFFSET ?)`,
      state,
      KEPT_FAILURES,
    );
  }

  #select(clauses: string, ...parameters: readonly SqlParameter[]): Sale[] {
    const sql = `SELECT ${saleRows.columns} FROM liquidity_sales ${clauses}`;
    return saleRows.all(this.#database, this.#database.all(sql, ...parameters));
  }
}
