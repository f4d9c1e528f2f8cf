import type { Account } from './account.ts';

/** When more accounts than this are in memory, those that no request uses are read from disk again. */
const MAX_ACCOUNTS = 10_000;

/** The accounts in memory, by the names under which credentials ask for them. */
export class AccountCache<T extends Account> {
  readonly #accounts = new Map<string, T>();

  get(name: string): T | undefined {
    return this.#accounts.get(name);
  }

  keep(name: string, account: T): T {
    if (this.#accounts.size >= MAX_ACCOUNTS) {
      for (const [other, { isInUse }] of this.#accounts) if (!isInUse) this.#accounts.delete(other);
    }
    this.#accounts.set(name, account);
    return account;
  }

  forget(name: string): void {
    this.#accounts.delete(name);
  }
}
