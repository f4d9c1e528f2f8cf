import { randomUUID } from 'node:crypto';
import { Gate, GateClosedError } from '../../common/runtime/gate.ts';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { toStorageError } from '../../common/storage/errors.ts';
import { hasHadFunds, lastCommitOf, migrateLastCommit } from '../../common/storage/last-commit.ts';
import { RecordingDatabase } from '../../common/storage/recording-database.ts';
import { CommitFile, readCommitFile, writeCommitFile, type NotedCommit } from './commit-file.ts';

/**
 * Wraps a node's database. The wrapper assigns a number to each commit, and keeps the `is_running` flag set until
 * `close` is called.
 *
 * The node's `Gate` holds back outgoing messages until earlier commits are durable. Here a commit is durable as soon as
 * `transaction` returns, so the gate is normally open. After a disk failure, the gate closes and all further writes are
 * rejected. Retrying would be unsafe: once an fsync has failed, a later successful fsync does not prove that the data
 * is on disk.
 */
export class CountedDatabase extends RecordingDatabase {
  readonly gate: Gate = new Gate();
  readonly #file: CommitFile;
  /** What the commit file said of another database, whose place this one has taken. */
  readonly #displaced: NotedCommit | undefined;
  readonly #onFailure: (error: unknown) => void;
  #number: number;
  #failure: StorageError | undefined;
  #isClosed = false;

  constructor(inner: Database, nodeId: string, onFailure: (error: unknown) => void) {
    super(inner);
    this.#onFailure = onFailure;
    migrateLastCommit(inner);
    const last = lastCommitOf(inner);
    const databaseId = last?.database_id ?? randomUUID();
    const noted = readCommitFile(inner.path);
    this.#displaced = noted?.databaseId === databaseId ? undefined : noted;
    // The database id is stored both in the database and in a separate commit file. If the id is new, write it to the
    // commit file first. In the opposite order, a crash between the two writes would leave the id only in the database.
    // The next startup would then mistake the database for a copy from another data folder.
    if (databaseId !== last?.database_id) writeCommitFile(inner.path, { databaseId, number: 0 });
    const number = (this.#number = (last?.number ?? 0) + 1);
    const sql = 'UPDATE last_commit SET database_id = ?, node_id = ?, number = ?, is_running = 1';
    inner.run(sql, databaseId, nodeId, number);
    this.#file = new CommitFile(inner.path, { databaseId, number });
    // Checkpoint the WAL now, so that `is_running = 1` reaches the main database file. If somebody copies that file
    // from a running node and omits the WAL, the flag lets us recognize the incomplete copy.
    inner.get('PRAGMA wal_checkpoint(PASSIVE)');
  }

  transaction<T>(work: () => T): T {
    if (this.#failure !== undefined) throw this.#failure;
    let number = this.#number;
    let result: T;
    try {
      result = this.recording(work, (statements) => {
        if (statements.some(({ outcome }) => outcome !== 0))
          this.inner.run('UPDATE last_commit SET number = ?', (number += 1));
      });
    } catch (error) {
      // After a disk failure, reject all further writes. `storage_locked` is not a disk failure: it only means that
      // another program holds a lock on the database.
      if (error instanceof StorageError && error.endsTransaction && error.code !== 'storage_locked') this.#fail(error);
      throw error;
    }
    if (number > this.#number) this.#note(number);
    return result;
  }

  /** Records a clean shutdown, unless the disk has failed or a transaction is open. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    let restored: NotedCommit | undefined;
    try {
      if (this.#failure !== undefined || this.inTransaction) return;
      this.run('UPDATE last_commit SET is_running = 0');
      // A start without the database creates an empty one, and is then refused. The owner may put an old copy back next,
      // which only the earlier commit file reveals.
      if (this.#displaced !== undefined && !hasHadFunds(this.inner)) restored = this.#displaced;
    } finally {
      this.inner.close();
      this.#file.close();
    }
    if (restored !== undefined) writeCommitFile(this.path, restored);
  }

  protected kept(): [] {
    return [];
  }

  #note(number: number): void {
    this.#number = number;
    try {
      this.#file.note(number);
    } catch (error) {
      this.#fail(toStorageError(error, this.path, 'recording the last commit of'));
    }
  }

  #fail(error: StorageError): void {
    this.#failure = error;
    this.gate.close(new GateClosedError('storage_failed', 'the disk failed'));
    this.#onFailure(error);
  }
}
