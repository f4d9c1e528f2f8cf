import { expectEnded, type RewindableDatabase, type SqlParameter } from '../../common/storage/database.ts';
import { StorageError, toStorageError } from '../../common/storage/errors.ts';
import { applyMigrations, type Migration } from '../../common/storage/migrations.ts';
import type { Connection } from './connection.ts';
import { Revisions } from './revisions.ts';
import { CachedStatement } from './statement.ts';

const MAX_CACHED_STATEMENTS = 500;

/**
 * The SQL statements that begin and end a transaction. We normally use the `UNMARKED` statements. After a call to
 * `mark`, an outer transaction stays open so that `rewind` can undo later writes. SQLite transactions cannot be nested,
 * so we then switch to the `MARKED` statements, which use savepoints.
 */
const UNMARKED = { write: 'BEGIN IMMEDIATE', commit: 'COMMIT', rollback: 'ROLLBACK' };
const MARKED = { write: 'SAVEPOINT t', commit: 'RELEASE t', rollback: 'ROLLBACK TO t; RELEASE t' };

const lostMark = (cause?: unknown): StorageError =>
  new StorageError(
    'storage_io',
    `${cause instanceof Error ? `${cause.message}: ` : ''}SQLite has rolled back all writes since the mark`,
    {},
    { cause },
  );

/** Implements `Database` on an open SQLite connection. */
export class ConnectedDatabase implements RewindableDatabase {
  readonly path: string;
  readonly #native: Connection;
  readonly #readonly: boolean;
  readonly #onDamage: ((path: string) => void) | undefined;
  readonly #statements = new Map<string, CachedStatement>();
  readonly #revisions = new Revisions();
  #state: 'idle' | 'reading' | 'transaction' | 'failed' | 'closed' = 'idle';
  #sharesReads = false;
  #bounds = UNMARKED;

  /** `onDamage` is called whenever SQLite finds the file damaged. */
  constructor(native: Connection, path: string, readonly: boolean, onDamage?: (path: string) => void) {
    this.#onDamage = onDamage;
    this.#native = native;
    this.#readonly = readonly;
    this.path = path;
  }

  get inTransaction(): boolean {
    return this.#state === 'transaction' || this.#state === 'failed';
  }

  get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined {
    this.#beginReading();
    return this.#guarded('reading', () => this.#statement(sql).get(parameters)) as Row | undefined;
  }

  all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[] {
    this.#beginReading();
    return this.#guarded('reading', () => this.#statement(sql).all(parameters)) as Row[];
  }

  run(sql: string, ...parameters: readonly SqlParameter[]): { readonly changes: number } {
    this.#endReading();
    return this.#guarded('writing', () => this.#statement(sql).run(parameters));
  }

  revisionOf(tables: RegExp): string {
    // This version changes when another connection commits.
    const others = this.get<{ data_version: number }>('PRAGMA data_version')?.data_version;
    return `${others} ${this.#revisions.of(tables)}`;
  }

  reading<T>(work: () => T): T {
    const outer = this.#sharesReads;
    this.#sharesReads = true;
    try {
      return work();
    } finally {
      this.#sharesReads = outer;
      this.#endReading();
    }
  }

  transaction<T>(work: () => T): T {
    if (this.inTransaction) throw new StorageError('storage_misuse', 'transactions do not nest', { path: this.path });
    this.#endReading();
    this.#guarded('writing', () => this.#native.exec(this.#bounds.write));
    this.#state = 'transaction';
    const restoreRevisions = this.#revisions.saved();
    try {
      const result = work();
      expectEnded(result, this.path);
      this.#guarded('writing', () => this.#native.exec(this.#bounds.commit));
      this.#state = 'idle';
      return result;
    } catch (error) {
      this.#revisions.forget();
      this.#rollback(error);
      // A commit that has failed may still have taken effect.
      if (!(error instanceof StorageError)) restoreRevisions();
      throw error;
    }
  }

