/** Keeps the sums that the books have in place of the entries of archived payments, receipts and forwards. */
import type { Msat } from '../../../protocols/units.ts';
import { ColumnsChecksum } from '../../common/storage/checksum.ts';
import { reportDamage } from '../../common/storage/damaged-rows.ts';
import type { Database } from '../../common/storage/database.ts';
import { isSigned, oneOf, RowReader } from '../../common/storage/row-reader.ts';
import type { BookedChannel } from './booked-channel.ts';
import { entryKinds, UNASSIGNED, type BookEntry, type EntryKind } from './entry.ts';

/** Every zone's day begins at a quarter of an hour of UTC. */
export const QUARTER_HOUR_MS = 900_000;

interface SumRow {
  readonly time_ms: number;
  readonly channel_index: number;
  readonly kind: EntryKind;
  readonly amount_msat: Msat;
  readonly entries: number;
}

export const sumRows = new RowReader<SumRow, SumRow>({
  table: 'archived_sums',
  key: ['time_ms', 'channel_index'],
  formats: { channel_index: isSigned, amount_msat: isSigned, kind: oneOf(entryKinds) },
  decode: (row) => row,
});

type Limits = Readonly<Record<'cut_ms' | 'summed_ms', number>>;

/** With a wrong time, the ledger would count entries twice, or records would be archived without their sums. */
const CHECKSUM = new ColumnsChecksum(['cut_ms', 'summed_ms']);

export const limitRows = new RowReader<Limits & { readonly checksum: number | null }, Limits>({
  table: 'archived_until',
  key: [],
  formats: CHECKSUM.formats,
  decode: (row, database) => CHECKSUM.verified(database, ['archived_until'], row),
});

type Channels = ReadonlyMap<number, BookedChannel>;

/** The other entries follow from channels and transactions, which are never archived. */
const isOfRecord = ({ blockHeight, kind }: BookEntry): boolean =>
  blockHeight === undefined && kind !== 'channelOpen' && kind !== 'fundingLost';

export class ArchivedSums {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Before this time the books have only sums. It is 0 if nothing is archived. */
  get cutMs(): number {
    return this.#limits().cut_ms;
  }

  /** The entries before this time are added up. */
  get summedMs(): number {
    return this.#limits().summed_ms;
  }

  /**
   * Adds up the entries from `summedMs` to before `endMs`, which come oldest first. A sum has one account, kind, sign
   * and quarter of an hour. `skipped` names the damaged rows that the entries lack, so that later reports can name them
   * too. The caller has opened the transaction.
   */
  add(entries: readonly BookEntry[], channels: Channels, endMs: number, skipped: readonly string[] = []): void {
    for (const name of skipped)
      this.#database.run('INSERT INTO archived_gaps VALUES (?, ?, ?)', this.summedMs, endMs, name);
    const indexes = new Map([...channels].map(([index, { account }]) => [account, index]));
    const sums = new Map<string, readonly [timeMs: number, index: number, EntryKind, Msat, entries: number]>();
    for (const { timeMs, account, kind, amountMsat } of entries.filter(isOfRecord)) {
      const key = `${Math.floor(timeMs / QUARTER_HOUR_MS)} ${account} ${kind} ${amountMsat > 0n}`;
      const [, , , sumMsat = 0n, count = 0] = sums.get(key) ?? [];
      sums.set(key, [timeMs, indexes.get(account) ?? -1, kind, sumMsat + amountMsat, count + 1]);
    }
    for (const sum of sums.values()) this.#database.run('INSERT INTO archived_sums VALUES (?, ?, ?, ?, ?)', ...sum);
    this.#saveLimits({ cut_ms: this.cutMs, summed_ms: endMs });
  }

  /** Lets the books read the sums that were added. This is a step of its own, since it ends the reports under way. */
  replaceEntries(): void {
    this.#saveLimits({ cut_ms: this.summedMs, summed_ms: this.summedMs });
  }

  /** Returns where a window must end so that it has about `rows` sums. */
  windowEnd(fromMs: number, endMs: number, rows: number): number {
    const sql = 'SELECT time_ms FROM archived_sums WHERE time_ms >= ? AND time_ms < ? ORDER BY 1 LIMIT 1 OFFSET ?';
    const row = this.#database.get<Pick<SumRow, 'time_ms'>>(sql, fromMs, endMs, rows - 1);
    return row === undefined ? endMs : row.time_ms + 1;
  }

  within(fromMs: number, endMs: number, channels: Channels): BookEntry[] {
    const sql = 'SELECT * FROM archived_sums WHERE time_ms >= ? AND time_ms < ?';
    const gaps = this.#database.all<{ name: string }>(
      'SELECT name FROM archived_gaps WHERE from_ms < ? AND end_ms > ?',
      endMs,
      fromMs,
    );
    for (const { name } of gaps) {
      const [table = '', ...key] = name.split('/');
      reportDamage(this.#database, [table, ...key], 'the sums of the archived entries lack it');
    }
    return sumRows.all(this.#database, this.#database.all(sql, fromMs, endMs)).map((row) => ({
      timeMs: row.time_ms,
      account: channels.get(row.channel_index)?.account ?? UNASSIGNED,
      kind: row.kind,
      amountMsat: row.amount_msat,
      counterparty: 'archived',
      reference: '0'.repeat(64),
      description: row.entries === 1 ? 'an archived entry' : `the sum of ${row.entries} archived entries`,
      numArchived: row.entries,
    }));
  }

  #limits(): Limits {
    const row = this.#database.get<Limits & { checksum: number | null }>('SELECT * FROM archived_until');
    return row === undefined ? { cut_ms: 0, summed_ms: 0 } : limitRows.one(this.#database, row);
  }

  #saveLimits(limits: Limits): void {
    const sql = 'UPDATE archived_until SET cut_ms = ?, summed_ms = ?, checksum = ?';
    this.#database.run(sql, limits.cut_ms, limits.summed_ms, CHECKSUM.of(limits));
  }
}
