import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { tokenRows } from '../../api/tokens/token-store.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { isHash, RowReader } from '../../common/storage/row-reader.ts';
import { isNoTransfer } from '../../lightning/payments/storage/transfers.ts';

export const nwcMigrations: readonly Migration[] = [
  {
    name: 'connections, requests and transactions',
    sql: `
      CREATE TABLE nwc_connections (
        token_id INTEGER PRIMARY KEY,
        client_key TEXT NOT NULL,
        wallet_key TEXT NOT NULL,
        relays TEXT NOT NULL,
        forgotten_until INTEGER NOT NULL DEFAULT 0
      ) STRICT;
      CREATE TABLE nwc_requests (
        id TEXT NOT NULL UNIQUE,
        token_id INTEGER NOT NULL,
        created_at INTEGER NOT NULL,
        method TEXT NOT NULL,
        encryption TEXT NOT NULL,
        payment_hash TEXT,
        response TEXT
      ) STRICT;
      CREATE INDEX nwc_requests_by_time ON nwc_requests (token_id, created_at);
      CREATE INDEX nwc_requests_by_hash ON nwc_requests (payment_hash);
      CREATE TABLE nwc_transactions (
        token_id INTEGER NOT NULL,
        type TEXT NOT NULL,
        payment_hash BLOB NOT NULL,
        metadata TEXT,
        UNIQUE (payment_hash, type, token_id)
      ) STRICT;
      CREATE INDEX nwc_transactions_by_token ON nwc_transactions (token_id);
    `,
  },
  { name: 'Lightning addresses', sql: 'ALTER TABLE nwc_connections ADD COLUMN lightning_address TEXT;' },
];

/** The token has the name, rights, budget and end of a connection. Both keys are public. */
export interface StoredConnection {
  readonly tokenId: number;
  readonly clientKey: string;
  readonly walletKey: string;
  readonly relays: readonly string[];
  /** The address that the owner has named. Without one, the connection follows the node's settings. */
  readonly lightningAddress: string | null;
}

export interface RequestHead {
  /** The id of the request's event, which is the same at every relay. */
  readonly id: string;
  readonly tokenId: number;
  /** Seconds since 1970 by the app's clock. */
  readonly createdAt: number;
  readonly method: string;
  readonly encryption: 'nip44_v2' | 'nip04';
}

export interface StoredRequest extends RequestHead {
  readonly paymentHash: string | null;
  /** The JSON that the app gets, or null while the outcome is open. */
  readonly response: string | null;
}

export interface TransactionKey {
  readonly type: 'incoming' | 'outgoing';
  readonly paymentHash: string;
}

export interface TransactionQuery {
  /** Without a token, all transactions of the node count. */
  readonly tokenId: number | undefined;
  readonly incoming: 'none' | 'paid' | 'all';
  readonly outgoing: 'none' | 'paid' | 'all';
  readonly fromMs: number;
  readonly untilMs: number;
  readonly offset: number;
  readonly limit: number;
}

const REQUESTS = `SELECT id, token_id AS tokenId, created_at AS createdAt, method, encryption,
  payment_hash AS paymentHash, response FROM nwc_requests`;

/** Keeps the connections of wallet apps, the requests that must act only once, and the transactions that they made. */
export class NwcStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  connections(): StoredConnection[] {
    const sql = `SELECT ${connectionRows.columns} FROM nwc_connections ORDER BY token_id`;
    return connectionRows.all(this.#database, this.#database.all(sql));
  }

  addConnection({ tokenId, clientKey, walletKey, relays, lightningAddress }: StoredConnection): void {
    const sql =
      'INSERT INTO nwc_connections (token_id, client_key, wallet_key, relays, lightning_address) VALUES (?, ?, ?, ?, ?)';
    this.#database.run(sql, tokenId, clientKey, walletKey, JSON.stringify(relays), lightningAddress);
  }

  request(id: string): StoredRequest | undefined {
    return this.#database.get(`${REQUESTS} WHERE id = ?`, id);
  }

  unanswered(tokenId: number): StoredRequest[] {
    return this.#database.all(`${REQUESTS} WHERE token_id = ? AND response IS NULL`, tokenId);
  }

  /** Returns the last few requests that were answered. */
  lastAnswered(tokenId: number, since: number): StoredRequest[] {
    const sql = `${REQUESTS} WHERE token_id = ? AND created_at >= ? AND response IS NOT NULL`;
    return this.#database.all(`${sql} ORDER BY created_at DESC, rowid DESC LIMIT 8`, tokenId, since);
  }

  requestsFor(paymentHash: string): StoredRequest[] {
    return this.#database.all(`${REQUESTS} WHERE payment_hash = ?`, paymentHash);
  }

  saveRequest({ id, tokenId, createdAt, method, encryption, paymentHash, response }: StoredRequest): void {
    const sql = 'INSERT OR REPLACE INTO nwc_requests VALUES (?, ?, ?, ?, ?, ?, ?)';
    this.#database.run(sql, id, tokenId, createdAt, method, encryption, paymentHash, response);
  }