  migrate(component: string, migrations: readonly Migration[]): void {
    applyMigrations(this, component, migrations);
  }

  execute(script: string): void {
    this.#endReading();
    this.#revisions.forget();
    this.#guarded('migrating', () => this.#native.exec(script));
    this.#forgetStatements(); // the script may have changed the schema, making cached statements stale
  }

  /** Like `execute`, but the script may write to `sqlite_schema`. The simulation damages a database in this way. */
  editSchema(script: string): void {
    this.#native.enableDefensive?.(false);
    try {
      this.execute(`PRAGMA writable_schema = ON; ${script}; PRAGMA writable_schema = RESET`);
    } finally {
      this.#native.enableDefensive?.(true);
    }
  }

  mark(): void {
    this.#endReading();
    this.#guarded('writing', () => this.#native.exec(UNMARKED.write));
    this.#bounds = MARKED;
  }

  rewind(): boolean {
    const isMarked = this.#bounds === MARKED && this.#native.isTransaction;
    this.#bounds = UNMARKED;
    this.#revisions.forget();
    this.#rollback();
    return isMarked;
  }

  close(): void {
    if (this.#state === 'closed') return;
    this.rewind();
    this.#state = 'closed';
    this.#forgetStatements();
    try {
      // Checkpoint the WAL explicitly. SQLite checkpoints automatically when the file is closed, but the driver keeps
      // the file open until the last prepared statement is garbage-collected. If our checkpoint fails, SQLite recovers
      // the WAL when the database is next opened.
      if (!this.#readonly) this.#native.exec('PRAGMA wal_checkpoint(TRUNCATE)');
    } catch {
      // The disk is full or read-only. We can ignore the error, since the committed data is safe in the WAL.
    }
    this.#native.close();
  }

  #beginReading(): void {
    if (!this.#sharesReads || this.#state !== 'idle' || this.#bounds === MARKED) return;
    this.#guarded('reading', () => this.#native.exec('BEGIN'));
    this.#state = 'reading';
  }

  #endReading(): void {
    if (this.#state === 'reading') this.#rollback();
  }

  /** Rolls back, unless SQLite has already done so by itself after a failed write. */
  #rollback(cause?: unknown): void {
    if (this.#state === 'closed') return;
    this.#state = 'idle';
    if (this.#native.isTransaction) this.#guarded('writing', () => this.#native.exec(this.#bounds.rollback));
    else if (this.#bounds === MARKED) {
      this.#bounds = UNMARKED;
      throw lostMark(cause);
    }
  }

  /**
   * Runs `operation`, and converts any error into a `StorageError`.
   *
   * Some errors make SQLite roll back the open transaction by itself. After such an error, we reject the transaction's
   * remaining operations. They would otherwise run in autocommit mode, and each would be committed separately.
   */
  #guarded<T>(doing: string, operation: () => T): T {
    if (this.#state === 'closed')
      throw new StorageError('storage_misuse', `${this.path} is closed`, { path: this.path });
    if (this.#state === 'failed') {
      throw new StorageError(
        'storage_misuse',
        'an earlier write of this transaction failed: it can only be rolled back',
        { path: this.path },
      );
    }
    try {
      return operation();
    } catch (error) {
      // SQLite may have rolled back by itself.
      this.#revisions.forget();
      const storageError = toStorageError(error, this.path, doing);
      if (this.#state === 'transaction' && storageError.endsTransaction) this.#state = 'failed';
      if (storageError.code === 'storage_damaged') this.#onDamage?.(this.path);
      throw storageError;
    }
  }

  #forgetStatements(): void {
    for (const statement of this.#statements.values()) statement.finalize();
    this.#statements.clear();
  }

  #statement(sql: string): CachedStatement {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      if (this.#statements.size >= MAX_CACHED_STATEMENTS) this.#forgetStatements();
      statement = new CachedStatement(this.#native, sql);
      this.#statements.set(sql, statement);
    }
    if (statement.mayWrite) this.#revisions.noteWrite(sql);
    return statement;
  }
}
