import { expectEnded, StorageError, type Database, type SqlParameter } from './database.ts';
import { applyMigrations, type Migration } from './migrations.ts';
import type { Statement } from './statements.ts';

/**
 * A database that records the SQL statements of each transaction. The recorded statements can be replayed from a log.
 */
export abstract class RecordingDatabase implements Database {
  readonly path: string;
  protected readonly inner: Database;
  #statements: Statement[] = [];
  /**
   * True if a multi-statement script failed in the current transaction. Such a transaction must not be committed,
   * because a partly executed script cannot be replayed.
   */
  #isTorn = false;

  constructor(inner: Database) {
    this.inner = inner;
    this.path = inner.path;
  }

  get inTransaction(): boolean {
    return this.inner.inTransaction;
  }

  get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined {
    return this.inner.get(sql, ...parameters);
  }

  all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[] {
    return this.inner.all(sql, ...parameters);
  }

  revisionOf(tables: RegExp): string | undefined {
    return this.inner.revisionOf?.(tables);
  }

  reading<T>(work: () => T): T {
    return this.inner.reading(work);
  }

  run(sql: string, ...parameters: readonly SqlParameter[]): { readonly changes: number } {
    if (!this.inTransaction) return this.transaction(() => this.run(sql, ...parameters));
    try {
      const result = this.inner.run(sql, ...parameters);
      this.#statements.push({ sql, parameters: this.kept(parameters), outcome: result.changes });
      return result;
    } catch (error) {
      // Record the failed statement too, because it may have changed data. A statement with `OR FAIL` keeps its partial
      // changes, and the caller may catch the error and still commit.
      if (error instanceof StorageError && error.code === 'storage_constraint')
        this.#statements.push({ sql, parameters: this.kept(parameters), outcome: 'refused' });
      throw error;
    }
  }

  execute(sql: string): void {
    if (!this.inTransaction) return this.transaction(() => this.execute(sql));
    try {
      this.inner.execute(sql);
    } catch (error) {
      this.#isTorn = true;
      throw error;
    }
    this.#statements.push({ sql, parameters: [], outcome: 'script' });
  }

  migrate(component: string, migrations: readonly Migration[]): void {
    applyMigrations(this, component, migrations);
  }

  abstract transaction<T>(work: () => T): T;

  abstract close(): void;

  /** Converts a statement's parameters to the form in which they are recorded. */
  protected abstract kept(parameters: readonly SqlParameter[]): readonly SqlParameter[];

  /**
   * Runs `work` in a transaction. Just before the commit, passes the executed statements to `record`. Rolls back if
   * `work` or `record` throws.
   */
  protected recording<T>(work: () => T, record: (statements: readonly Statement[]) => void): T {
    return this.inner.transaction(() => {
      try {
        const result = work();
        expectEnded(result, this.path);
        if (this.#isTorn)
          throw new StorageError('storage_misuse', 'a script of this transaction failed', { path: this.path });
        record(this.#statements);
        return result;
      } finally {
        this.#statements = [];
        this.#isTorn = false;
      }
    });
  }
}
