/**
 * Runs as a thread, and gives a node that has stopped a long history: copies of its own rows, one on each earlier day.
 * It knows only the columns of hashes and times, so it works with each version's form of the rows.
 */
import { closeSync, fsyncSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { workerData } from 'node:worker_threads';
import { connectNative } from '../../../../src/adapters/sqlite/native-connection.ts';
import { DATABASE_FILE } from '../../../../src/daemon/data-files.ts';
import { IDS_PER_MS } from '../../../../src/lightning/feed/money-feed.ts';

export interface Multiplying {
  readonly dataDir: string;
  /** The real rows count as one copy. */
  readonly copies: number;
}

const DAY_MS = 86_400_000;
/** Each table names its payments in this column. */
const HASH_COLUMNS: Readonly<Record<string, string>> = {
  payments: 'payment_hash',
  payment_parts: 'payment_hash',
  invoices: 'payment_hash',
  invoice_channels: 'payment_hash',
  feed_events: 'subject',
};

/** Returns the SQL for a column's value in the copy that is so many days old. */
function valueOf(table: string, column: string, days: number): string {
  if (days === 0) return column;
  // A hash changes in the same way in all tables, so the rows of a payment still belong together.
  if (column === HASH_COLUMNS[table]) return `unhex(printf('%08x', ${days}) || substr(hex(${column}), 9))`;
  if (table === 'feed_events' && column === 'id') return `id - ${days} * ${DAY_MS} * ${IDS_PER_MS}`;
  return column.endsWith('_ms') ? `${column} - ${days * DAY_MS}` : column;
}

const { dataDir, copies } = workerData as Multiplying;
const path = join(dataDir, DATABASE_FILE);
const database = connectNative(path);
database.exec(`PRAGMA journal_mode = OFF; PRAGMA foreign_keys = OFF; PRAGMA temp_store = MEMORY; BEGIN;
  CREATE TEMP TABLE hashes AS SELECT payment_hash FROM payments UNION SELECT payment_hash FROM invoices`);
const tables = Object.entries(HASH_COLUMNS).map(([table, hash]) => {
  // The real rows go in again after the others, since they are the newest. Triggers keep the totals right.
  const own = `FROM ${table} WHERE +${hash} IN hashes`;
  database.exec(`CREATE TEMP TABLE real_${table} AS SELECT * ${own}; DELETE ${own}`);
  const columns = database.prepare('SELECT name FROM pragma_table_info(?)').all(table) as [string][];
  return { table, columns: columns.flat() };
});
for (let days = copies - 1; days >= 0; days--) {
  for (const { table, columns } of tables) {
    const values = columns.map((column) => valueOf(table, column, days));
    database.exec(`INSERT OR FAIL INTO ${table} SELECT ${values.join(', ')} FROM real_${table}`);
  }
}
database.exec('COMMIT; PRAGMA journal_mode = WAL');
database.close();
// Otherwise the node's first sync would pay for these writes.
const file = openSync(path, 'r+');
fsyncSync(file);
closeSync(file);
