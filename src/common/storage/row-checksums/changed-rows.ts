/**
 * Turns the notes in `changed_rows` into checksums. This runs before every commit, and a payment leaves a dozen notes, so
 * the usual case sorts nothing.
 */
import { crcOf } from '../checksum.ts';
import type { Database } from '../database.ts';
import { LAZY, type CoveredTables } from './covered-table.ts';
import { ENTRY_ID } from './find-damage.ts';
import { namesOf } from './triggers.ts';

export interface Changes {
  /** The tables that have changed. */
  readonly names: readonly string[];
  /** The rows that did not match their entries before their first update. `note` is a rowid of `changed_rows`. */
  readonly damaged: readonly { readonly note: number; readonly id: string; readonly difference: number }[];
  /** The tables in which a row was written that should have had an entry. */
  readonly withoutEntry: readonly string[];
}

interface Comparison {
  readonly old: Uint8Array;
  readonly checksum: number | null;
}

const KEY = 'k0_u64, k1_u64, k2_u64';
const HAS_NOTED_KEY = '(c.k0_u64, c.k1_u64, c.k2_u64) = (n.k0_u64, n.k1_u64, n.k2_u64)';
const EVERY_NOTE = `SELECT old, coalesce(
    (SELECT checksum FROM row_checksums c WHERE c.list = n.list AND ${HAS_NOTED_KEY}),
    (SELECT checksum FROM row_checksums c WHERE c.list = n.list || '${LAZY}' AND ${HAS_NOTED_KEY})) AS checksum
  FROM changed_rows n WHERE old NOT NULL`;
const FIRST_NOTES = `SELECT n.list AS name, n.note, n.old, c.checksum, ${ENTRY_ID} AS id
  FROM (SELECT min(rowid) AS note, * FROM changed_rows GROUP BY list, ${KEY}) n
  LEFT JOIN row_checksums c ON c.list IN (n.list, n.list || '${LAZY}') AND ${HAS_NOTED_KEY} WHERE n.old NOT NULL`;

const differs = ({ old, checksum }: Comparison): boolean => crcOf(old) !== checksum;

export function changesIn(database: Database): Changes {
  const names = namesOf(database, 'SELECT DISTINCT list AS name FROM changed_rows');
  // A row that is written twice differs from its checksum the second time. Only its first note can show damage.
  const rows =
    names.length > 0 && database.all<Comparison>(EVERY_NOTE).some(differs)
      ? database.all<Comparison & { name: string; note: number; id: string }>(FIRST_NOTES).filter(differs)
      : [];
  return {
    names,
    damaged: rows.flatMap(({ note, id, old, checksum }) =>
      checksum === null ? [] : { note, id, difference: crcOf(old) ^ checksum },
    ),
    withoutEntry: rows.flatMap(({ name, checksum }) => (checksum === null ? name : [])),
  };
}

export function writeChecksums(
  database: Database,
  tables: CoveredTables,
  { names, damaged }: Omit<Changes, 'withoutEntry'>,
): void {
  if (names.length === 0) return;
  // A row that could not be corrected goes on failing its checksum, since a write may have left its damage in place.
  const differences = new Map(damaged.map(({ note, difference }) => [note, difference]));
  const checksums = names.flatMap((name) => {
    const table = tables.get(name);
    for (const list of table.hasLazyRows ? [name, name + LAZY] : [name])
      database.run(`DELETE FROM row_checksums
        WHERE list = '${list}' AND (${KEY}) IN (SELECT ${KEY} FROM changed_rows WHERE list = '${name}')`);
    const sql = `SELECT c.rowid AS note, ${table.isLazy} AS is_lazy, ${table.bytes} AS bytes
      FROM changed_rows c CROSS JOIN ${name} t ON ${table.hasKeyOfEntry}
      WHERE c.list = '${name}' AND ${table.isCovered()} ORDER BY c.rowid`;
    return database
      .all<{ note: number; is_lazy: number; bytes: Uint8Array }>(sql)
      .map(({ note, is_lazy: isLazy, bytes }) => [
        note,
        isLazy ? LAZY : '',
        crcOf(bytes) ^ (differences.get(note) ?? 0),
      ]);
  });
  // Of a row's notes, the first has its difference.
  database.run(
    `INSERT OR IGNORE INTO row_checksums SELECT list || (value ->> 1), ${KEY}, value ->> 2
       FROM json_each(?) CROSS JOIN changed_rows c ON c.rowid = value ->> 0`,
    JSON.stringify(checksums),
  );
  database.run('DELETE FROM changed_rows');
}
