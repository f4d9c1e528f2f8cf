import { rehearse, StorageError, type Database, type SqlParameter } from '../../common/storage/database.ts';
import { applyMigrations, type Migration } from '../../common/storage/migrations.ts';
import type { Mark } from './log-store.ts';
import { sealRecord, type SealedRecord, type Secrets, type Statement } from './record.ts';
import type { WorkingCopy } from './working-copy.ts';

/** Takes the records of a database. */
export interface RecordSink {
  readonly acknowledged: Mark;
  /** Called with each record, once the working copy has committed it. */
  add(record: SealedRecord): void;
}

/** The database of a leader. Each transaction that writes becomes a record, which the same transaction stores. */
export class LoggedDatabase implements Database {
  readonly path: string;
  readonly #copy: WorkingCopy;
  readonly #inner: Database;
  readonly #secrets: Secrets;
  readonly #sink: RecordSink;
  #tip: Mark;
  #statements: Statement[] = [];
  #isClosed = false;

  constructor(copy: WorkingCopy, secrets: Secrets, sink: RecordSink) {
    this.#copy = copy;
    this.#inner = copy.database;
    this.#secrets = secrets;
    this.#sink = sink;
    this.#tip = copy.tip;
    this.path = copy.database.path;
  }

  get tip(): Mark {
    return this.#tip;
  }

  get inTransaction(): boolean {
    return this.#inner.inTransaction;
  }

  get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined {
    return this.#inner.get(sql, ...parameters);
  }

  all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[] {
    return this.#inner.all(sql, ...parameters);
  }

  reading<T>(work: () => T): T {
    return this.#inner.reading(work);
  }

  run(sql: string, ...parameters: readonly SqlParameter[]): { readonly changes: number } {
    if (!this.inTransaction) return this.transaction(() => this.run(sql, ...parameters));
    try {
      const result = this.#inner.run(sql, ...parameters);
      this.#statements.push({ sql, parameters, outcome: result.changes });
      return result;
    } catch (error) {
      // The caller may go on, and a statement with `OR FAIL` keeps what it did before it failed.
      if (error instanceof StorageError && error.code === 'storage_constraint')
        this.#statements.push({ sql, parameters, outcome: 'refused' });
      throw error;
    }
  }

  execute(sql: string): void {
    if (!this.inTransaction) return this.transaction(() => this.execute(sql));
    this.#inner.execute(sql);
    this.#statements.push({ sql, parameters: [], outcome: 'script' });
  }

  migrate(component: string, migrations: readonly Migration[]): void {
    applyMigrations(this, component, migrations);
  }

  transaction<T>(work: () => T): T {
    return this.#isClosed ? rehearse(this.#inner, work) : this.#commit(work, false);
  }

  /** Writes a record without statements, which tells standbys that a snapshot is made here. */
  markSnapshot(): Mark {
    this.#commit(() => {}, true);
    return this.#tip;
  }

  /** The working copy stays open. Late writes of the stopped node are taken back, as if its process had ended. */
  close(): void {
    this.#isClosed = true;
  }

  #commit<T>(work: () => T, mayBeEmpty: boolean): T {
    let record: SealedRecord | undefined;
    const result = this.#inner.transaction(() => {
      const statements = (this.#statements = []);
      const result = work();
      if (statements.length === 0 && !mayBeEmpty) return result;
      record = sealRecord(this.#secrets, statements, this.#tip);
      this.#copy.wrote(record, this.#sink.acknowledged);
      return result;
    });
    if (record !== undefined) {
      this.#tip = { position: record.position, hash: record.hash };
      this.#sink.add(record);
    }
    return result;
  }
}
