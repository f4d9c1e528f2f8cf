/** Checks a data folder's whole database for `runnel doctor --data`. It only reads the database, so the node may be running. */
import { join, resolve } from 'node:path';
import { checkTables } from '../../adapters/sqlite/background-check.ts';
import { readCommitFile } from '../../adapters/sqlite/commit-file.ts';
import { ConnectedDatabase } from '../../adapters/sqlite/connected-database.ts';
import { openCheckedFile } from '../../adapters/sqlite/database-file.ts';
import { damageOf } from '../../adapters/sqlite/file-damage.ts';
import { requireLastCommit } from '../../adapters/sqlite/node-database.ts';
import { soundParts } from '../../adapters/sqlite/repair.ts';
import { atOnce } from '../../common/runtime/slices.ts';
import { acceptedNameOf, onDamagedRow, reportDamage, type DamagedRow } from '../../common/storage/damaged-rows.ts';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { lastCommitOf } from '../../common/storage/last-commit.ts';
import { isUpToDate } from '../../common/storage/migrations.ts';
import { isReported } from '../../common/storage/row-checksums/correct-row.ts';
import { CoveredTables } from '../../common/storage/row-checksums/covered-table.ts';
import { causeOf, findDamage, findSuspects } from '../../common/storage/row-checksums/find-damage.ts';
import { namesOf } from '../../common/storage/row-checksums/triggers.ts';
import { counted } from '../../common/text.ts';
import { NODE_CHECKSUMS, NODE_MIGRATIONS } from '../../features/all/node.ts';
import { BLOCK_TABLES } from '../../lightning/chain/stored-block.ts';
import { DATABASE_FILE } from '../data-files.ts';
import { addAcceptedDamage, readAcceptedDamage } from './accepted-damage.ts';
import { failed, ok, warning, type Finding } from './finding.ts';
import { adviceFor } from './row-advice.ts';
import { ROW_CHECKS } from './row-checks.ts';

type OnProgress = (done: number, total: number) => void;

interface Acceptance {
  /** The names of the rows that the owner has accepted before. */
  readonly accepted?: ReadonlySet<string>;
  /** Given if the owner accepts the rows that this check finds. */
  readonly accept?: ((names: readonly string[]) => void) | undefined;
}

/** Beyond this many damaged rows of one table, we report only their number. */
const MAX_LISTED = 20;
const CHECK_DISK = 'check the disk, and if it is faulty, stop the node and move its whole data folder to another disk';
const AFTER_ACCIDENT = '"After an accident" in docs/operating/backup.md';

/** Returns one `ok` finding if the database is sound, and otherwise one finding for each problem. */
export async function checkDatabase(dataDir: string, onProgress: OnProgress, accepts = false): Promise<Finding[]> {
  const path = resolve(join(dataDir, DATABASE_FILE));
  let database: Database | undefined;
  try {
    // A running node notes each commit after it has made it, so the commit file is read first.
    const noted = readCommitFile(path);
    database = new ConnectedDatabase(openCheckedFile(path, true, undefined), path, true);
    requireLastCommit(path, lastCommitOf(database), noted);
    const accept = accepts ? (names: readonly string[]): void => addAcceptedDamage(dataDir, names) : undefined;
    return findingsOf(database, onProgress, { accepted: readAcceptedDamage(dataDir), accept });
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    if (error.code !== 'storage_damaged') return [failed(error.message, 'correct that, and repeat the check')];
    return [
      failed(error.message, `if the node runs, close its channels before you stop it; then see ${AFTER_ACCIDENT}`),
    ];
  } finally {
    database?.close();
  }
}

