import type { Database, SqlParameter } from '../../common/storage/database.ts';

/** Collects a turn's writes until its database transaction. A later write to the same row replaces an earlier one. */
export class TurnWrites {
  readonly database: Database;
  readonly #writes = new Map<string, () => void>();

  constructor(database: Database) {
    this.database = database;
  }

  has(row: string): boolean {
    return this.#writes.has(row);
  }

  run(row: string, sql: string, ...parameters: readonly SqlParameter[]): void {
    this.call(row, () => this.database.run(sql, ...parameters));
  }

  call(row: string, write: () => void): void {
    this.#writes.set(row, write);
  }

  persist(): void {
    for (const write of this.#writes.values()) write();
  }

  clear(): void {
    this.#writes.clear();
  }
}
