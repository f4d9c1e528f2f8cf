/**
 * Keeps the transactions that SQLite has not committed yet in a file beside the database. A record is the length of its
 * statements and a checksum, in four bytes each, and then the statements (`statements.ts`).
 *
 * The file is overwritten from its start after each commit of SQLite. That commit stores a new *salt* as the database's
 * `user_version`. The first checksum begins from the salt and each further one from the one before, so the valid records
 * are exactly those that the database lacks. A salt of 0 says that the database has no log.
 */
import { closeSync, existsSync, fdatasync, fdatasyncSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { toStorageError } from '../../common/storage/errors.ts';
import { decodeStatements, encodedParts, runAgain, type Statement } from '../../common/storage/statements.ts';
import { syncFolder } from '../files/files.ts';
import { TextChanges } from './text-changes.ts';

/** The pages that so many bytes of statements change fit SQLite's cache. */
const LOG_BYTES = 2 * 1_024 * 1_024;
const HEAD_BYTES = 8;
const EMPTY_HEAD = new Uint8Array(HEAD_BYTES);
/** No write is larger. Linux caches a file in pieces as large as the writes, and a later change dirties a whole piece. */
const BLOCK_BYTES = 4_096;

export const redoPathOf = (databasePath: string): string => `${databasePath}-redo`;

export const saltOf = (database: Database): number =>
  database.get<{ user_version: number }>('PRAGMA user_version')?.user_version ?? 0;

export const storeSalt = (database: Database, salt: number): void => database.execute(`PRAGMA user_version = ${salt}`);

export class RedoLog {
  readonly path: string;
  readonly #file: number;
  #end = 0;
  #checksum = 0;
  #texts = new Map<string, number>();
  #changes = new TextChanges();

  /** Makes the file at its full size, so that a sync has nothing to tell the file system but the data. */
  constructor(databasePath: string) {
    this.path = redoPathOf(databasePath);
    this.#file = this.#guarded(() => openSync(this.path, 'w', 0o600));
    try {
      const zeros = new Uint8Array(BLOCK_BYTES);
      for (let at = 0; at < LOG_BYTES; at += BLOCK_BYTES) this.#write(zeros, at);
      this.#guarded(() => fdatasyncSync(this.#file));
      this.#guarded(() => syncFolder(dirname(this.path)));
    } catch (error) {
      this.close();
      rmSync(this.path, { force: true });
      throw error;
    }
  }

  /** Forgets all records. The database must hold them and the new salt on the disk. */
  restart(salt: number): void {
    this.#end = 0;
    this.#checksum = salt;
    this.#texts = new Map();
    this.#changes = new TextChanges();
  }

  /** Returns false if the log has no room. After that or an error, it takes no record before `restart`. */
  append(statements: readonly Statement[]): boolean {
    const shortened = statements.map((statement) => this.#changes.shorten(statement));
    const record = Buffer.concat([EMPTY_HEAD, ...encodedParts(shortened, this.#texts)]);
    if (this.#end + record.length > LOG_BYTES) return false;
    this.#checksum = crc32(record.subarray(HEAD_BYTES), this.#checksum);
    record.writeUInt32BE(record.length - HEAD_BYTES, 0);
    record.writeUInt32BE(this.#checksum, 4);
    this.#write(record, this.#end);
    this.#end += record.length;
    return true;
  }

  /** Calls back once the records up to now are on the disk. Another thread waits for that. */
  sync(done: (error: StorageError | undefined) => void): void {
    fdatasync(this.#file, (error) => done(error === null ? undefined : toStorageError(error, this.path, 'writing')));
  }

  close(): void {
    closeSync(this.#file);
  }

  #write(bytes: Uint8Array, at: number): void {
    // On a full disk `writeSync` writes a part and reports no error, until it is called for the rest.
    this.#guarded(() => {
      for (let done = 0; done < bytes.length;) {
        const length = Math.min(bytes.length - done, BLOCK_BYTES - ((at + done) % BLOCK_BYTES));
        done += writeSync(this.#file, bytes, done, length, at + done);
      }
    });
  }

  #guarded<T>(operation: () => T): T {
    try {
      return operation();
    } catch (error) {
      throw toStorageError(error, this.path, 'writing');
    }
  }
}

/** Returns the statements that the database with this salt lacks. Throws `StorageError` if its log is missing. */
export function readRedoLog(databasePath: string, salt: number): Statement[] {
  const file = contentOf(databasePath);
  const records: Statement[][] = [];
  const texts: string[] = [];
  for (let at = 0, checksum = salt; at + HEAD_BYTES < file.length;) {
    const bytes = file.subarray(at + HEAD_BYTES, at + HEAD_BYTES + file.readUInt32BE(at));
    checksum = crc32(bytes, checksum);
    if (bytes.length === 0 || checksum !== file.readUInt32BE(at + 4)) break;
    records.push(decodeStatements(bytes, texts));
    at += HEAD_BYTES + bytes.length;
  }
  const changes = new TextChanges();
  return records.flat().map((statement) => changes.restore(statement));
}

/** Runs the statements of a log in the open transaction. Throws `StorageError` if they do not fit the database. */
export function redo(database: Database, statements: readonly Statement[]): void {
  const difference = runAgain(database, statements);
  if (difference === undefined) return;
  const { path } = database;
  throw new StorageError('storage_damaged', `${redoPathOf(path)} does not fit ${path}: ${difference}`, { path });
}

/** Commits what a process that ended without warning has left in the log, and removes the log. */
export function recover(database: Database): void {
  // A process that was killed within its last commit may have left a salt of 0 that is not on the disk yet. Its log may
  // go only after another commit.
  if (saltOf(database) === 0 && !existsSync(redoPathOf(database.path))) return;
  database.transaction(() => {
    // Another process may have committed while this one waited for the lock.
    const salt = saltOf(database);
    if (salt !== 0) redo(database, readRedoLog(database.path, salt));
    storeSalt(database, 0);
  });
  rmSync(redoPathOf(database.path), { force: true });
}

function contentOf(path: string): Buffer {
  const logPath = redoPathOf(path);
  let content: Buffer | undefined;
  try {
    content = readFileSync(logPath);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw toStorageError(error, logPath, 'reading');
  }
  if (content?.length === LOG_BYTES) return content;
  throw new StorageError(
    'storage_damaged',
    `${path} lacks its last changes, since ${logPath} is ${content === undefined ? 'missing' : 'cut short'} (put that ` +
      'file back beside it; if it is lost, restore the node from its seed and channel.backup)',
    { path },
  );
}
