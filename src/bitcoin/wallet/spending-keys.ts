import type { Database } from '../../common/storage/database.ts';

/**
 * The stored record of an API call that had an idempotency key. If `answer` (the response) and `failure` are both null,
 * the call is still running or was interrupted by a shutdown.
 */
export interface KeyedCall {
  readonly terms: string;
  readonly answer: string | null;
  readonly failure: string | null;
}

/** Stores the idempotency keys of calls that spend on-chain funds, with the outcome of each call. */
export class SpendingKeys {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  get(key: string): KeyedCall | undefined {
    return this.#database.get<KeyedCall>('SELECT terms, answer, failure FROM wallet_spending_keys WHERE key = ?', key);
  }

  begin(key: string, terms: string): void {
    this.#database.run('INSERT INTO wallet_spending_keys (key, terms) VALUES (?, ?)', key, terms);
  }

  end(key: string, { answer, failure }: { readonly answer?: string; readonly failure?: string }): void {
    this.#database.run('UPDATE wallet_spending_keys SET answer = ?, failure = ? WHERE key = ?', answer, failure, key);
  }
}
