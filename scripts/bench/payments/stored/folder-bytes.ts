import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { connectNative } from '../../../../src/adapters/sqlite/native-connection.ts';
import { DATABASE_FILE } from '../../../../src/daemon/data-files.ts';
import { sum } from '../../shared/figures.ts';

/** `dbstat` has every page that is in use, also those that are still in the write-ahead log. */
const BYTES_BY_TABLE = `SELECT COALESCE(tbl_name, name), SUM(pgsize) FROM dbstat LEFT JOIN sqlite_schema USING (name)
  WHERE aggregate = TRUE GROUP BY 1`;

/** Returns the bytes in the data folder of a node that has stopped: of each table with its indexes, and of other files. */
export function folderBytes(dataDir: string): Map<string, number> {
  const others = readdirSync(dataDir, { recursive: true, encoding: 'utf8' })
    .filter((name) => !['', '-wal', '-shm'].some((suffix) => name === DATABASE_FILE + suffix))
    .map((name) => statSync(join(dataDir, name)))
    .filter((entry) => entry.isFile());
  const database = connectNative(join(dataDir, DATABASE_FILE));
  try {
    const tables = database.prepare(BYTES_BY_TABLE).all() as [string, bigint][];
    const bytes = new Map(tables.map(([name, size]) => [name, Number(size)]));
    return bytes.set('other files', sum(others.map(({ size }) => size)));
  } finally {
    database.close();
  }
}