  /** Deletes the answered requests that are dated before a time. Run it in a transaction. */
  forget(tokenId: number, before: number): void {
    const old = 'FROM nwc_requests WHERE token_id = ? AND created_at < ? AND response IS NOT NULL';
    const newest = `MAX(forgotten_until, COALESCE((SELECT MAX(created_at) ${old}), 0))`;
    const sql = `UPDATE nwc_connections SET forgotten_until = ${newest} WHERE token_id = ?`;
    this.#database.run(sql, tokenId, before, tokenId);
    this.#database.run(`DELETE ${old}`, tokenId, before);
  }

  /** A request of such a date may have been served and deleted. It looks new again if the clock is set back. */
  mayBeForgotten(tokenId: number, createdAt: number): boolean {
    const sql = 'SELECT token_id FROM nwc_connections WHERE token_id = ? AND forgotten_until >= ?';
    return this.#database.get(sql, tokenId, createdAt) !== undefined;
  }

  addTransaction(tokenId: number, { type, paymentHash }: TransactionKey, metadata: string | undefined): void {
    const sql = 'INSERT OR REPLACE INTO nwc_transactions VALUES (?, ?, ?, ?)';
    this.#database.run(sql, tokenId, type, bytesOf(paymentHash), metadata);
  }

  removeTransaction(tokenId: number, { type, paymentHash }: TransactionKey): void {
    const sql = 'DELETE FROM nwc_transactions WHERE token_id = ? AND type = ? AND payment_hash = ?';
    this.#database.run(sql, tokenId, type, bytesOf(paymentHash));
  }

  metadata(tokenId: number | undefined, { type, paymentHash }: TransactionKey): unknown {
    const sql = 'SELECT * FROM nwc_transactions WHERE token_id = ? AND type = ? AND payment_hash = ?';
    return metadataRows.ifSound(this.#database, this.#database.get(sql, tokenId, type, bytesOf(paymentHash)));
  }

  /** Lists invoices and payments together, newest first. The list of the whole node leaves out its transfers. */
  transactions({ tokenId, fromMs, untilMs, offset, limit, ...wanted }: TransactionQuery): TransactionKey[] {
    const side = (
      type: TransactionKey['type'],
      table: 'invoices' | 'payments',
      conditions: { paid: string; all: string },
    ): string => {
      const which = wanted[type];
      const [source, order] =
        tokenId === undefined
          ? [`${table} r WHERE ? IS NULL AND ${isNoTransfer(table)}`, 'r.created_ms DESC, r.rowid']
          : [
              `nwc_transactions t CROSS JOIN ${table} r USING (payment_hash, token_id)
               WHERE t.token_id = ? AND t.type = '${type}'`,
              't.rowid',
            ];
      return `SELECT * FROM (SELECT '${type}' AS type, r.payment_hash, r.created_ms, r.rowid AS place FROM ${source}
        AND ${which === 'none' ? '0' : conditions[which]} AND r.created_ms BETWEEN ? AND ? ORDER BY ${order} DESC LIMIT ?)`;
    };
    const isPayment = "r.purpose = 'payment'";
    const sql = `${side('incoming', 'invoices', { paid: "r.state IN ('settling', 'paid')", all: '1' })} UNION ALL
      ${side('outgoing', 'payments', { paid: `${isPayment} AND r.state = 'succeeded'`, all: isPayment })}
      ORDER BY created_ms DESC, place DESC, type LIMIT ? OFFSET ?`;
    const ofSide = [tokenId, fromMs, untilMs, offset + limit];
    return this.#database
      .all<{ type: TransactionKey['type']; payment_hash: Uint8Array }>(sql, ...ofSide, ...ofSide, limit, offset)
      .map(({ type, payment_hash }) => ({ type, paymentHash: hexOf(payment_hash) }));
  }
}

const isNostrKey = (text: string): boolean => isHash(text) && secp256k1.isPublicKey(bytesOf(`02${text}`));

export const connectionRows = new RowReader<Omit<StoredConnection, 'relays'> & { relays: string }, StoredConnection>({
  table: 'nwc_connections',
  key: ['tokenId'],
  columns:
    'token_id AS tokenId, client_key AS clientKey, wallet_key AS walletKey, relays, lightning_address AS lightningAddress',
  formats: { clientKey: isNostrKey, walletKey: isHash },
  decode(row, database) {
    const token = database.get<never>('SELECT * FROM tokens WHERE id = ?', row.tokenId);
    if (token === undefined) throw new InvalidValue('its token is missing');
    tokenRows.one(database, token);
    const relays = JSON.parse(row.relays) as string[];
    if (relays.every((url) => /^wss?:/i.test(url) && URL.canParse(url))) return { ...row, relays };
    throw new InvalidValue('one of its relays is not a WebSocket URL');
  },
});

export const metadataRows = new RowReader<{ payment_hash: Uint8Array; metadata: string | null }, unknown>({
  table: 'nwc_transactions',
  key: ['payment_hash'],
  decode: ({ metadata }) => (metadata === null ? undefined : (JSON.parse(metadata) as unknown)),
});
