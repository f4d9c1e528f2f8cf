/**
 * Describes in SQL how the rows of one table get their checksums.
 *
 * Triggers note the key of each changed row in `changed_rows`. Before the commit, `ChecksummedDatabase` turns these notes
 * into entries of `row_checksums`. The checksums have their own table, so that a finished payment keeps none, and so that
 * a row whose key is damaged is missed.
 */
import { crcOf } from '../checksum.ts';
import { StorageError, type Database } from '../database.ts';
import { namesOf, TRIGGER_PREFIX, triggersOf } from './triggers.ts';

/** In the SQL conditions of a rule, `$.` stands before each column. */
export interface ChecksumRule {
  /** Only these rows have a checksum (default: all). */
  readonly where?: string;
  /** These rows can be too many to check at startup. The hourly check covers them, and a reader may call `checkRow`. */
  readonly lazy?: string;
  /** The checksum covers only these columns, which must include the key (default: all). */
  readonly columns?: readonly string[];
  /** This script runs after a correction. It recomputes the values that a write may have derived from the damaged row. */
  readonly afterCorrection?: string;
}

export type ChecksumRules = Readonly<Record<string, ChecksumRule>>;

export const allRows = (...tables: readonly string[]): ChecksumRules =>
  Object.fromEntries(tables.map((table) => [table, {}]));

/**
 * `list` is the name of the row's table, and ends with `LAZY` if the startup check skips the row. A key may be of any type,
 * and its suffix only lets `Database` read all integers. `old` has the covered bytes of a row before an update. It is
 * empty if an insert or a delete has found a row without its entry, or an entry without its row.
 */
export const CHECKSUM_TABLES = `
  CREATE TABLE IF NOT EXISTS row_checksums (
    list TEXT, k0_u64 ANY, k1_u64 ANY, k2_u64 ANY, checksum INTEGER NOT NULL, PRIMARY KEY (list, k0_u64, k1_u64, k2_u64)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS changed_rows (list TEXT, k0_u64 ANY, k1_u64 ANY, k2_u64 ANY, old BLOB) STRICT;`;
export const LAZY = '*';
/** Selects the entries of `row_checksums` whose rows have changed. */
export const IS_NOTED = `(list, k0_u64, k1_u64, k2_u64) IN (SELECT list || suffix.column1, k0_u64, k1_u64, k2_u64
  FROM changed_rows, (VALUES (''), ('${LAZY}')) suffix)`;
const KEY_PLACES = [0, 1, 2] as const;

/** The name changes with the rule, so that a node never judges old checksums by a new rule. */
const triggerNameOf = (table: string, rule: ChecksumRule): string =>
  `${TRIGGER_PREFIX}${table}_${crcOf(JSON.stringify(rule)) >>> 0}`;

/** Spells out `x IN (a, b, c)`. For such a list, SQLite would build a temporary table each time that a trigger fires. */
const asComparisons = (condition: string): string =>
  condition.replaceAll(/(\w+\.\w+) IN \(('\w+'(?:, '\w+')+)\)/g, (_, column: string, list: string) => {
    return `(+${column} = ${list.replaceAll(', ', ` OR +${column} = `)})`;
  });

/** The SQL of this class calls the table `t`, and a row of `row_checksums` or `changed_rows` `c`. */
export class CoveredTable {
  readonly name: string;
  readonly columns: readonly string[];
  /** The primary key, or else the first unique index, or else the rowid. */
  readonly key: readonly string[];
  /** The bytes that the checksum covers. Never change this layout. */
  readonly bytes: string;
  readonly hasKeyOfEntry: string;
  /**
   * An index keeps the values from before a flip, and would hide it. With `source` in the FROM clause, the conditions
   * `isRowOfEntry` and `isCoveredRow` make SQLite read each value from the row itself.
   */
  readonly source: string;
  readonly isRowOfEntry: string;
  readonly isCoveredRow: string;
  readonly #rule: ChecksumRule;
  #isBroken = false;

  constructor(database: Database, name: string, rule: ChecksumRule) {
    this.name = name;
    this.#rule = rule;
    this.columns = rule.columns ?? namesOf(database, 'SELECT name FROM pragma_table_info(?)', name);
    const primary = namesOf(database, 'SELECT name FROM pragma_table_info(?) WHERE pk ORDER BY pk', name);
    const unique = `SELECT name FROM pragma_index_info((SELECT min(name) FROM pragma_index_list(?) WHERE origin = 'u'))`;
    const key = primary.length > 0 ? primary : namesOf(database, unique, name);
    if (key.length > KEY_PLACES.length) throw new TypeError(`the key of ${name} has too many columns for a checksum`);
    this.key = key.length > 0 ? key : ['rowid'];
    this.bytes = this.#bytesOf('t');
    this.hasKeyOfEntry = KEY_PLACES.map((place) => `${this.#keyAt(place, 't')} = c.k${place}_u64`).join(' AND ');
    // The rows of a table without a rowid are stored in the index of its primary key.
    const sql = "SELECT i.name FROM pragma_table_list(?) l, pragma_index_list(l.name) i WHERE l.wr AND i.origin = 'pk'";
    const [rows] = namesOf(database, sql, name);
    const rowids = (condition: string): string => `(SELECT rowid FROM ${name} t WHERE ${condition})`;
    this.source = rows === undefined ? `${name} t` : `${name} t INDEXED BY ${rows}`;
    this.isRowOfEntry = rows === undefined ? `t.rowid = ${rowids(this.hasKeyOfEntry)}` : this.hasKeyOfEntry;
    this.isCoveredRow = rows === undefined ? `t.rowid IN ${rowids(this.isCovered())}` : this.isCovered();
  }

