import type { Database } from '../../common/storage/database.ts';
import { isSameMark, type Mark } from './log-store.ts';
import { openRecord, recordAt, type SealedRecord, type Secrets } from './record.ts';

/** These tables concern one machine, so they are in no record and no snapshot. */
export const OWN_TABLES: readonly string[] = ['log_state', 'log_records', 'log_notes'];

// Without rowids, an insert here leaves `last_insert_rowid()` as the node's own statement set it.
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS log_state (
    position INTEGER NOT NULL, hash TEXT NOT NULL, acknowledged_position INTEGER NOT NULL,
    acknowledged_hash TEXT NOT NULL, writer TEXT, claimant TEXT, history TEXT
  ) STRICT;
  CREATE TABLE IF NOT EXISTS log_records (position INTEGER PRIMARY KEY, record BLOB NOT NULL) STRICT, WITHOUT ROWID;
  DELETE FROM log_state;
  DELETE FROM log_records;
  DROP TABLE IF EXISTS log_notes;`;
/** This table is made with its first row. */
const NOTES = 'CREATE TABLE IF NOT EXISTS log_notes (name TEXT PRIMARY KEY, position INTEGER) STRICT, WITHOUT ROWID';

/**
 * A machine remembers these across restarts, each with the number of a record:
 * - `damaged`: its tables are not those that the log gives
 * - `disputed`: its tables differ from a snapshot that nobody has checked, so either may be damaged
 * - `left`: the node has moved back to SQLite
 */
export type Note = 'damaged' | 'disputed' | 'left';

/** Returns the record at which a note was made, or undefined if there is no such note. */
export function notedAt(database: Database, note: Note): number | undefined {
  if (database.get("SELECT name FROM sqlite_schema WHERE name = 'log_notes'") === undefined) return undefined;
  return database.get<{ position: number }>('SELECT position FROM log_notes WHERE name = ?', note)?.position;
}

/** A leader keeps at least this many acknowledged records, with which it repairs a log that has lost its end. */
const KEPT_RECORDS = 32;

interface StateRow {
  readonly position: number;
  readonly hash: string;
  readonly acknowledged_position: number;
  readonly acknowledged_hash: string;
  readonly writer: string | null;
  readonly claimant: string | null;
  readonly history: string | null;
}

/** Knows which part of the log a machine's SQLite database holds. */
export class WorkingCopy {
  readonly database: Database;

  private constructor(database: Database) {
    this.database = database;
  }

  /** Returns undefined for the database of a node on SQLite alone. */
  static of(database: Database): WorkingCopy | undefined {
    const table = database.get("SELECT name FROM sqlite_schema WHERE type = 'table' AND name = 'log_state'");
    return table && new WorkingCopy(database);
  }

  /** Declares that the database holds the log up to this acknowledged record. */
  static begin(database: Database, { position, hash }: Mark): WorkingCopy {
    database.transaction(() => {
      database.execute(SCHEMA);
      database.run('INSERT INTO log_state VALUES (?, ?, ?, ?, NULL, NULL, NULL)', position, hash, position, hash);
    });
    return new WorkingCopy(database);
  }

  /** The last record that the database holds. */
  get tip(): Mark {
    const { position, hash } = this.#state;
    return { position, hash };
  }

  /** The last record that this machine knows to be acknowledged. A log that lacks it was rolled back. */
  get acknowledged(): Mark {
    const state = this.#state;
    return { position: state.acknowledged_position, hash: state.acknowledged_hash };
  }

  /** Tells whether this machine last began to lead in this history of the server, and has followed nobody since. */
  hasLedIn(history: string): boolean {
    const own = this.#state.history;
    // Earlier versions stored a history without its last part, the server's system identifier.
    return own !== null && (history === own || history.startsWith(`${own} `));
  }

  has(note: Note): boolean {
    return notedAt(this.database, note) !== undefined;
  }

  note(note: Note): void {
    this.database.execute(NOTES);
    this.database.run('INSERT OR IGNORE INTO log_notes VALUES (?, ?)', note, this.tip.position);
  }

  forget(note: Note): void {
    if (this.has(note)) this.database.run('DELETE FROM log_notes WHERE name = ?', note);
  }

  /** Tells whether this machine made the claim with this token. */
  isWriter(token: string): boolean {
    const { writer, claimant } = this.#state;
    return token === writer || token === claimant;
  }

  /** Notes a claim before it is made, since its answer may be lost. `present` is the token that the log has now. */
  claiming(token: string, present: string): void {
    this.database.run('UPDATE log_state SET writer = ?, claimant = ?', this.isWriter(present) ? present : null, token);
  }

  claimed(token: string, history: string): void {
    this.database.run('UPDATE log_state SET writer = ?, claimant = NULL, history = ?', token, history);
  }

  /** Stores a record of this machine, in the transaction that it describes. */
  wrote({ position, hash, bytes }: SealedRecord, acknowledged: Mark): void {
    const { database } = this;
    database.run('INSERT INTO log_records VALUES (?, ?)', position, bytes);
    this.moveTo({ position, hash }, acknowledged);
    if (position % KEPT_RECORDS === 0)
      database.run('DELETE FROM log_records WHERE position <= ?', acknowledged.position - KEPT_RECORDS);
  }

  /** Notes records of another machine, in the transaction that applies them. */
  followed(tip: Mark, acknowledged: Mark): void {
    this.database.run('DELETE FROM log_records');
    this.database.run('UPDATE log_state SET writer = NULL, claimant = NULL, history = NULL');
    this.moveTo(tip, acknowledged);
  }

  moveTo(tip: Mark, acknowledged: Mark): void {
    const sql = 'UPDATE log_state SET position = ?, hash = ?, acknowledged_position = ?, acknowledged_hash = ?';
    this.database.run(sql, tip.position, tip.hash, acknowledged.position, acknowledged.hash);
  }

  /** Returns this machine's records after a mark. Undefined if the mark is not among them, or some are gone. */
  recordsAfter(mark: Mark, secrets: Secrets): SealedRecord[] | undefined {
    if (isSameMark(mark, this.tip)) return [];
    const sql = 'SELECT position, record FROM log_records WHERE position > ? ORDER BY position';
    const records = this.database
      .all<{ position: number; record: Uint8Array }>(sql, mark.position)
      .map(({ position, record }) => recordAt(position, record));
    return records[0] && openRecord(secrets, records[0].bytes, mark) && records;
  }

  /** Makes this the database of a node on SQLite alone. */
  end(): void {
    this.note('left');
    this.database.execute('DROP TABLE log_state; DROP TABLE log_records;');
  }

  get #state(): StateRow {
    return this.database.get<StateRow>('SELECT * FROM log_state') as StateRow;
  }
}
