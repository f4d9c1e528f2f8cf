import type { Database } from '../../common/storage/database.ts';

/** A call that has used a key. With neither answer nor failure, it has not ended, or the node stopped during it. */
export interface KeyedCall {
  readonly terms: string;
  readonly answer: string | null;
  readonly failure: string | null;
}

/** Keeps the idempotency keys of calls that spend the wallet's coins, and how each call ended. */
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
