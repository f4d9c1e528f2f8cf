import type { Database } from './database.ts';
import { damagedError, StorageError } from './errors.ts';

/**
 * Describes one step of a component's schema. Its name and statements must never change, since they have run on real
 * data.
 */
export interface Migration {
  readonly name: string;
  readonly sql: string;
}

/**
 * Runs a component's pending migrations in one transaction. Throws `StorageError` `storage_newer` if an applied
 * migration is not at the same position in the list.
 */
export function applyMigrations(database: Database, component: string, migrations: readonly Migration[]): void {
  if (isUpToDate(database, component, migrations)) return;
  database.transaction(() => {
    database.execute(
      `CREATE TABLE IF NOT EXISTS migrations (
         component TEXT NOT NULL, sequence INTEGER NOT NULL, name TEXT NOT NULL, PRIMARY KEY (component, sequence)
       ) STRICT`,
    );
    // Another process may have migrated since `isUpToDate` looked.
    const applied = appliedNames(database, component).length;
    for (const [sequence, migration] of migrations.entries()) {
      if (sequence < applied) continue;
      database.execute(migration.sql);
      database.run(
        'INSERT INTO migrations (component, sequence, name) VALUES (?, ?, ?)',
        component,
        sequence,
        migration.name,
      );
    }
  });
}

/**
 * Returns true if all migrations have been applied. This only reads, so that a read-only connection can open a database
 * that is up to date.
 */
function isUpToDate(database: Database, component: string, migrations: readonly Migration[]): boolean {
  const applied = appliedNames(database, component);
  for (const [sequence, bytes] of applied.entries()) {
    const known = migrations[sequence]?.name;
    if (known !== undefined && isNameOf(bytes, known)) continue;
    const name = new TextDecoder().decode(bytes);
    throw new StorageError(
      'storage_newer',
      `${database.path} was written by a newer version: ${component} migration ${sequence} is '${name}', ` +
        `known here: ${known === undefined ? 'none' : `'${known}'`} (use that version of Runnel, or a later one)`,
      { path: database.path, component, sequence, name },
    );
  }
  return applied.length === migrations.length;
}

/**
 * Tolerates one flipped bit in the name. Such damage is harmless, and rejecting the database would force all channels
 * to close.
 */
function isNameOf(stored: Uint8Array, name: string): boolean {
  const bytes = new TextEncoder().encode(name);
  const [flips = 0, ...more] = bytes.map((byte, at) => byte ^ (stored[at] ?? 0)).filter((each) => each !== 0);
  return stored.length === bytes.length && more.length === 0 && (flips & (flips - 1)) === 0;
}

function appliedNames(database: Database, component: string): Uint8Array[] {
  const table = database.get("SELECT name FROM sqlite_schema WHERE type = 'table' AND name = 'migrations'");
  if (table === undefined) return [];
  const sql = 'SELECT sequence, CAST(name AS BLOB) AS bytes FROM migrations WHERE component = ? ORDER BY sequence';
  const rows = database.all<{ sequence: number; bytes: Uint8Array }>(sql, component);
  const missing = rows.findIndex(({ sequence }, at) => sequence !== at);
  if (missing >= 0) throw damagedError(database.path, `its migrations table lacks number ${missing} of ${component}`);
  return rows.map((row) => row.bytes);
}
