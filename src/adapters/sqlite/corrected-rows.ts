/**
 * Reads the rows of a damaged file for its repaired copy, and corrects those that have one flipped bit. Such a bit can break
 * a constraint or the order of a table, so this must happen before the copy, and must not look any row up by its key.
 */
import { crcOf } from '../../common/storage/checksum.ts';
import type { Database, SqlValue } from '../../common/storage/database.ts';
import { LAZY, type CoveredTable } from '../../common/storage/row-checksums/covered-table.ts';
import { MAX_ORPHANS, originalOf } from '../../common/storage/row-checksums/find-damage.ts';
import { bytesOf, cellsIn, selectionOf, type Cell } from '../../common/storage/row-checksums/flipped-bit.ts';
import { namesOf } from '../../common/storage/row-checksums/triggers.ts';
import type { Statement } from '../../common/storage/statements.ts';
import { hasRowid } from './file-damage.ts';

const PAGE_ROWS = 1_000;

/** Returns undefined if every checksum of the table has its row, so that the ordinary dump will do. */
export function correctedRows(database: Database, table: CoveredTable): Iterable<Statement> | undefined {
  const checksums = new Set(checksumsOf(database, table));
  const orphans = new Set(checksums);
  for (const { bytes } of scan(database, table, `${table.bytes} AS bytes`, table.isCovered()))
    orphans.delete(crcOf((bytes as Uint8Array | null) ?? ''));
  return orphans.size === 0 ? undefined : inserts(database, table, checksums, [...orphans].slice(0, MAX_ORPHANS));
}

/** Returns true if the rows and the checksums of a table belong together, apart from one flipped bit. */
export function hasAllCoveredRows(database: Database, table: CoveredTable): boolean {
  // Among 100,000 rows, two are likely to have the same checksum.
  const unused = Map.groupBy(checksumsOf(database, table), (checksum) => checksum);
  const sql = `SELECT ${selectionOf(table.columns)} FROM ${table.name} t NOT INDEXED WHERE +${table.isCovered()}`;
  const unmatched = database
    .all<Record<string, SqlValue>>(sql)
    .map((values) => cellsIn(values, table.columns.length))
    .filter((cells) => unused.get(crcOf(bytesOf(cells)))?.pop() === undefined);
  const orphans = [...unused.values()].flat();
  if (unmatched.length !== orphans.length || orphans.length > 1) return false;
  return unmatched.every((cells) => orphans.some((checksum) => originalOf(cells, checksum) !== undefined));
}

function checksumsOf(database: Database, { name }: CoveredTable): number[] {
  const sql = 'SELECT checksum FROM row_checksums WHERE +list IN (?, ?)';
  return database.all<{ checksum: number }>(sql, name, name + LAZY).map(({ checksum }) => checksum);
}

/** A table without a rowid is read at once, since a row that is out of order would make us skip others. */
function* scan(
  database: Database,
  table: CoveredTable,
  columns: string,
  where: string,
): Generator<Record<string, SqlValue>> {
  // SQLite ignores NOT INDEXED for a table without a rowid.
  if (!hasRowid(database, table.name))
    return yield* database.all<Record<string, SqlValue>>(`SELECT ${columns} FROM ${table.source} WHERE +${where}`);
  const from = `FROM ${table.name} t NOT INDEXED WHERE +${where}`;
  const sql = `SELECT t.rowid AS rowid_sat, ${columns} ${from} AND t.rowid > ? ORDER BY t.rowid LIMIT ${PAGE_ROWS}`;
  for (let after: SqlValue | undefined = -(2n ** 63n); after !== undefined;) {
    const rows: Record<string, SqlValue>[] = database.all(sql, after);
    yield* rows;
    after = rows.at(-1)?.rowid_sat;
  }
}

function* inserts(
  database: Database,
  table: CoveredTable,
  checksums: ReadonlySet<number>,
  orphans: readonly number[],
): Generator<Statement> {
  const own = namesOf(database, 'SELECT name FROM pragma_table_info(?)', table.name);
  const columns = [...table.columns, ...own.filter((name) => !table.columns.includes(name))];
  // An INTEGER PRIMARY KEY is the rowid, and may be the column that is corrected.
  const alias = "SELECT 1 FROM pragma_table_info(?) WHERE pk AND type = 'INTEGER'";
  const keepsRowid = hasRowid(database, table.name) && (table.key.length > 1 || !database.get(alias, table.name));
  const names = [...columns.map((name) => `"${name}"`), ...(keepsRowid ? ['rowid'] : [])].join();
  for (const values of scan(database, table, `${table.isCovered()} AS is_covered, ${selectionOf(columns)}`, '1')) {
    const stored = cellsIn(values, columns.length);
    const covered = stored.slice(0, table.columns.length);
    const isSound = values.is_covered !== 1 || checksums.has(crcOf(bytesOf(covered)));
    const original = isSound ? undefined : orphans.map((checksum) => originalOf(covered, checksum)).find(Boolean);
    const cells: Cell[] = [...(original ?? covered), ...stored.slice(covered.length)];
    const places = cells.map(({ type }) => (type === 'null' ? 'NULL' : `CAST(ifnull(?, x'') AS ${type})`));
    const rowid = keepsRowid ? [values.rowid_sat] : [];
    yield {
      sql: `INSERT INTO ${table.name} (${names}) VALUES (${[...places, ...rowid.map(() => '?')].join()})`,
      parameters: [...cells.flatMap(({ type, bytes }) => (type === 'null' ? [] : [bytes])), ...rowid],
      outcome: 1,
    };
  }
}
