import type { Account } from './account.ts';

/** When more accounts than this are in memory, those that no request uses are read from disk again. */
const MAX_ACCOUNTS = 10_000;

/**
 * The accounts in memory, by the names under which credentials ask for them. An account has no second copy as long as
 * anything refers to the first: that copy could be spent again.
 */
export class AccountCache<T extends Account> {
  readonly #accounts = new Map<string, T>();
  readonly #evicted = new Map<string, WeakRef<T>>();

  get(name: string): T | undefined {
    const account = this.#accounts.get(name);
    if (account !== undefined) return account;
    const evicted = this.#evicted.get(name)?.deref();
    return evicted && this.keep(name, evicted);
  }

  keep(name: string, account: T): T {
    if (this.#accounts.size >= MAX_ACCOUNTS) this.#evict();
    this.#evicted.delete(name);
    this.#accounts.set(name, account);
    return account;
  }

  forget(name: string): void {
    this.#accounts.delete(name);
    this.#evicted.delete(name);
  }

  #evict(): void {
    for (const [name, evicted] of this.#evicted) if (evicted.deref() === undefined) this.#evicted.delete(name);
    for (const [name, account] of this.#accounts) {
      if (account.isInUse) continue;
      this.#accounts.delete(name);
      this.#evicted.set(name, new WeakRef(account));
    }
  }
}
