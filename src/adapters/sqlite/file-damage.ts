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

interface Sharers {
  readonly suspects: readonly string[];
  readonly cleared: readonly string[];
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
  const isShared = findings.some((line) => line.includes('2nd reference'));
  const { suspects, cleared }: Sharers = isShared ? sharersOf(database, trees) : { suspects: [], cleared: [] };
  // A root page is in use elsewhere or is free, so a copy could give a table the wrong rows.
  const sharedRoots = findings.flatMap((line) => /^2nd reference to page (\d+)/.exec(line)?.[1] ?? []).map(Number);
  const uprooted = trees.filter(({ root, type }) => type === 'table' && sharedRoots.includes(root));
  const isUnsafe = (name: string): boolean => !CACHE.test(name) && !cleared.includes(name);
  if (sharedRoots.length > 0 && [...suspects, ...uprooted.map(({ name }) => name)].some(isUnsafe))
    throw damagedError(database.path, finding);
  const blamed = [...new Set(findings.flatMap((line) => /^Tree (\d+) /.exec(line)?.[1] ?? []))]
    .map((root) => trees.find((each) => each.root === Number(root)))
    .flatMap((tree) => (tree?.type === 'index' ? [] : (tree?.name ?? 'sqlite_schema')));
  const tables = [...new Set([...blamed, ...uprooted.map(({ name }) => name), ...suspects])].filter(
    (name) => !cleared.includes(name),
  );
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
 * or a cache.
 */
function sharersOf(database: Database, trees: readonly Tree[]): Sharers {
  const sql = `SELECT DISTINCT json_group_array(name) AS names, max(pagetype = 'overflow') AS isOverflow
    FROM dbstat GROUP BY pageno HAVING count(*) > 1`;
  const groups = unlessUnreadable(() => database.all<{ names: string; isOverflow: number }>(sql)) ?? [];
  const [suspects, cleared]: [string[], string[]] = [[], []];
  for (const group of groups) {
    const names = JSON.parse(group.names) as string[];
    const expendable = trees.filter(({ type, name }) => names.includes(name) && (type === 'index' || CACHE.test(name)));
    const tables = names.filter((name) => !expendable.some((tree) => tree.name === name));
    // A table's own check covers its indexes too. If it has a rowid, SQLite refuses to read their pages as its rows, but
    // would take any page for the overflow of a long row. The journal has a more careful copy of its own.
    const isClearedBy = (table: string, { owner }: Tree): boolean =>
      owner === table
        ? hasRowid(database, table) && group.isOverflow === 0 && table !== 'journal'
        : isTableSound(database, table) && !isTableSound(database, owner);
    const isCleared = (table: string): boolean => expendable.some((tree) => isClearedBy(table, tree));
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
