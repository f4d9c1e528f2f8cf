/**
 * Keeps startup fast. In a large file, only the small tables are checked at startup, and `checkInBackground` checks the
 * rest.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { StorageError, type Database } from '../../common/storage/database.ts';

/** Files up to this size are checked in full at startup, which takes up to about 30 ms. */
const SMALL_FILE_BYTES = 4 * 1_024 * 1_024;
const SMALL_TABLE_BYTES = 256 * 1_024;

export type Check = 'quick_check' | 'integrity_check';

const notePathOf = (path: string): string => `${path}.needs-check`;
export const progressPathOf = (path: string): string => `${path}.checked`;

/** Leaves a marker file, so that the whole database is checked at the next startup. */
export function noteDamage(path: string): void {
  try {
    writeFileSync(notePathOf(path), '', { mode: 0o600 });
  } catch {
    // The disk is full or failing. We can do without the marker, since a later check will find the damage again.
  }
}

/**
 * Removes the marker left by `noteDamage`. Call this once the database has passed its startup checks or was rebuilt.
 */
export function forgetDamage(path: string): void {
  if (!existsSync(notePathOf(path))) return;
  for (const each of [progressPathOf(path), notePathOf(path)]) rmSync(each, { force: true });
}

const pragmaOf = (database: Database, pragma: string): unknown =>
  Object.values(database.get(`PRAGMA ${pragma}`) ?? {})[0];

export const isSmall = (database: Database): boolean =>
  Number(pragmaOf(database, 'page_count')) * Number(pragmaOf(database, 'page_size')) <= SMALL_FILE_BYTES;

/**
 * Returns true if the whole file must be checked at startup, either because the file is small or because it shows signs
 * of damage. `isLiveSound` is an optional extra check, and returns false if it suspects damage.
 */
export function needsWholeCheck(database: Database, check: Check, isLiveSound = (): boolean => true): boolean {
  // We always check `sqlite_schema`, because that also makes SQLite check its list of free pages. If that list were
  // damaged, the next write would spread the damage.
  const isSound = ({ name }: { name: string }): boolean => pragmaOf(database, `${check}("${name}")`) === 'ok';
  const sql = `SELECT 'sqlite_schema' AS name UNION ALL SELECT name FROM sqlite_schema t
    WHERE type = 'table' AND (SELECT 1 FROM dbstat WHERE name = t.name LIMIT 1 OFFSET ?) IS NULL`;
  try {
    if (existsSync(notePathOf(database.path)) || isSmall(database)) return true;
    const pages = SMALL_TABLE_BYTES / Number(pragmaOf(database, 'page_size'));
    return !database.reading(() => database.all<{ name: string }>(sql, pages).every(isSound) && isLiveSound());
  } catch (error) {
    // Treat a storage error as a sign of damage. The check of the whole file will report the details.
    if (error instanceof StorageError) return true;
    throw error;
  }
}
