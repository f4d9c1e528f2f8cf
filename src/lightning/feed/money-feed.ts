import { bytesOf } from '../../../protocols/hex.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { BlockMovement } from '../../bitcoin/wallet/wallet.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { InvalidValue, reportDamage, type RowId } from '../../common/storage/damaged-rows.ts';
import type { Database, SqlParameter } from '../../common/storage/database.ts';
import { isHash } from '../../common/storage/row-reader.ts';
import { feedMigrations } from './schema.ts';

export interface NewEntry {
  readonly type: string;
  /** The payment hash or the txid. */
  readonly subject: Uint8Array;
  /** The restricted token that made the payment. */
  readonly tokenId?: number | undefined;
  readonly amountMsat?: Msat | undefined;
  /** A copy of the subject, if its own rows may change or go. */
  readonly snapshot?: string | undefined;
}

export interface FeedEntry extends NewEntry {
  readonly id: number;
  readonly timeMs: number;
}

export interface FeedFilter {
  /** Undefined stands for all types but `ORDER_EXPIRED` and `CHANNEL_LOST`. */
  readonly types?: readonly string[] | undefined;
  /** Leaves out the payments that this token has not made. */
  readonly payerTokenId?: number | undefined;
}

export interface FeedPage {
  readonly entries: readonly FeedEntry[];
  /** The page has all entries that match up to this id. */
  readonly next: number;
}

export interface MoneyFeedOptions {
  readonly database: Database;
  readonly clock: Clock;
  readonly schedule: (run: () => void) => void;
}

interface EntryRow {
  readonly id: number;
  readonly time_ms: number;
  readonly type: string;
  readonly subject: Uint8Array;
  readonly amount_msat: Msat | null;
  readonly snapshot: string | null;
}

/**
 * An id is at least the time in these units. A counter would begin again after a restore from the seed or from an old
 * copy, and a client would take new events for those that it has seen. Such ids have 15 digits until the year 2286.
 */
export const IDS_PER_MS = 100;
/** A search for rare entries lets payments go first after so many rows. */
const ROWS_AT_ONCE = 5_000;
const MAX_COUNTED = 100_000;

/**
 * Any visitor of a shop can cause these events, so only the newest are kept. To a reader that does not name the type,
 * they do not exist: it must never get the id of one as its cursor, since that may be deleted.
 */
export const ORDER_EXPIRED = 'order.expired';
export const EXPIRIES_KEPT = 50_000;
/** A reader that names no types may take each event for a payment or a transaction, so it does not get this one. */
export const CHANNEL_LOST = 'channel.lost';

const COLUMNS = 'id, time_ms, type, subject, token_id, amount_msat, snapshot';
/** A flipped bit can give a row an id that fails the whole query, since it is not a safe integer. */
const HAS_ID = `+id BETWEEN 0 AND ${Number.MAX_SAFE_INTEGER}`;
const BOTH_TABLES = `(SELECT ${COLUMNS} FROM feed_events UNION ALL SELECT ${COLUMNS} FROM feed_expiries WHERE ${HAS_ID})`;

export const hasType = ({ types }: FeedFilter, type: string): boolean =>
  types?.includes(type) ?? (type !== ORDER_EXPIRED && type !== CHANNEL_LOST);
const rowsFor = (filter: FeedFilter): string => (hasType(filter, ORDER_EXPIRED) ? BOTH_TABLES : 'feed_events');

const MATCHES = `IIF(? IS NULL, type <> '${CHANNEL_LOST}', instr(?, '"' || type || '"'))
  AND (? IS NULL OR token_id = ? OR type NOT LIKE 'payment.%')`;

function parametersOf({ types, payerTokenId }: FeedFilter): SqlParameter[] {
  const list = types && JSON.stringify(types);
  return [list, list, payerTokenId, payerTokenId];
}

/**
 * Keeps the events about money as long as the node keeps their invoices and payments. It is the last participant of
 * a turn, so an event is written with its cause or not at all.
 */
export class MoneyFeed {
  readonly #options: MoneyFeedOptions;
  readonly #listeners = new Set<() => void>();
  #pending: (() => NewEntry)[] = [];
  /** The id of the newest entry in each table, as written and as committed. */
  #written: { feed_events: number; feed_expiries: number };
  #last: { readonly feed_events: number; readonly feed_expiries: number };

