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
import { reportDamage } from '../damaged-rows.ts';
import { atomically, StorageError, type Database, type Migration, type SqlParameter } from '../database.ts';
import { damagedError, UndoneWriteError } from '../errors.ts';
import { hasTable } from '../last-commit.ts';
import { isUpToDate } from '../migrations.ts';
import { changesIn, writeChecksums } from './changed-rows.ts';
import { correct, isReported } from './correct-row.ts';
import { CHECKSUM_TABLES, CoveredTables, type ChecksumRules } from './covered-table.ts';
import { causeOf, findDamage, findSuspects, orphansOf, suspectsAt } from './find-damage.ts';
import { dropChecksums, namesOf, triggersOf } from './triggers.ts';

/** The first check comes early, since the start has left out the lazy rows. */
const [FIRST_CHECK_MS, CHECK_INTERVAL_MS] = [60_000, 60 * 60_000];
const UPDATED = /^\s*UPDATE (?:OR \w+ )?(\w+)/;
const INSERTED = /^\s*INSERT INTO (\w+)/;
const WRITES = /^\s*(?:INSERT|UPDATE|DELETE|REPLACE|WITH)\b/;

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

  revisionOf(tables: RegExp): string | undefined {
    return this.#inner.revisionOf?.(tables);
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
        const changed = changesIn(this);
        suspects = [
          ...changed.damaged.map(({ id }) => id).filter((id) => !this.#uncorrected.has(id)),
          ...[...this.#missed].flatMap((name) => this.#orphansOf(name)),
          // Only damage leaves a row without its entry, so the lazy rows are worth a search then.
          ...[...new Set(changed.withoutEntry)].flatMap((name) => this.#orphansOf(name, true)),
        ];
        if (suspects.length > 0) throw new UndoneWriteError();
        writeChecksums(this.#inner, this.#tables, changed);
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
      writeChecksums(inner, tables, { names: present, damaged: [] });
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
      writeChecksums(this.#inner, this.#tables, changesIn(this));
      return found;
    });
    for (const { damage, isCorrected } of reports) reportDamage(this, damage.id, causeOf(damage), isCorrected, true);
  }
}
