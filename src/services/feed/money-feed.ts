import type { Msat } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Database, SqlParameter } from '../../common/storage/database.ts';
import { feedMigrations } from './schema.ts';

export interface NewEntry {
  readonly type: string;
  /** The payment hash or the txid. */
  readonly subject: Uint8Array;
  /** The token with limits that made the payment. */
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
  /** Undefined stands for all types. */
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
const IDS_PER_MS = 100;
/** A search for rare entries lets payments go first after so many rows. */
const ROWS_AT_ONCE = 5_000;
const MAX_COUNTED = 100_000;

const MATCHES = `(? IS NULL OR instr(?, '"' || type || '"')) AND (? IS NULL OR token_id = ? OR type NOT LIKE 'payment.%')`;

function parametersOf({ types, payerTokenId }: FeedFilter): SqlParameter[] {
  const list = types && JSON.stringify(types);
  return [list, list, payerTokenId, payerTokenId];
}

/**
 * Keeps the events about money for good, as the node keeps their invoices and payments. It is the last participant of
 * a turn, so an event is written with its cause or not at all.
 */
export class MoneyFeed {
  readonly #options: MoneyFeedOptions;
  readonly #listeners = new Set<() => void>();
  #pending: (() => NewEntry)[] = [];
  #writtenId: number;
  #lastId: number;

  constructor(options: MoneyFeedOptions) {
    this.#options = options;
    options.database.migrate('feed', feedMigrations);
    this.#lastId = this.#idOf('SELECT id FROM feed_events ORDER BY id DESC LIMIT 1') ?? 0;
    this.#writtenId = this.#lastId;
  }

  /** The id of the newest entry on disk, or 0. */
  get lastId(): number {
    return this.#lastId;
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
    return this.#between(id - 1, id, {}, 'ASC', 1)[0];
  }

  /** Returns the first entries after an id. The page is empty only if no later entry matches. */
  async after(id: number, filter: FeedFilter, limit: number): Promise<FeedPage> {
    let next = id;
    while (next < this.#lastId) {
      const sql = 'SELECT id FROM feed_events WHERE id > ? ORDER BY id LIMIT 1 OFFSET ?';
      const end = this.#idOf(sql, next, ROWS_AT_ONCE) ?? this.#lastId;
      const entries = this.#between(next, end, filter, 'ASC', limit);
      next = entries[limit - 1]?.id ?? end;
      if (entries.length > 0) return { entries, next };
      if (next < this.#lastId) await new Promise<void>(this.#options.schedule);
    }
    return { entries: [], next };
  }

  /** Returns the newest entries, the oldest of them first. */
  async newest(filter: FeedFilter, limit: number): Promise<FeedPage> {
    const next = this.#lastId;
    const entries: FeedEntry[] = [];
    for (let end = next; ;) {
      const sql = 'SELECT id FROM feed_events WHERE id <= ? ORDER BY id DESC LIMIT 1 OFFSET ?';
      const start = this.#idOf(sql, end, ROWS_AT_ONCE) ?? 0;
      entries.push(...this.#between(start, end, filter, 'DESC', limit - entries.length));
      if (start === 0 || entries.length === limit) return { entries: entries.toReversed(), next };
      end = start;
      await new Promise<void>(this.#options.schedule);
    }
  }

  /** Counts the entries that match among the next `MAX_COUNTED` after an id. */
  countAfter(id: number, filter: FeedFilter): number {
    const sql = `SELECT COUNT(*) AS total FROM (SELECT type, token_id FROM feed_events WHERE id > ? LIMIT ?) WHERE ${MATCHES}`;
    return this.#options.database.get<{ total: number }>(sql, id, MAX_COUNTED, ...parametersOf(filter))?.total ?? 0;
  }

  persist(): void {
    const { database, clock } = this.#options;
    for (const make of this.#pending) {
      const { type, subject, tokenId, amountMsat, snapshot } = make();
      const timeMs = Math.floor(clock.now());
      this.#writtenId = Math.max(this.#writtenId + 1, timeMs * IDS_PER_MS);
      const sql = `INSERT INTO feed_events (id, time_ms, type, subject, token_id, amount_msat, snapshot)
        VALUES (?, ?, ?, ?, ?, ?, ?)`;
      database.run(sql, this.#writtenId, timeMs, type, subject, tokenId, amountMsat, snapshot);
    }
  }

  committed(): void {
    if (this.#pending.length === 0) return;
    this.#pending = [];
    this.#lastId = this.#writtenId;
    for (const listener of this.#listeners) listener();
  }

  reset(): void {
    this.#pending = [];
  }

  #idOf(sql: string, ...parameters: readonly number[]): number | undefined {
    return this.#options.database.get<{ id: number }>(sql, ...parameters)?.id;
  }

  #between(after: number, upTo: number, filter: FeedFilter, order: 'ASC' | 'DESC', limit: number): FeedEntry[] {
    const sql = `SELECT * FROM feed_events WHERE id > ? AND id <= ? AND ${MATCHES} ORDER BY id ${order} LIMIT ?`;
    return this.#options.database.all<EntryRow>(sql, after, upTo, ...parametersOf(filter), limit).map((row) => ({
      id: row.id,
      timeMs: row.time_ms,
      type: row.type,
      subject: row.subject,
      amountMsat: row.amount_msat ?? undefined,
      snapshot: row.snapshot ?? undefined,
    }));
  }
}
