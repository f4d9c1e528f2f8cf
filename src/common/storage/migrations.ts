import type { Database } from './database.ts';
import { damagedError, StorageError } from './errors.ts';
import { dropChecksums } from './row-checksums/triggers.ts';

/**
 * One change to a component's schema. Never edit the name or SQL of an existing migration, since it has already been
 * applied to real databases.
 */
export interface Migration {
  readonly name: string;
  readonly sql: string;
}

/**
 * Runs a component's pending migrations in one transaction. The migrations already applied to the database must match
 * the start of `migrations`. Otherwise, this function throws a `StorageError` with the code `storage_newer`.
 */
export function applyMigrations(database: Database, component: string, migrations: readonly Migration[]): void {
  if (isUpToDate(database, component, migrations)) return;
  database.transaction(() => {
    database.execute(
      `CREATE TABLE IF NOT EXISTS migrations (
         component TEXT NOT NULL, sequence INTEGER NOT NULL, name TEXT NOT NULL, PRIMARY KEY (component, sequence)
       ) STRICT`,
    );
    // A migration may change any row or column. The node computes the checksums again afterwards.
    dropChecksums(database);
    // Count the applied migrations again, since another process may have applied more after the `isUpToDate` check.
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
 * Returns true if all migrations have been applied. This check writes nothing, so an up-to-date database can be opened
 * with a read-only connection.
 */
export function isUpToDate(database: Database, component: string, migrations: readonly Migration[]): boolean {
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
 * Returns true if the `stored` migration name equals `name`, or differs by a single bit. One corrupted bit in a
 * migration's name is harmless. If we treated it as a mismatch, the node would refuse to open the database, and all
 * channels would have to be closed.
 */
function isNameOf(stored: Uint8Array, name: string): boolean {
  const bytes = new TextEncoder().encode(name);
  const [flips = 0, ...more] = bytes.map((byte, at) => byte ^ (stored[at] ?? 0)).filter((each) => each !== 0);
  return stored.length === bytes.length && more.length === 0 && (flips & (flips - 1)) === 0;
}

function appliedNames(database: Database, component: string): Uint8Array[] {
  const table = database.get("SELECT name FROM sqlite_schema WHERE type = 'table' AND name = 'migrations'");
  if (table === undefined) return [];
  // A flipped bit in the component must not hide a migration, which would then run a second time.
  const sql = `SELECT sequence, CAST(component AS BLOB) AS owner, CAST(name AS BLOB) AS bytes FROM migrations
    WHERE length(CAST(component AS BLOB)) = length(CAST(? AS BLOB)) ORDER BY sequence`;
  const rows = database
    .all<{ sequence: number; owner: Uint8Array; bytes: Uint8Array }>(sql, component)
    .filter(({ owner }) => isNameOf(owner, component));
  const missing = rows.findIndex(({ sequence }, at) => sequence !== at);
  if (missing >= 0) throw damagedError(database.path, `its migrations table lacks number ${missing} of ${component}`);
  return rows.map((row) => row.bytes);
}
