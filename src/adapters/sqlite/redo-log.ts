/**
 * Reads the redo log that an earlier version has left beside its database if it was killed. The log has the transactions
 * that SQLite had not committed yet. A record is the length of its statements and a checksum, in four bytes each, and then
 * the statements (`statements.ts`).
 *
 * Each commit of SQLite stored a new *salt* as the database's `user_version`. The first checksum begins from the salt and
 * each further one from the one before, so the valid records are those that the database lacks. A salt of 0 says that
 * the database has no log. Damage in the middle of a log cannot be told from its end.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { AFTER_DAMAGE, damagedError, toStorageError } from '../../common/storage/errors.ts';
import { decodeStatements, runAgain, type Statement } from '../../common/storage/statements.ts';

const LOG_BYTES = 2 * 1_024 * 1_024;
const HEAD_BYTES = 8;
/** A shortened text begins with this character. Its pieces are joined by the separator. */
const [MARK, SEPARATOR] = ['\0', '"}'];

export const redoPathOf = (databasePath: string): string => `${databasePath}-redo`;

export const saltOf = (database: Database): number =>
  database.get<{ user_version: number }>('PRAGMA user_version')?.user_version ?? 0;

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
  const lastPieces = new Map<string, readonly string[]>();
  return records.flat().map((statement) => unshortened(statement, lastPieces));
}

/** A long text is a list of pieces. A number stands for a piece of what the same statement wrote to the same row before. */
function unshortened(statement: Statement, lastPieces: Map<string, readonly string[]>): Statement {
  const { sql, parameters } = statement;
  const place = parameters.findIndex((value) => typeof value === 'string' && value.startsWith(MARK));
  if (place === -1) return statement;
  const changes = JSON.parse(String(parameters[place]).slice(MARK.length)) as (string | number)[];
  const row = `${String(parameters[0])} ${sql}`;
  const pieces = changes.map((piece) => (typeof piece === 'string' ? piece : (lastPieces.get(row)?.[piece] ?? '')));
  lastPieces.set(row, pieces);
  return { ...statement, parameters: parameters.with(place, pieces.join(SEPARATOR)) };
}

/** Runs the statements of a log in the open transaction. Throws `StorageError` if they do not fit the database. */
export function redo(database: Database, statements: readonly Statement[]): void {
  const difference = runAgain(database, statements);
  if (difference === undefined) return;
  throw damagedError(database.path, `its redo log does not fit it: ${difference}`);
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
    database.execute('PRAGMA user_version = 0');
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
    `${path} lacks its last changes, since ${logPath} is ${content === undefined ? 'missing' : 'cut short'} (${AFTER_DAMAGE})`,
    { path },
  );
}
