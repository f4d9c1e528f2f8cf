import { equals } from 'uint8arrays';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { PaymentError } from '../errors.ts';

export const paymentKeyMigrations: readonly Migration[] = [
  {
    name: 'idempotency keys of payments',
    sql: `
          CREATE TABLE payment_keys (
            token_id INTEGER NOT NULL,
            key TEXT NOT NULL,
            terms BLOB NOT NULL,
            payment_hash BLOB NOT NULL,
            PRIMARY KEY (token_id, key)
          ) STRICT, WITHOUT ROWID;
        `,
  },
];

/** An idempotency key for a payment. Each API token has its own namespace of keys. */
export interface IdempotencyKey {
  readonly key: string;
  readonly tokenId: number | undefined;
  /** A hash of the request's parameters. Reusing the key with different parameters is an error. */
  readonly terms: Uint8Array;
}

interface KeyRow {
  readonly terms: Uint8Array;
  readonly payment_hash: Uint8Array;
}

/** The token id that we store for the full-access API token. No restricted token has this id. */
const OWNER = 0;

/**
 * Maps idempotency keys to payments. The payment hash is not enough to detect a repeated API call, because each call to
 * pay an offer fetches a new invoice with a new hash.
 *
 * A key is written in the same turn that starts the payment. The key is kept even after the payment is archived.
 */
export class IdempotencyKeys {
  readonly #database: Database;
  /** The keys that were added in this turn and are not on disk yet. */
  readonly #new = new Map<string, readonly [IdempotencyKey, paymentHash: Uint8Array]>();

  constructor(database: Database) {
    this.#database = database;
    database.migrate('payment keys', paymentKeyMigrations);
  }

  /**
   * Returns the payment hash of the latest payment made with this key. Throws `PaymentError` if the key was used with
   * different parameters.
   */
  paymentOf(key: IdempotencyKey): Uint8Array | undefined {
    const row = this.#find(key);
    if (row === undefined || equals(row.terms, key.terms)) return row?.payment_hash;
    const message = `the idempotency key ${JSON.stringify(key.key)} was used for another payee, amount, quantity or note`;
    throw new PaymentError('idempotency_key_taken', message, { paymentHash: hexOf(row.payment_hash) });
  }

  set(key: IdempotencyKey, paymentHash: Uint8Array): void {
    this.#new.set(nameOf(key), [key, paymentHash]);
  }

  persist(): void {
    for (const [{ tokenId = OWNER, key, terms }, paymentHash] of this.#new.values())
      this.#database.run('INSERT OR REPLACE INTO payment_keys VALUES (?, ?, ?, ?)', tokenId, key, terms, paymentHash);
    this.reset();
  }

  reset(): void {
    this.#new.clear();
  }

  #find(key: IdempotencyKey): KeyRow | undefined {
    const added = this.#new.get(nameOf(key));
    if (added !== undefined) return { terms: added[0].terms, payment_hash: added[1] };
    this.#database.checkRow?.('payment_keys', key.tokenId ?? OWNER, key.key);
    const sql = 'SELECT terms, payment_hash FROM payment_keys WHERE token_id = ? AND key = ?';
    return this.#database.get<KeyRow>(sql, key.tokenId ?? OWNER, key.key);
  }
}

const nameOf = ({ tokenId = OWNER, key }: IdempotencyKey): string => `${tokenId} ${key}`;
