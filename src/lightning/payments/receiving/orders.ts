import { isPageUrl } from '../../../common/input/page-url.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { plainRows, RowReader } from '../../../common/storage/row-reader.ts';

export const orderMigrations: readonly Migration[] = [
  {
    name: 'orders of the checkout',
    sql: `
      CREATE TABLE orders (
        payment_hash BLOB PRIMARY KEY REFERENCES invoices (payment_hash) ON DELETE CASCADE,
        id TEXT NOT NULL UNIQUE,
        return_url TEXT,
        cancel_url TEXT
      ) STRICT;
    `,
  },
];

/** An invoice with a checkout page. An order stores no status, because its status is always the invoice's status. */
export interface Order {
  /**
   * The secret in the checkout URL. The payment hash cannot serve as this secret, since every node on the payment's
   * route learns the hash.
   */
  readonly orderId: string;
  readonly paymentHash: Uint8Array;
  readonly returnUrl: string | undefined;
  readonly cancelUrl: string | undefined;
}

interface OrderRow {
  readonly payment_hash: Uint8Array;
  readonly id: string;
  readonly return_url: string | null;
  readonly cancel_url: string | null;
}

export const orderLinkRows = new RowReader<Omit<OrderRow, 'id'>, Pick<Order, 'returnUrl' | 'cancelUrl'>>({
  table: 'orders',
  key: ['payment_hash'],
  columns: 'payment_hash, return_url, cancel_url',
  formats: { return_url: isPageUrl, cancel_url: isPageUrl },
  decode: (row) => ({ returnUrl: row.return_url ?? undefined, cancelUrl: row.cancel_url ?? undefined }),
});

export const orderIdRows = plainRows<Pick<OrderRow, 'payment_hash' | 'id'>>('orders', ['payment_hash'], {
  id: (id: string) => /^[0-9a-f]{32}$/.test(id),
});

export class Orders {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('orders', orderMigrations);
  }

  /** Stores the order and returns it. If its invoice has an order already, the existing order is returned. */
  add(order: Order): Order {
    const { paymentHash, orderId, returnUrl = null, cancelUrl = null } = order;
    const before = this.ofInvoice(paymentHash);
    if (before !== undefined) return before;
    this.#database.run('INSERT INTO orders VALUES (?, ?, ?, ?)', paymentHash, orderId, returnUrl, cancelUrl);
    return order;
  }

  get(orderId: string): Order | undefined {
    return this.#find('id', orderId);
  }

  ofInvoice(paymentHash: Uint8Array): Order | undefined {
    return this.#find('payment_hash', paymentHash);
  }

  #find(column: 'id' | 'payment_hash', value: string | Uint8Array): Order | undefined {
    const sql = `SELECT payment_hash, id, return_url, cancel_url FROM orders WHERE ${column} = ?`;
    const row = this.#database.get<OrderRow>(sql, value);
    if (row === undefined) return undefined;
    // An order with a damaged link can still be paid and archived, so we leave out only its links.
    const { id: orderId, ...rest } = row;
    const { returnUrl, cancelUrl } = orderLinkRows.ifSound(this.#database, rest) ?? {};
    return { orderId, paymentHash: row.payment_hash, returnUrl, cancelUrl };
  }
}
