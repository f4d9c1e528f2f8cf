import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { Gate, GateClosedError } from '../../common/runtime/gate.ts';
import { StorageError, type SqlParameter } from '../../common/storage/database.ts';
import { toStorageError } from '../../common/storage/errors.ts';
import { RecordingDatabase } from '../../common/storage/recording-database.ts';
import type { Statement } from '../../common/storage/statements.ts';
import type { ConnectedDatabase } from './connected-database.ts';
import { RedoLog, saltOf } from './redo-log.ts';

/** SQLite commits at most this long after a write. Other programs that read the file see the write only then. */
const BATCH_MS = 1_000;
/** A local disk syncs within this time. On a slower one, turns go on meanwhile. */
const QUICK_SYNC_MS = 2;
/** A salt is a positive 32-bit integer. */
const MAX_SALT = 2 ** 31 - 1;

/**
 * A database whose transactions neither wait for the disk nor rewrite pages. Each one is a savepoint in a long
 * transaction of SQLite, and a record in the redo log. `gate` opens when another thread has synced that record.
 *
 * After any failure of the disk, the gate closes and nothing more is written. SQLite may then have lost transactions
 * that were acknowledged, which only the next opening brings back.
 */
export class RedoDatabase extends RecordingDatabase {
  readonly gate = new Gate(QUICK_SYNC_MS);
  readonly #sqlite: ConnectedDatabase;
  readonly #onFailure: (error: unknown) => void;
  /** The first transaction makes the log, so a start that is refused before it changes no file. */
  #log: RedoLog | undefined;
  #salt = 0;
  /** Counts the transactions that wrote. */
  #position = 0;
  /** Runs while SQLite's transaction is open. */
  #batch: NodeJS.Timeout | undefined;
  #isSyncing = false;
  #failure: StorageError | undefined;
  #isClosed = false;

  constructor(sqlite: ConnectedDatabase, onFailure: (error: unknown) => void) {
    super(sqlite);
    this.#sqlite = sqlite;
    this.#onFailure = onFailure;
    // A savepoint keeps a copy of each page that it changes.
    sqlite.execute('PRAGMA temp_store = MEMORY');
  }

  // A read may have to write pages to make room in the cache, and SQLite may roll back if that fails.
  override get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined {
    return this.#watched(() => this.inner.get(sql, ...parameters));
  }

  override all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[] {
    return this.#watched(() => this.inner.all(sql, ...parameters));
  }

  transaction<T>(work: () => T): T {
    if (this.#failure !== undefined) throw this.#failure;
    // SQLite refuses this, which is no failure of the disk.
    if (this.#isClosed) return this.inner.transaction(work);
    const log = this.#log ?? this.#vital(() => this.#makeLog());
    if (this.#batch === undefined) this.#beginBatch();
    let written: readonly Statement[] = [];
    const result = this.#watched(() => this.recording(work, (statements) => void (written = statements)));
    if (written.length === 0) return result;
    // A record cannot be taken back, so it is written only when the savepoint can no longer be.
    this.gate.wrote(++this.#position);
    this.#vital(() => {
      if (!log.append(written)) this.#commitBatch();
      // Also after a commit, since the gate must not open within the caller's work.
      this.#sync(log);
    });
    return result;
  }

  /** Returns when all transactions are on the disk. Call it before another file is written that depends on them. */
  syncNow(): void {
    if (this.#failure !== undefined) throw this.#failure;
    const { path } = this;
    if (this.#isClosed || this.inTransaction)
      throw new StorageError('storage_misuse', `${path} is closed, or in a transaction`, { path });
    // A second sync of the log could miss an error that the running one gets.
    if (this.#batch !== undefined) this.#vital(() => this.#commitBatch());
  }

  /** Leaves a database that needs no log, unless the disk has failed or a transaction is open. */
  close(): void {
    if (this.#isClosed) return;
    try {
      // A commit would keep half of an open transaction. The log has all that came before it.
      if (this.inTransaction) this.gate.close(new GateClosedError('storage_failed', 'the database was closed'));
      else if (this.#failure === undefined && this.#log !== undefined) {
        if (this.#batch === undefined) this.#beginBatch();
        this.#commit(0);
        rmSync(this.#log.path, { force: true });
      }
    } catch (error) {
      this.#fail(toStorageError(error, this.path, 'closing'));
    }
    this.#isClosed = true;
    clearTimeout(this.#batch);
    this.#sqlite.close();
    if (!this.#isSyncing) this.#log?.close();
    this.#acknowledge(this.#position);
  }

  #makeLog(): RedoLog {
    this.#sqlite.mark();
    this.#expectOwnSalt();
    this.#log = new RedoLog(this.path);
    this.#commit(1 + randomInt(MAX_SALT));
    return this.#log;
  }

  #beginBatch(): void {
    this.#sqlite.mark();
    this.#batch = setTimeout(() => {
      try {
        this.#commitBatch();
      } catch (error) {
        this.#fail(toStorageError(error, this.path, 'writing'));
      }
    }, BATCH_MS).unref();
    this.#expectOwnSalt();
  }

  #expectOwnSalt(): void {
    if (saltOf(this) === this.#salt) return;
    const { path } = this;
    throw this.#fail(new StorageError('storage_locked', `another program has written to ${path}`, { path }));
  }

  #commitBatch(): void {
    this.#commit((this.#salt % MAX_SALT) + 1);
  }

  #commit(salt: number): void {
    clearTimeout(this.#batch);
    this.#batch = undefined;
    this.#sqlite.keep(`PRAGMA user_version = ${salt}`);
    this.#log?.restart(salt);
    this.#salt = salt;
  }

  /** One sync runs at a time, since Linux reports a failed write to only one of several. */
  #sync(log: RedoLog): void {
    if (this.#isSyncing) return;
    this.#isSyncing = true;
    const position = this.#position;
    log.sync((error) => {
      this.#isSyncing = false;
      if (this.#isClosed) return log.close();
      if (error !== undefined) return void this.#fail(error);
      if (this.#position > position) this.#sync(log);
      this.#acknowledge(position);
    });
  }

  /** An output that throws has not left, so none may leave after it. The next start repeats them. */
  #acknowledge(position: number): void {
    try {
      this.gate.acknowledge(position);
    } catch (error) {
      this.#fail(error, 'an output failed');
    }
  }

  /** Runs an operation after whose failure, of whatever kind, the log may lack something that the tables have. */
  #vital<T>(operation: () => T): T {
    try {
      return operation();
    } catch (error) {
      throw this.#fail(toStorageError(error, this.path, 'writing'));
    }
  }

  #watched<T>(operation: () => T): T {
    try {
      return operation();
    } catch (error) {
      if (error instanceof StorageError && error.endsTransaction) this.#fail(error);
      throw error;
    }
  }

  #fail<Failure>(error: Failure, cause = 'the disk failed'): Failure {
    if (this.#failure !== undefined) return error;
    this.#failure = toStorageError(error, this.path, 'writing');
    clearTimeout(this.#batch);
    this.gate.close(new GateClosedError('storage_failed', cause));
    this.#onFailure(error);
    return error;
  }
}
