/**
 * Keeps a checksum for each row on which funds depend, and corrects a flipped bit. Stores need no code for this.
 *
 * Invariants:
 * 1. A row and its checksum are written in one transaction, so `changed_rows` is empty after each commit of this class.
 * 2. A migration removes all checksums (see `applyMigrations`), so all rows are checked before it.
 * 3. Checksums are written by ordinary statements, so a standby that replays the statements has them too.
 */
import type { Logger } from '../../logging.ts';
import { atOnce, inSlices, type Steps } from '../../runtime/slices.ts';
import type { Tasks } from '../../runtime/tasks.ts';
import { crcOf } from '../checksum.ts';
import { reportDamage } from '../damaged-rows.ts';
import { atomically, StorageError, type Database, type Migration, type SqlParameter } from '../database.ts';
import { damagedError, UndoneWriteError } from '../errors.ts';
import { hasTable } from '../last-commit.ts';
import { isUpToDate } from '../migrations.ts';
import { correct, isReported } from './correct-row.ts';
import { CHECKSUM_TABLES, CoveredTables, IS_NOTED, LAZY, type ChecksumRules } from './covered-table.ts';
import { causeOf, ENTRY_ID, findDamage, findSuspects, orphansOf, suspectsAt } from './find-damage.ts';
import { dropChecksums, namesOf, triggersOf } from './triggers.ts';

/** The first check comes early, since the start has left out the lazy rows. */
const [FIRST_CHECK_MS, CHECK_INTERVAL_MS] = [60_000, 60 * 60_000];
const UPDATED = /^\s*UPDATE (?:OR \w+ )?(\w+)/;
const INSERTED = /^\s*INSERT INTO (\w+)/;
const WRITES = /^\s*(?:INSERT|UPDATE|DELETE|REPLACE|WITH)\b/;

const HAS_NOTED_KEY = '(c.k0_u64, c.k1_u64, c.k2_u64) = (n.k0_u64, n.k1_u64, n.k2_u64)';
/** Only the first note of a row has the bytes that its stored checksum covers. */
const UPDATED_ROWS = `SELECT note, old, coalesce(
    (SELECT checksum FROM row_checksums c WHERE c.list = n.list AND ${HAS_NOTED_KEY}),
    (SELECT checksum FROM row_checksums c WHERE c.list = n.list || '${LAZY}' AND ${HAS_NOTED_KEY})) AS checksum
  FROM (SELECT min(rowid) AS note, * FROM changed_rows GROUP BY list, k0_u64, k1_u64, k2_u64) n WHERE old NOT NULL`;
const NOTED_ENTRY = `SELECT n.list AS name, ${ENTRY_ID} AS id FROM changed_rows n
  LEFT JOIN row_checksums c ON c.list IN (n.list, n.list || '${LAZY}') AND ${HAS_NOTED_KEY} WHERE n.rowid = ?`;

interface UpdatedRow {
  readonly note: number;
  readonly old: Uint8Array;
  readonly checksum: number | null;
}

interface Changes {
  /** The tables that have changed. */
  readonly names: readonly string[];
  /** The rows that did not match their entries before their first update. `note` is a rowid of `changed_rows`. */
  readonly damaged: readonly { readonly note: number; readonly id: string; readonly difference: number }[];
  /** The tables in which a row was written that should have had an entry. */
  readonly withoutEntry: readonly string[];
}

export class ChecksummedDatabase implements Database {
  readonly path: string;
  readonly #inner: Database;
  #tables: CoveredTables;
  /** False until the database has the table `changed_rows`. */
  #isNoting: boolean;
  #isCovering = false;
  /** In these tables, an update of the open transaction has found no row, or an insert has met one. A key may be damaged. */
  readonly #missed = new Set<string>();
  /** The ids of the entries whose damage is known, and must not keep their rows from being written. */
  readonly #uncorrected = new Set<string>();