export function findingsOf(
  database: Database,
  onProgress: OnProgress,
  { accepted, accept }: Acceptance = {},
): Finding[] {
  onProgress(0, 1);
  // Both `damageOf` and the reading of the sound parts throw if a restart could not repair the file.
  const damage = damageOf(database);
  if (damage !== undefined) {
    const parts = soundParts(database, damage, new CoveredTables(database, NODE_CHECKSUMS));
    while (parts.next().done !== true);
    return [
      failed(
        `${DATABASE_FILE} is damaged: ${damage.finding}`,
        `restart the node, which repairs this, and repeat the check; ${CHECK_DISK}`,
      ),
    ];
  }
  const damaged = new Map<string, DamagedRow>();
  const stop = onDamagedRow(database, (row) => {
    // A reader may reject a row that the node will correct before it reads it.
    if (damaged.get(row.name)?.isCorrected !== true) damaged.set(row.name, row);
  });
  const total = countRows(database);
  let done = 0;
  try {
    compareChecksums(database);
    // The node corrects such a row before it looks at its migrations.
    const isCorrectable = [...damaged.values()].some(({ table, isCorrected }) => isCorrected && table === 'migrations');
    if (
      !isCorrectable &&
      !Object.entries(NODE_MIGRATIONS).every(([component, list]) => isUpToDate(database, component, list))
    )
      return [
        warning(
          `${DATABASE_FILE} is intact, but its rows were written by an earlier version of Runnel, and were not checked`,
          'start the node once with this version, and repeat the check',
        ),
      ];

    for (const { rows } of checkTables(database, {}, () => {}, { readers: ROW_CHECKS, withIndexes: false }))
      onProgress(Math.min((done += rows), total), total);
  } finally {
    stop();
  }
  const rows = [...damaged.values()].filter((row) => accepted?.has(acceptedNameOf(row)) !== true);
  const apart = rows.length < damaged.size ? `, apart from ${counted(damaged.size - rows.length, 'accepted row')}` : '';
  if (rows.length === 0) return [ok(`no damage was found in ${counted(done, 'row')}${apart}`)];
  // A restart rebuilds an open channel, and accepting its name would hide later damage.
  const open = new Set(namesOf(database, "SELECT 'channels/' || channel_index AS name FROM channels WHERE ended = 0"));
  const lasting = rows.filter((row) => isAcceptable(row) && !open.has(row.name));
  const findings = [...new Set(rows.map(({ table }) => table))].flatMap((table) =>
    ofTable(
      rows.filter((row) => row.table === table),
      accept !== undefined && !isNeededToStart(table) ? warning : failed,
    ),
  );
  if (lasting.length === 0) return findings;
  accept?.(lasting.map(acceptedNameOf));
  const count = counted(lasting.length, 'row');
  const names = lasting.slice(0, MAX_LISTED).map(({ name }) => name);
  const next = accept
    ? warning(`you have accepted the damage of ${count}`, 'restart the node to clear its alarms')
    : warning(
        `a restart does not remove the damage of ${count}: ${names.join(', ')}${lasting.length > MAX_LISTED ? ', …' : ''}`,
        'once you have followed the advice, run `runnel doctor --accept-damage`',
      );
  return [...findings, next];
}

const isNeededToStart = (table: string): boolean => BLOCK_TABLES.some((each) => each === table);
/** The node rewrites a row that `row_checksums` corrects, so that damage ends by itself. */
const isAcceptable = ({ table, isCorrected, isUsed }: DamagedRow): boolean =>
  isCorrected ? isUsed !== true : !isNeededToStart(table);

function compareChecksums(database: Database): void {
  const tables = new CoveredTables(database, NODE_CHECKSUMS);
  const suspects = atOnce(findSuspects(database, tables, true));
  database.reading(() => {
    for (const damage of findDamage(database, tables, suspects)) {
      const isCorrected = damage.original !== undefined;
      if (isReported(database, damage, isCorrected))
        reportDamage(database, damage.id, causeOf(damage), isCorrected, true);
    }
  });
}

function ofTable(rows: readonly DamagedRow[], unreadable: typeof failed): Finding[] {
  const listed = rows
    .slice(0, MAX_LISTED)
    .map(({ table, name, cause, isCorrected }) =>
      isCorrected
        ? warning(`${name}: ${cause}, which the node corrects by the row's checksum`, CHECK_DISK)
        : unreadable(`${name}: ${cause}`, adviceFor(table)),
    );
  const [next] = rows.slice(MAX_LISTED);
  if (next === undefined) return listed;
  return [
    ...listed,
    unreadable(`${next.table} has ${counted(rows.length - MAX_LISTED, 'more damaged row')}`, CHECK_DISK),
  ];
}

function countRows(database: Database): number {
  const tables = database.all<{ name: string }>("SELECT name FROM sqlite_schema WHERE type = 'table'");
  const countOf = (name: string): number => database.get<{ n: number }>(`SELECT count(*) AS n FROM "${name}"`)?.n ?? 0;
  return tables.reduce((sum, { name }) => sum + countOf(name), 0);
}
