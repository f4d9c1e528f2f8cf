/**
 * Reads the legacy redo log. Older versions of Runnel leave this log beside the database when their process is killed.
 * The log contains the transactions that were not yet committed to SQLite. Each record has a 4-byte length, a 4-byte
 * checksum, and the encoded statements (`statements.ts`).
 *
 * With each SQLite commit, the older versions stored a new *salt* as the database's `user_version`. The salt seeds the
 * first record's checksum, and each checksum seeds the next. As a result, a record is valid only if it was written
 * after the last SQLite commit. A salt of 0 means that there is no log. A damaged record is indistinguishable from the
 * end of the log.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { AFTER_DAMAGE, damagedError, toStorageError } from '../../common/storage/errors.ts';
import { decodeStatements, runAgain, type Statement } from '../../common/storage/statements.ts';

const LOG_BYTES = 2 * 1_024 * 1_024;
const HEAD_BYTES = 8;
/**
 * The redo log may store a SQL text parameter as a delta from the parameter's previous value. Such a delta starts with
 * `MARK`, followed by a list of pieces. Each piece is either literal text or a reference into the previous value. The
 * function `unshortened` resolves the references and joins the pieces with `SEPARATOR`.
 */
const [MARK, SEPARATOR] = ['\0', '"}'];

export const redoPathOf = (databasePath: string): string => `${databasePath}-redo`;

export const saltOf = (database: Database): number =>
  database.get<{ user_version: number }>('PRAGMA user_version')?.user_version ?? 0;

/** Returns the logged statements that are not in the database yet. Throws `StorageError` if the log is missing. */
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

/**
 * Expands the statement's delta-encoded text parameter, if there is one.
 *
 * Such a parameter is encoded relative to its previous value: the text that the same SQL statement last wrote to the
 * same row. The encoding is a list of pieces. Each piece is either a literal string, or the index of a piece to copy
 * from the previous value. `lastPieces` holds the pieces of the previous values.
 */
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

/**
 * Replays logged statements in the open transaction. Throws `StorageError` if a statement's outcome differs from the
 * logged outcome.
 */
export function redo(database: Database, statements: readonly Statement[]): void {
  const difference = runAgain(database, statements);
  if (difference === undefined) return;
  throw damagedError(database.path, `its redo log does not match the database: ${difference}`);
}

/** Replays and commits the redo log of a crashed process, and then removes the log. */
export function recover(database: Database): void {
  // The database stores a salt for the redo log's checksums. The salt is reset to 0 once the log is no longer needed.
  // If the salt is 0 but the log file still exists, the previous process may have been killed before the reset was
  // durable. We therefore commit the reset again before we delete the file.
  if (saltOf(database) === 0 && !existsSync(redoPathOf(database.path))) return;
  database.transaction(() => {
    // The database stores the checksum salt of the redo log. Read the salt again, since another process may have
    // changed it while we waited for the write lock.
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
