/**
 * Loads the dump of a damaged database into its repaired copy. A flipped bit can give two rows the same key. A node that
 * does not start misses its deadlines, so the copy leaves out one row rather than fail.
 */
import type { Database, StorageError } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import type { CoveredTable, CoveredTables } from '../../common/storage/row-checksums/covered-table.ts';
import { dropChecksums } from '../../common/storage/row-checksums/triggers.ts';
import { decodeStatements, runAgain, type Statement } from '../../common/storage/statements.ts';
import { hasAllCoveredRows } from './corrected-rows.ts';

const UNIQUE_INDEXES = `SELECT t.sql AS definition, i.sql FROM sqlite_schema t JOIN sqlite_schema i ON i.tbl_name = t.name
  WHERE t.type = 'table' AND i.sql GLOB 'CREATE UNIQUE INDEX *'`;

/**
 * Returns the name of the table that lacks a row, if any. Throws `StorageError` if a second row breaks a constraint, or
 * if the missing row has a checksum.
 */
export function loadCopy(
  database: Database,
  copy: Database,
  chunks: Iterable<Uint8Array>,
  tables: CoveredTables | undefined,
): string | undefined {
  const unique = database.all<{ definition: string; sql: string }>(UNIQUE_INDEXES);
  const refusal = (): StorageError => damagedError(database.path, 'one of its tables has an invalid row');
  let short: string | undefined;
  let covered: CoveredTable | undefined;
  const run = (statement: Statement): void => {
    // A unique index is created before its rows, since it could not be created over two equal keys.
    if (unique.some(({ sql }) => sql === statement.sql)) return;
    const failure = runAgain(copy, [statement]);
    for (const { definition, sql } of unique) if (definition === statement.sql) copy.execute(sql);
    if (failure === undefined) return;
    const table = /^INSERT INTO "?(\w+)/.exec(statement.sql)?.[1];
    // Without `last_commit`, the node could not tell an old copy of the database.
    if (short !== undefined || table === undefined || table === 'last_commit') throw refusal();
    short = table;
    covered = tables?.names().includes(table) ? tables.get(table) : undefined;
    if (covered !== undefined) insertIfCovered(copy, covered, statement);
  };
  copy.run('PRAGMA foreign_keys = OFF');
  for (const chunk of chunks) copy.transaction(() => decodeStatements(chunk).forEach(run));
  if (covered !== undefined && !hasAllCoveredRows(copy, covered)) throw refusal();
  // The flipped bit is in a checksum, so the rows are sound. The start gives them new checksums.
  if (short === 'row_checksums') copy.transaction(() => dropChecksums(copy));
  return short;
}

/** Lets a row on which funds depend replace a mere record that has the same key. */
function insertIfCovered(copy: Database, table: CoveredTable, insert: Statement): void {
  const sql = `SELECT count(*) AS total FROM ${table.name} t WHERE ${table.isCovered()}`;
  const count = (): number => copy.get<{ total: number }>(sql)?.total ?? 0;
  const before = count();
  copy.execute('SAVEPOINT replacing');
  runAgain(copy, [{ ...insert, sql: insert.sql.replace('INSERT', 'INSERT OR REPLACE') }]);
  copy.execute(`${count() > before ? '' : 'ROLLBACK TO replacing;'} RELEASE replacing`);
}