  /** True if a flipped bit has broken the table's order or a constraint. Only the start can rebuild such a file. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /**
   * Rebuilds the indexes if they still have the value from before a flip, since SQLite would fail a write to that row.
   * Returns false if the table is broken.
   */
  makeWritable(database: Database): boolean {
    const sql = `PRAGMA integrity_check("${this.name}")`;
    // The correction itself satisfies a CHECK constraint again. A start would not, since it inspects the file read-only,
    // and SQLite then ignores such constraints.
    const isHarmless = (finding: string): boolean => finding === 'ok' || finding.startsWith('CHECK constraint failed');
    const isSound = (): boolean =>
      database.all<{ integrity_check: string }>(sql).every((row) => isHarmless(row.integrity_check));
    if (this.#isBroken || isSound()) return !this.#isBroken;
    try {
      database.execute(`REINDEX "${this.name}"`);
    } catch (error) {
      if (!(error instanceof StorageError) || error.endsTransaction) throw error;
    }
    this.#isBroken = !isSound();
    return !this.#isBroken;
  }

  isCovered(row = 't'): string {
    return `(${(this.#rule.where ?? '1').replaceAll('$.', `${row}.`)})`;
  }

  get hasLazyRows(): boolean {
    return this.#rule.lazy !== undefined;
  }

  get isLazy(): string {
    return `(${(this.#rule.lazy ?? '0').replaceAll('$.', 't.')})`;
  }

  keyOf(row = 't'): string {
    return KEY_PLACES.map((place) => this.#keyAt(place, row)).join();
  }

  /** With `concat()` in a trigger, SQLite would copy each page that the statement writes, in case the function fails. */
  #bytesOf(row: string): string {
    return `CAST(${this.columns.map((column) => `ifnull(${row}."${column}", '')`).join(" || ',' || ")} AS BLOB)`;
  }

  #keyAt(place: number, row: string): string {
    return this.key[place] === undefined ? '0' : `${row}."${this.key[place]}"`;
  }

  /** Returns the script that creates the triggers, and notes all rows as changed. */
  get script(): string {
    const { name, columns } = this;
    const trigger = `CREATE TRIGGER ${triggerNameOf(name, this.#rule)}`;
    const note = (row: string, old = 'NULL'): string =>
      `INSERT INTO changed_rows SELECT '${name}', ${this.keyOf(row)}, ${old}`;
    const valuesOf = (row: string): string => `(${columns.map((column) => `${row}."${column}"`).join()})`;
    const isChanged = this.#rule.columns ? ` AND ${valuesOf('OLD')} IS NOT ${valuesOf('NEW')}` : '';
    const isCovered = (row: string): string => asComparisons(this.isCovered(row));
    const isIn = (list: string, row: string): string =>
      `EXISTS (SELECT 1 FROM row_checksums WHERE (list, k0_u64, k1_u64, k2_u64) = ('${list}', ${this.keyOf(`+${row}`)}))`;
    const hasEntry = (row: string): string =>
      this.hasLazyRows ? `(${isIn(name, row)} OR ${isIn(name + LAZY, row)})` : isIn(name, row);
    const hasRow = `EXISTS (SELECT 1 FROM ${name} t WHERE (${this.keyOf()}) = (${this.keyOf('NEW')}) AND ${isCovered('t')})`;
    // A damaged key parts a row from its entry. An upsert would then add a second row at the original key, or overwrite
    // the row at the damaged key. A delete would leave the entry.
    return `
      ${trigger}_missing BEFORE INSERT ON ${name} WHEN ${hasEntry('NEW')} <> ${hasRow} BEGIN ${note('NEW', "x''")}; END;
      ${trigger} AFTER INSERT ON ${name} WHEN ${isCovered('NEW')} BEGIN ${note('NEW')}; END;
      ${trigger}_delete AFTER DELETE ON ${name} WHEN ${isCovered('OLD')}
        BEGIN ${note('OLD', `iif(${hasEntry('OLD')}, NULL, x'')`)}; END;
      ${trigger}_update AFTER UPDATE ON ${name} WHEN (${isCovered('OLD')} OR ${isCovered('NEW')})${isChanged}
        BEGIN ${note('OLD', `iif(${isCovered('OLD')}, ${this.#bytesOf('OLD')}, NULL)`)};
          ${note('NEW')} WHERE (${this.keyOf('OLD')}) <> (${this.keyOf('NEW')}); END;
      ${note('t')} FROM ${name} t WHERE ${this.isCovered()};`;
  }
}

/** The tables of one database that have checksums. */
export class CoveredTables {
  readonly rules: ChecksumRules;
  readonly #database: Database;
  readonly #described = new Map<string, CoveredTable>();

  constructor(database: Database, rules: ChecksumRules) {
    this.#database = database;
    this.rules = rules;
  }

  /** Returns the tables whose triggers follow today's rules. */
  names(): string[] {
    const triggers = new Set(triggersOf(this.#database));
    return Object.entries(this.rules).flatMap(([name, rule]) => (triggers.has(triggerNameOf(name, rule)) ? name : []));
  }

  get broken(): CoveredTable | undefined {
    return [...this.#described.values()].find(({ isBroken }) => isBroken);
  }

  get(name: string): CoveredTable {
    let table = this.#described.get(name);
    if (table === undefined)
      this.#described.set(name, (table = new CoveredTable(this.#database, name, this.rules[name] ?? {})));
    return table;
  }
}