  constructor(inner: Database, rules: ChecksumRules) {
    this.path = inner.path;
    this.#inner = inner;
    this.#tables = new CoveredTables(inner, rules);
    this.#isNoting = hasTable(inner, 'changed_rows');
    // Only another program leaves notes behind. Its write cannot be undone, and may be the owner's repair of a damaged row.
    if (this.#isNoting && inner.get('SELECT 1 FROM changed_rows WHERE old NOT NULL') !== undefined)
      inner.run('UPDATE changed_rows SET old = NULL');
  }

  get inTransaction(): boolean {
    return this.#inner.inTransaction;
  }

  get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined {
    return this.#inner.get(sql, ...parameters);
  }

  all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[] {
    return this.#inner.all(sql, ...parameters);
  }

  reading<T>(work: () => T): T {
    return this.#inner.reading(work);
  }

  run(sql: string, ...parameters: readonly SqlParameter[]): { readonly changes: number } {
    if (!this.inTransaction && WRITES.test(sql)) return this.transaction(() => this.run(sql, ...parameters));
    try {
      const result = this.#inner.run(sql, ...parameters);
      const table = result.changes === 0 ? UPDATED.exec(sql)?.[1] : undefined;
      // Only the unfinished rows of a table are few enough to look through at each such update.
      if (table !== undefined && this.#tables.rules[table]?.where !== undefined) this.#missed.add(table);
      return result;
    } catch (error) {
      const table = INSERTED.exec(sql)?.[1] ?? '';
      const isConflict = error instanceof StorageError && error.code === 'storage_constraint';
      if (!isConflict || !this.#isCovering || !(table in this.#tables.rules) || this.#orphansOf(table).length === 0)
        throw error;
      // A row with a damaged key may be in the way. The whole transaction will fail, so that no channel gets the blame.
      this.#missed.add(table);
      return { changes: 0 };
    }
  }

  execute(script: string): void {
    atomically(this, () => this.#inner.execute(script));
  }

  /**
   * A transaction that has written a damaged row fails once with `storage_constraint`, and the row is corrected. It may
   * have acted on the wrong value, and would give that value a valid checksum.
   */
  transaction<T>(work: () => T): T {
    let suspects: string[] = [];
    try {
      return this.#inner.transaction(() => {
        const result = work();
        if (!this.#isNoting) return result;
        const changed = this.#changed();
        suspects = [
          ...changed.damaged.map(({ id }) => id).filter((id) => !this.#uncorrected.has(id)),
          ...[...this.#missed].flatMap((name) => this.#orphansOf(name)),
          // Only damage leaves a row without its entry, so the lazy rows are worth a search then.
          ...[...new Set(changed.withoutEntry)].flatMap((name) => this.#orphansOf(name, true)),
        ];
        if (suspects.length > 0) throw new UndoneWriteError();
        this.#writeChecksums(changed);
        return result;
      });
    } finally {
      this.#missed.clear();
      this.#repair(suspects);
    }
  }

  migrate(component: string, migrations: readonly Migration[]): void {
    if (!isUpToDate(this, component, migrations)) this.#checkBeforeLoss();
    this.#inner.migrate(component, migrations);
    if (this.#isCovering) this.cover();
  }

  close(): void {
    this.#inner.close();
  }

  /** Gives checksums to the tables that have none yet. Call this after the migrations. */
  cover(): void {
    const inner = this.#inner;
    const { rules } = this.#tables;
    this.#isCovering = true;
    const present = namesOf(inner, "SELECT name FROM sqlite_schema WHERE type = 'table'").filter(
      (name) => name in rules,
    );
    const tables = new CoveredTables(inner, rules);
    const script = present.map((name) => tables.get(name).script).join('');
    // The texts are compared, since another version may have given other triggers the same names.
    const triggers = triggersOf(inner, 'sql');
    if (triggers.length === 4 * present.length && triggers.every((sql) => script.includes(sql))) return;
    this.#checkBeforeLoss();
    this.#tables = tables;
    inner.transaction(() => {
      dropChecksums(inner);
      inner.execute(CHECKSUM_TABLES + script);
      this.#writeChecksums({ names: present, damaged: [] });
    });
    this.#isNoting = true;
  }

  /** Corrects the rows that have one flipped bit, and reports each damaged row to `onDamagedRow`. */
  *check({ withLazy = false }: { readonly withLazy?: boolean } = {}): Steps {
    this.#repair(yield* findSuspects(this, this.#tables, withLazy));
  }

  /** A disk can also damage a row while the node runs, which may be for months. */
  checkRegularly(tasks: Tasks, { schedule, logger }: { schedule: (run: () => void) => void; logger: Logger }): void {
    const check = (): Promise<void> =>
      inSlices(this.check({ withLazy: true }), schedule, tasks.signal).catch((error: unknown) => {
        if (!tasks.isStopped) logger.warn({ err: error }, 'could not compare the stored rows with their checksums');
      });
    tasks.after(FIRST_CHECK_MS, () => void check().then(() => tasks.repeat(CHECK_INTERVAL_MS, check)));
  }

  /**
   * After a discarded turn, the node reloads its rows and acts on them. A damaged row may also be why the turn failed.
   * `onBroken` stops a node rather than let it act on a wrong value that its next start can correct.
   */
  checkAfter(error: unknown, onBroken: (error: StorageError) => void): void {
    if (error instanceof StorageError && error.endsTransaction) return;
    const suspects = atOnce(findSuspects(this, this.#tables, false));
    this.#repair(suspects);
    const { broken } = this.#tables;
    if (broken !== undefined && suspects.length > 0)
      onBroken(damagedError(this.path, `a bit has flipped in the table ${broken.name}, which the next start corrects`));
  }

  /** Like `check`, for one row: see `suspectsAt`. */
  checkRow(name: string, ...key: readonly SqlParameter[]): void {
    if (this.#isCovering && !this.inTransaction) this.#repair(suspectsAt(this, this.#tables.get(name), key));
  }

  #orphansOf(name: string, withLazy = false): string[] {
    return orphansOf(this, this.#tables.get(name), withLazy).filter((id) => !this.#uncorrected.has(id));
  }

  /** New checksums would hide the damage of a row that was not compared with its old one. */
  #checkBeforeLoss(): void {
    atOnce(this.check({ withLazy: true }));
  }

  #repair(suspects: readonly string[]): void {
    if (suspects.length === 0) return;
    for (const id of suspects) this.#uncorrected.add(id);
    const reports = this.#inner.transaction(() => {
      const found = findDamage(this, this.#tables, suspects).flatMap((damage) => {
        const isCorrected = correct(this, damage);
        if (isCorrected) this.#uncorrected.delete(damage.entry?.id ?? '');
        return isReported(this, damage, isCorrected) ? { damage, isCorrected } : [];
      });
      for (const { damage, isCorrected } of found) {
        const script = isCorrected ? this.#tables.rules[damage.id[0]]?.afterCorrection : undefined;
        if (script !== undefined) this.#inner.execute(script);
      }
      this.#writeChecksums(this.#changed());
      return found;
    });
    for (const { damage, isCorrected } of reports) reportDamage(this, damage.id, causeOf(damage), isCorrected, true);
  }

  #changed(): Changes {
    const names = namesOf(this, 'SELECT DISTINCT list AS name FROM changed_rows');
    const damaged: Changes['damaged'][number][] = [];
    const withoutEntry: string[] = [];
    if (names.length === 0) return { names, damaged, withoutEntry };
    for (const { note, old, checksum } of this.all<UpdatedRow>(UPDATED_ROWS)) {
      const difference = checksum === null ? undefined : crcOf(old) ^ checksum;
      if (difference === 0) continue;
      const [{ name, id }] = this.all<{ name: string; id: string }>(NOTED_ENTRY, note) as [
        { name: string; id: string },
      ];
      if (difference === undefined) withoutEntry.push(name);
      else damaged.push({ note, id, difference });
    }
    return { names, damaged, withoutEntry };
  }

  #writeChecksums({ names, damaged }: Omit<Changes, 'withoutEntry'>): void {
    // A row that could not be corrected goes on failing its checksum, since a write may have left its damage in place.
    const differences = new Map(damaged.map(({ note, difference }) => [note, difference]));
    const inner = this.#inner;
    if (names.length === 0) return;
    const checksums = names.flatMap((name) => {
      const table = this.#tables.get(name);
      const sql = `SELECT c.note, ${table.isLazy} AS is_lazy, ${table.bytes} AS bytes
        FROM (SELECT min(rowid) AS note, k0_u64, k1_u64, k2_u64 FROM changed_rows WHERE list = '${name}' GROUP BY k0_u64, k1_u64, k2_u64) c
        CROSS JOIN ${name} t ON ${table.hasKeyOfEntry} WHERE ${table.isCovered()}`;
      return inner
        .all<{ note: number; is_lazy: number; bytes: Uint8Array | null }>(sql)
        .map(({ note, is_lazy: isLazy, bytes }) => [
          note,
          isLazy ? LAZY : '',
          crcOf(bytes ?? '') ^ (differences.get(note) ?? 0),
        ]);
    });
    inner.run(`DELETE FROM row_checksums WHERE ${IS_NOTED}`);
    inner.run(
      `INSERT INTO row_checksums SELECT list || (value ->> 1), k0_u64, k1_u64, k2_u64, value ->> 2
         FROM json_each(?) CROSS JOIN changed_rows c ON c.rowid = value ->> 0`,
      JSON.stringify(checksums),
    );
    inner.run('DELETE FROM changed_rows');
  }
}