  constructor(options: MoneyFeedOptions) {
    this.#options = options;
    options.database.migrate('feed', feedMigrations);
    const lastOf = (table: string): number =>
      this.#idOf(`SELECT id FROM ${table} WHERE ${HAS_ID} ORDER BY id DESC LIMIT 1`) ?? 0;
    this.#last = {
      feed_events: lastOf('feed_events') || lastOf('feed_archived'),
      feed_expiries: lastOf('feed_expiries'),
    };
    this.#written = { ...this.#last };
  }

  /** The id of the newest entry on disk, or 0. */
  get lastId(): number {
    return Math.max(this.#last.feed_events, this.#last.feed_expiries);
  }

  /** Returns the id at which the feed ends for a reader. */
  endFor(filter: FeedFilter): number {
    return hasType(filter, ORDER_EXPIRED) ? this.lastId : this.#last.feed_events;
  }

  /** Returns the id of the last event that was archived, of a reader's types or of all. It is 0 if there is none. */
  lastArchived(filter?: FeedFilter): number {
    const rows = this.#options.database.all<Pick<EntryRow, 'type' | 'id'>>(
      `SELECT type, id FROM feed_archived WHERE ${HAS_ID} AND id <= ?`,
      this.lastId,
    );
    return Math.max(0, ...rows.filter(({ type }) => filter === undefined || hasType(filter, type)).map(({ id }) => id));
  }

  /** Returns the oldest entries, without those of expired orders. */
  oldest(limit: number): FeedEntry[] {
    return this.#options.database
      .all<EntryRow>('SELECT * FROM feed_events ORDER BY id LIMIT ?', limit)
      .map((row) => this.#entryOf(row));
  }

  /** Deletes the first of the entries of `oldest`, once they are archived. The caller has opened the transaction. */
  removeOldest(entries: readonly FeedEntry[]): void {
    const { database } = this.#options;
    for (const [type, id] of new Map(entries.map((entry) => [entry.type, entry.id])))
      database.run('INSERT OR REPLACE INTO feed_archived VALUES (?, ?)', type, id);
    database.run('DELETE FROM feed_events WHERE id <= ?', entries.at(-1)?.id ?? 0);
  }

  /** Tells whether a reader may have got this id from the feed, and the feed has all that it wants after it. */
  isCursor(id: number, filter: FeedFilter): boolean {
    if (id === 0) return true;
    if (id < this.lastArchived(filter)) return false;
    if (this.get(id) !== undefined || id <= this.lastArchived()) return true;
    if (!hasType(filter, ORDER_EXPIRED)) return false;
    const sql = `SELECT number, id FROM feed_expiries WHERE ${HAS_ID} ORDER BY number LIMIT 1`;
    const oldest = this.#options.database.get<{ number: number; id: number }>(sql);
    return oldest !== undefined && oldest.number > 1 && id < oldest.id;
  }

  /** Adds an entry to the present turn. `make` runs when the other participants have written their rows. */
  add(make: () => NewEntry): void {
    this.#pending.push(make);
  }

  /** Calls `listener` after each turn that has added entries, until the result is called. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  get(id: number): FeedEntry | undefined {
    const row = this.#options.database.get<EntryRow>(`SELECT * FROM ${BOTH_TABLES} WHERE id = ?`, id);
    return row && this.#entryOf(row);
  }

  /** Returns the first entries after an id. The page is empty only if no later entry matches. */
  async after(id: number, filter: FeedFilter, limit: number): Promise<FeedPage> {
    let next = id;
    while (next < this.endFor(filter)) {
      const sql = `SELECT id FROM ${rowsFor(filter)} WHERE id > ? ORDER BY id LIMIT 1 OFFSET ?`;
      const end = this.#idOf(sql, next, ROWS_AT_ONCE) ?? this.endFor(filter);
      const entries = this.#between(next, end, filter, 'ASC', limit);
      next = entries[limit - 1]?.id ?? end;
      if (entries.length > 0) return { entries, next };
      if (next < this.endFor(filter)) await new Promise<void>(this.#options.schedule);
    }
    return { entries: [], next };
  }

  /** Returns the newest entries, the oldest of them first. */
  async newest(filter: FeedFilter, limit: number): Promise<FeedPage> {
    const next = this.endFor(filter);
    const entries: FeedEntry[] = [];
    for (let end = next; ;) {
      const sql = `SELECT id FROM ${rowsFor(filter)} WHERE id <= ? ORDER BY id DESC LIMIT 1 OFFSET ?`;
      const start = this.#idOf(sql, end, ROWS_AT_ONCE) ?? 0;
      entries.push(...this.#between(start, end, filter, 'DESC', limit - entries.length));
      if (start === 0 || entries.length === limit) return { entries: entries.toReversed(), next };
      end = start;
      await new Promise<void>(this.#options.schedule);
    }
  }

  /** Counts the entries that match among the next `MAX_COUNTED` after an id. */
  countAfter(id: number, filter: FeedFilter): number {
    const sql = `SELECT COUNT(*) AS total FROM (SELECT type, token_id FROM ${rowsFor(filter)} WHERE id > ? LIMIT ?) WHERE ${MATCHES}`;
    return this.#options.database.get<{ total: number }>(sql, id, MAX_COUNTED, ...parametersOf(filter))?.total ?? 0;
  }

  persist(): void {
    const { database, clock } = this.#options;
    const written = this.#written;
    for (const make of this.#pending) {
      const { type, subject, tokenId, amountMsat, snapshot } = make();
      const timeMs = Math.floor(clock.now());
      const id = Math.max(written.feed_events + 1, written.feed_expiries + 1, timeMs * IDS_PER_MS);
      const table = type === ORDER_EXPIRED ? 'feed_expiries' : 'feed_events';
      const sql = `INSERT INTO ${table} (${COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?)`;
      database.run(sql, id, timeMs, type, subject, tokenId, amountMsat, snapshot);
      written[table] = id;
    }
    if (written.feed_expiries !== this.#last.feed_expiries)
      database.run(
        'DELETE FROM feed_expiries WHERE number <= (SELECT MAX(number) - ? FROM feed_expiries)',
        EXPIRIES_KEPT,
      );
  }

  committed(): void {
    if (this.#pending.length === 0) return;
    this.#pending = [];
    this.#last = { ...this.#written };
    for (const listener of this.#listeners) listener();
  }

  reset(): void {
    this.#pending = [];
    this.#written = { ...this.#last };
  }

  #idOf(sql: string, ...parameters: readonly number[]): number | undefined {
    return this.#options.database.get<{ id: number }>(sql, ...parameters)?.id;
  }

  #between(after: number, upTo: number, filter: FeedFilter, order: 'ASC' | 'DESC', limit: number): FeedEntry[] {
    const sql = `SELECT * FROM ${rowsFor(filter)} WHERE id > ? AND id <= ? AND ${MATCHES} ORDER BY id ${order} LIMIT ?`;
    return this.#options.database
      .all<EntryRow>(sql, after, upTo, ...parametersOf(filter), limit)
      .map((row) => this.#entryOf(row));
  }

  /** An id is at least its time in `IDS_PER_MS`. A damaged time in the future would keep all later events from the archive. */
  #entryOf({ id, time_ms: timeMs, type, subject, amount_msat: amountMsat, snapshot }: EntryRow): FeedEntry {
    const latestMs = Math.floor(id / IDS_PER_MS);
    const isSound = timeMs >= 0 && timeMs <= latestMs;
    if (!isSound) reportDamage(this.#options.database, rowIdOf({ id, type }), 'its time does not match its id', true);
    return {
      id,
      timeMs: isSound ? timeMs : latestMs,
      type,
      subject,
      amountMsat: amountMsat ?? undefined,
      snapshot: snapshot ?? undefined,
    };
  }
}

export const rowIdOf = ({ id, type }: Pick<FeedEntry, 'id' | 'type'>): RowId => [
  type === ORDER_EXPIRED ? 'feed_expiries' : 'feed_events',
  id,
];

/** Reads the snapshot of a `walletEntry`. */
export function readMovement(snapshot: string): BlockMovement {
  const movement = decodeJson(snapshot) as BlockMovement;
  const { txid, receivedSat, spentSat } = movement;
  if (isHash(txid) && typeof receivedSat === 'bigint' && typeof spentSat === 'bigint') return movement;
  throw new InvalidValue('its transaction is invalid');
}

export function walletEntry(movement: BlockMovement, isReversed: boolean): NewEntry {
  const { txid, receivedSat, spentSat } = movement;
  const type = isReversed ? 'onchain.reversed' : spentSat > receivedSat ? 'onchain.sent' : 'onchain.received';
  return { type, subject: bytesOf(txid), snapshot: encodeJson(movement) };
}
