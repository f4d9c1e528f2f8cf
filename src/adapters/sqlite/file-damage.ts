/** Tells from SQLite's integrity check what is damaged in a file, and whether a copy of its tables can repair it. */
import { StorageError, type Database } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';

/** The tables that the node can repopulate: the network graph, liquidity estimates and exchange rates. */
export const CACHE = /\b(gossip_\w+|liquidity|liquidity_nodes|rates)\b/;
const MAX_FINDINGS = 1_000_000;

export interface Damage {
  /** The first problem reported by SQLite's integrity check. */
  readonly finding: string;
  readonly isCacheHit: boolean;
  readonly isJournalHit: boolean;
  /** The tables whose only damage is a rowid that is out of order. */
  readonly disordered: readonly string[];
  /** True if a page belongs to no table or index. An outdated page can cause this, and a copy would then lack rows. */
  readonly hasUnusedPage?: boolean;
}

interface Tree {
  readonly root: number;
  readonly type: string;
  readonly name: string;
  /** The table itself, or the table of an index. */
  readonly owner: string;
}

/**
 * Describes the database's damage, or returns undefined if there is none. Throws `StorageError` if the damage cannot be
 * repaired.
 */
export function damageOf(database: Database): Damage | undefined {
  // Read only the first result row of `integrity_check`. That row lists all the page-level problems, and fetching
  // further rows from a damaged file may fail.
  const findings = firstAnswer(database, `PRAGMA integrity_check(${MAX_FINDINGS})`)
    .split('\n')
    .filter((line) => !line.startsWith('***'));
  const [finding = 'ok'] = findings;
  if (finding === 'ok') return undefined;
  const trees = database.all<Tree>('SELECT rootpage AS root, type, name, tbl_name AS owner FROM sqlite_schema');
  // SQLite blames the tree that it checks second for a shared page.
  const cleared = findings.some((line) => line.includes('2nd reference')) ? strayIndexVictims(database, trees) : [];
  // Two trees share their root, so a copy could give one of them the rows of the other.
  if (cleared.length === 0 && findings.some((line) => line.startsWith('2nd reference')))
    throw damagedError(database.path, finding);
  const tables = [...new Set(findings.flatMap((line) => /^Tree (\d+) /.exec(line)?.[1] ?? []))]
    .map((root) => trees.find((each) => each.root === Number(root)))
    .flatMap((tree) => (tree?.type === 'index' ? [] : (tree?.name ?? 'sqlite_schema')))
    .filter((name) => !cleared.includes(name));
  // Further findings may mean that a page is outdated, and lacks rows.
  const isOneRowid = findings.length === 1 && /^Tree .*: Rowid -?\d+ out of order$/.test(finding);
  const disordered = isOneRowid ? tables.filter((name) => name !== 'sqlite_schema') : [];
  const hit = tables.filter((name) => !disordered.includes(name));
  const lost = hit.find((name) => !CACHE.test(name) && name !== 'journal');
  if (lost !== undefined) throw damagedError(database.path, `its table ${lost} cannot be read`);
  const isCacheHit = [finding, ...tables].some((text) => CACHE.test(text));
  const hasUnusedPage = findings.some((line) => line.endsWith('never used'));
  return { finding, isCacheHit, isJournalHit: hit.includes('journal'), disordered, hasUnusedPage };
}

/** Checks one table with its indexes. */
export const isTableSound = (database: Database, table: string): boolean =>
  firstAnswer(database, `PRAGMA integrity_check("${table}")`) === 'ok';

export const hasRowid = (database: Database, table: string): boolean =>
  database.get('SELECT 1 FROM pragma_table_list(?) WHERE wr', table) === undefined;

/**
 * Returns the names of the trees that share a page, if a damaged page number of an index explains each such page. Returns
 * none if the number of a table may be the damaged one.
 */
function strayIndexVictims(database: Database, trees: readonly Tree[]): string[] {
  const sql = 'SELECT json_group_array(name) AS names FROM dbstat GROUP BY pageno HAVING count(*) > 1';
  const rows = unlessUnreadable(() => database.all<{ names: string }>(`SELECT DISTINCT names FROM (${sql})`)) ?? [];
  const sharers = rows.map(({ names }) => JSON.parse(names) as string[]);
  const isExplained = (names: readonly string[]): boolean => {
    const indexes = trees.filter(({ type, name }) => type === 'index' && names.includes(name));
    const [table, other] = names.filter((name) => !indexes.some((index) => index.name === name));
    if (table === undefined || other !== undefined) return table === undefined;
    // SQLite refuses to read a page of an index as the rows of a table that has a rowid.
    return indexes.some(({ owner }) =>
      owner === table ? hasRowid(database, table) : isTableSound(database, table) && !isTableSound(database, owner),
    );
  };
  return sharers.every(isExplained) ? sharers.flat() : [];
}

const firstAnswer = (database: Database, sql: string): string =>
  unlessUnreadable(() => String(Object.values(database.get(sql) ?? {})[0])) ??
  'a row or an entry of an index cannot be read';

function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof StorageError) || error.code !== 'storage_damaged') throw error;
    return undefined;
  }
}
