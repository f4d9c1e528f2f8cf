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
  // For a page that two trees share, SQLite blames whichever it checks second.
  const sharers = findings.some((line) => line.includes('2nd reference')) ? sharersOf(database, trees) : undefined;
  const { suspects = [], cleared = [] } = sharers ?? {};
  // Two trees share their root, so a copy could give a table the rows of the other tree.
  const isRootShared = findings.some((line) => line.startsWith('2nd reference'));
  if (isRootShared && (sharers === undefined || suspects.some((name) => !CACHE.test(name))))
    throw damagedError(database.path, finding);
  const blamed = [...new Set(findings.flatMap((line) => /^Tree (\d+) /.exec(line)?.[1] ?? []))]
    .map((root) => trees.find((each) => each.root === Number(root)))
    .flatMap((tree) => (tree?.type === 'index' ? [] : (tree?.name ?? 'sqlite_schema')));
  const tables = [...new Set([...blamed.filter((name) => !cleared.includes(name)), ...suspects])];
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
 * Sorts the tables that share a page with another tree. A table is cleared if the wrong page number is that of an index
 * or a cache. Returns undefined if the trees cannot be read.
 */
function sharersOf(database: Database, trees: readonly Tree[]): Record<'suspects' | 'cleared', string[]> | undefined {
  const sql = 'SELECT DISTINCT json_group_array(name) AS names FROM dbstat GROUP BY pageno HAVING count(*) > 1';
  const groups = unlessUnreadable(() => database.all<{ names: string }>(sql));
  if (groups === undefined) return undefined;
  const [suspects, cleared]: [string[], string[]] = [[], []];
  for (const group of groups) {
    const names = JSON.parse(group.names) as string[];
    const expendable = trees.filter(({ type, name }) => names.includes(name) && (type === 'index' || CACHE.test(name)));
    const tables = names.filter((name) => !expendable.some((tree) => tree.name === name));
    // SQLite refuses to read a page of an index as the rows of a table that has a rowid.
    const isCleared = (table: string): boolean =>
      expendable.some(({ owner }) =>
        owner === table ? hasRowid(database, table) : isTableSound(database, table) && !isTableSound(database, owner),
      );
    (tables.length === 1 && tables.every(isCleared) ? cleared : suspects).push(...tables);
    suspects.push(...expendable.flatMap(({ type, name }) => (type === 'index' ? [] : name)));
  }
  return { suspects, cleared };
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
