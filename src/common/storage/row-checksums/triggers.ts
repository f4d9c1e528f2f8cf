import type { Database } from '../database.ts';

export const TRIGGER_PREFIX = 'checksum_';

export const namesOf = (database: Database, sql: string, ...parameters: readonly string[]): string[] =>
  database.all<{ name: string }>(sql, ...parameters).map(({ name }) => name);

export const triggersOf = (database: Database, column: 'name' | 'sql' = 'name'): string[] =>
  namesOf(
    database,
    `SELECT ${column} AS name FROM sqlite_schema WHERE type = 'trigger' AND name GLOB '${TRIGGER_PREFIX}*'`,
  );

/** Removes all checksums and their triggers. Must be called within a transaction. */
export function dropChecksums(database: Database): void {
  const drops = triggersOf(database).map((name) => `DROP TRIGGER ${name};`);
  if (drops.length > 0) database.execute(`${drops.join('')} DELETE FROM row_checksums; DELETE FROM changed_rows;`);
}
