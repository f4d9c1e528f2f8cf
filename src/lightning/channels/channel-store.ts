import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import { readRow, reportDamage, unlessDamaged } from '../../common/storage/damaged-rows.ts';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { lastCommitOf, migrateLastCommit } from '../../common/storage/last-commit.ts';
import {
  channelRows,
  checksumOf,
  journalRows,
  matchesChecksum,
  snapshotOf,
  totalRows,
  type ChannelRow,
  type ChannelTotals,
  type JournalRow,
  type TotalsRow,
} from './channel-rows.ts';
import { fromJournal } from './from-journal.ts';
import { HtlcStore } from './htlc-store.ts';
import { packEntries, placesWith } from './journal-packing.ts';
import {
  GENESIS,
  hashState,
  rowText,
  type ChainedEntry,
  type JournalHead,
  type Journals,
  type NewEntry,
} from './journal.ts';
import { channelMigrations } from './schema.ts';

export interface StoredRow {
  readonly index: number;
  readonly row: string;
  readonly checksum: number | null;
}

/** Returns the total of the fulfilled HTLCs that these changes remove for good. */
function fulfilledMsat(changes: readonly HtlcChange[], direction: 'offered' | 'received'): Msat {
  let totalMsat = 0n;
  for (const { before, after } of changes) {
    if (after === undefined && before?.removal?.kind === 'fulfilled' && before.details.direction === direction)
      totalMsat += before.details.amountMsat;
  }
  return totalMsat;
}

/** One call of `pruneJournal` moves the start of a journal forward by at most this many checkpoints. */
const CHECKPOINTS_AT_ONCE = 8;

/**
 * Stores channels, their HTLCs and their journals. Writes run inside the turn's database transaction, which the caller
 * opens.
 */
export class ChannelStore implements Journals {
  readonly htlcs: HtlcStore;
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    this.htlcs = new HtlcStore(database);
    migrateLastCommit(database);
    database.migrate('channels', channelMigrations);
  }

  get path(): string {
    return this.#database.path;
  }

  /**
   * Returns the first unused channel index. Even a failed open can use up an index, because a channel's keys are
   * derived from its index and must not be reused.
   */
  nextIndex(): number {
    const sql = 'SELECT next, (SELECT IFNULL(MAX(channel_index), -1) + 1 FROM channels) AS unused FROM channel_indexes';
    const { next = 0, unused = 0 } = this.#database.get<{ next: number; unused: number }>(sql) ?? {};
    if (next < unused) reportDamage(this.#database, ['channel_indexes'], 'it names an index that is in use', true);
    return Math.max(next, unused);
  }

  saveNextIndex(next: number): void {
    this.#database.run('UPDATE channel_indexes SET next = ?', next);
  }

  /** Returns the indexes of live or closed channels, oldest first. */
  indexes(which: 'live' | 'ended'): number[] {
    const sql = 'SELECT channel_index FROM channels WHERE ended = ? ORDER BY channel_index';
    return this.#database
      .all<{ channel_index: number }>(sql, which === 'ended')
      .map(({ channel_index: index }) => index);
  }

  /** Returns the peers of the channels that have ended. */
  formerPeers(): NodeId[] {
    const sql = 'SELECT DISTINCT peer FROM channels WHERE ended = 1';
    return this.#database.all<{ peer: Uint8Array }>(sql).map(({ peer }) => hexOf(peer));
  }

  /**
   * A channel that is damaged comes from its journal, since a discarded turn would otherwise put wrong values into the
   * running channel. If the journal is damaged too, this throws `DamagedRowError` for a closed channel.
   */
  load(channelIndex: number): ChannelSnapshot | undefined {
    const sql = `SELECT ${channelRows.columns} FROM channels WHERE channel_index = ?`;
    const row = this.#database.get<ChannelRow>(sql, channelIndex);
    if (row === undefined) return undefined;
    const stored = this.#ifIntact(row);
    if (stored !== undefined) return stored;
    try {
      const snapshot = fromJournal(this, channelIndex);
      this.reportRebuilt(channelIndex);
      return snapshot;
    } catch (error) {
      if (row.ended === 0) throw error;
      return channelRows.one(this.#database, row);
    }
  }

  #ifIntact(row: ChannelRow): ChannelSnapshot | undefined {
    try {
      if (!matchesChecksum(row) || !this.htlcs.areIntact(row.channel_index, { afterCorrection: true }))
        return undefined;
      const snapshot = snapshotOf(row, this.htlcs);
      return row.ended === 0 || snapshot.data.channelIndex === row.channel_index ? snapshot : undefined;
    } catch (error) {
      // The checksums above leave out the removal of an HTLC, which may then fail to decode.
      if (error instanceof StorageError) throw error;
      return undefined;
    }
  }

  reportRebuilt(channelIndex: number): void {
    reportDamage(this.#database, ['channels', channelIndex], 'it was rebuilt from its journal', true);
  }

  /** Like `load`, but returns undefined for a damaged channel. */
  loadIfSound(channelIndex: number): ChannelSnapshot | undefined {
    return unlessDamaged(() => this.load(channelIndex));
  }

  /** Inserts or updates the channel's row. `stateHash` is the hash of `row`, and `changes` add to the totals. */
  save(
    data: ChannelData,
    row: string,
    stateHash: Uint8Array,
    ended: boolean,
    changes: readonly HtlcChange[] = [],
  ): void {
    const checksum = checksumOf(stateHash);
    this.#count(data.channelIndex, ended ? 0 : checksum);
    this.#database.run(
      `INSERT INTO channels (channel_index, peer, row, ended, first_local_msat, checksum, sent_msat, received_msat)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?)
       ON CONFLICT (channel_index) DO UPDATE SET row = excluded.row, ended = excluded.ended, checksum = excluded.checksum,
         sent_msat = sent_msat + excluded.sent_msat, received_msat = received_msat + excluded.received_msat`,
      data.channelIndex,
      data.remoteNodeId,
      row,
      ended,
      data.toLocalMsat,
      checksum,
      fulfilledMsat(changes, 'offered'),
      fulfilledMsat(changes, 'received'),
    );
  }

  /** Returns the rows of the live channels, and the sum of their checksums as recorded by the last database commit. */
  liveRows(): { readonly rows: readonly StoredRow[]; readonly checksumSum: number | undefined } {
    const sql = 'SELECT channel_index AS "index", row, checksum FROM channels WHERE ended = 0';
    return { rows: this.#database.all<StoredRow>(sql), checksumSum: lastCommitOf(this.#database)?.channels };
  }

  /** Overwrites damaged channel rows with `snapshots`. Also computes the sum of checksums again. Opens its own database transaction. */
  repair(snapshots: readonly ChannelSnapshot[], isSumFlipped = false): void {
    const database = this.#database;
    if (isSumFlipped) reportDamage(database, ['last_commit'], 'one bit was flipped', true);
    database.transaction(() => {
      for (const snapshot of snapshots) {
        const row = rowText(snapshot);
        this.save(snapshot.data, row, hashState(row), false);
        this.htlcs.replace(snapshot.data, snapshot.htlcs);
      }
      database.run(
        'UPDATE last_commit SET channels = (SELECT coalesce(sum(checksum), 0) FROM channels WHERE ended = 0)',
      );
    });
  }

  /**
   * Returns our initial balance in the channel, before any payment. Returns undefined if an earlier version of Runnel
   * opened the channel. In that case the initial balance is only in the journal.
   */
  firstLocalMsat(channelIndex: number): Msat | undefined {
    const sql = 'SELECT first_local_msat FROM channels WHERE channel_index = ?';
    return this.#database.get<{ first_local_msat: Msat | null }>(sql, channelIndex)?.first_local_msat ?? undefined;
  }

  /** Returns the totals of one channel or of all live ones, by channel index. */
  totals(channelIndex?: number): Map<number, ChannelTotals> {
    const sql = `SELECT ${totalRows.columns} FROM channels WHERE`;
    const rows =
      channelIndex === undefined
        ? this.#database.all<TotalsRow>(`${sql} ended = 0`)
        : this.#database.all<TotalsRow>(`${sql} channel_index = ?`, channelIndex);
    return new Map(totalRows.all(this.#database, rows));
  }

  /** Deletes a channel with its HTLCs and journal. */
  forget(channelIndex: number): void {
    this.#count(channelIndex, 0);
    for (const table of [
      'htlcs',
      'htlc_onions',
      'htlc_attributions',
      'past_htlcs',
      'journal',
      'journal_checkpoints',
      'channels',
    ])
      this.#database.run(`DELETE FROM ${table} WHERE channel_index = ?`, channelIndex);
  }

  /**
   * Appends `entries` to the journal as one database row. Append a checkpoint in a separate call, so that it gets its
   * own row: pruning deletes whole rows, and a pruned journal must start with a checkpoint.
   */
  append(channelIndex: number, entries: readonly NewEntry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const { entry, hash } = last;
    // Only a row with a damaged key can be in this place, and a conflict with it would freeze the channel.
    this.#database.run(
      'INSERT OR REPLACE INTO journal (channel_index, sequence, hash, entry, entries) VALUES (?, ?, ?, ?, ?)',
      channelIndex,
      entry.sequence,
      hash,
      packEntries(entries),
      entries.length,
    );
    if (entry.event.type !== 'checkpoint') return;
    this.#database.run(
      'INSERT INTO journal_checkpoints (channel_index, sequence) VALUES (?, ?)',
      channelIndex,
      entry.sequence,
    );
  }

  /**
   * Returns at most `limit` entries of the journal, beginning with entry `from`. Throws `DamagedRowError` if one of them
   * is damaged, unless `skipsDamaged` is set. A replay must never skip entries.
   */
  journal(channelIndex: number, from: number, limit: number, skipsDamaged = false): ChainedEntry[] {
    const sql = `SELECT ${journalRows.columns} FROM journal WHERE channel_index = ? AND sequence >= ?
      ORDER BY sequence LIMIT 1`;
    const entries: ChainedEntry[] = [];
    for (let next = from; entries.length < limit;) {
      const row = this.#database.get<JournalRow>(sql, channelIndex, next);
      if (row === undefined) break;
      const unpacked = skipsDamaged ? journalRows.ifSound(this.#database, row) : journalRows.one(this.#database, row);
      const wanted = unpacked?.slice(next - row.sequence - 1) ?? [];
      entries.push(...wanted.slice(0, limit - entries.length));
      next = row.sequence + 1;
    }
    return entries;
  }

  /** Returns the head of the journal's hash chain. */
  journalHead(channelIndex: number): JournalHead | undefined {
    const sql = 'SELECT sequence, hash FROM journal WHERE channel_index = ? ORDER BY sequence DESC LIMIT 1';
    const last = this.#database.get<Pick<JournalRow, 'sequence' | 'hash'>>(sql, channelIndex);
    return (
      last && {
        length: last.sequence + 1,
        hash: last.hash,
        checkpoint: this.lastCheckpoint(channelIndex, last.sequence),
      }
    );
  }

  /** Returns the head from which a stored channel goes on. If its journal is lost, a checkpoint is due at once. */
  headToContinue(channelIndex: number): JournalHead {
    const head = this.journalHead(channelIndex);
    if (head === undefined) reportDamage(this.#database, ['journal', channelIndex], 'all its rows are missing');
    return head ?? { length: 1, hash: GENESIS, checkpoint: -Infinity };
  }

  /**
   * Counts the entries ever written to all journals, including pruned entries. The query reads only the journal table's
   * keys.
   */
  journalEntries(): number {
    const sql = `SELECT total((SELECT max(sequence) + 1 FROM journal WHERE channel_index = c.channel_index)) AS entries
      FROM channels c`;
    return this.#database.get<{ entries: number }>(sql)?.entries ?? 0;
  }

  /** Returns the sequence number of the oldest entry that has not been pruned. */
  journalStart(channelIndex: number): number | undefined {
    const sql =
      'SELECT MAX(0, MIN(sequence, sequence - entries + 1)) AS start FROM journal WHERE channel_index = ? ORDER BY sequence LIMIT 1';
    return this.#database.get<{ start: number }>(sql, channelIndex)?.start;
  }

  /** Returns the sequence number of the last checkpoint at or before `sequence`. */
  lastCheckpoint(channelIndex: number, sequence: number): number | undefined {
    const sql =
      'SELECT sequence FROM journal_checkpoints WHERE channel_index = ? AND sequence <= ? ORDER BY sequence DESC LIMIT 1';
    return this.#database.get<Pick<JournalRow, 'sequence'>>(sql, channelIndex, sequence)?.sequence;
  }

  /** Returns the sequence number of the first checkpoint after `sequence`. */
  nextCheckpoint(channelIndex: number, sequence: number): number | undefined {
    const sql =
      'SELECT sequence FROM journal_checkpoints WHERE channel_index = ? AND sequence > ? ORDER BY sequence LIMIT 1';
    return this.#database.get<Pick<JournalRow, 'sequence'>>(sql, channelIndex, sequence)?.sequence;
  }

  /**
   * Returns the sequence numbers of the journal entries that contain `bytes`. The search covers whole turns, because
   * the entries of one turn are stored together. A turn is searched if its last sequence number is in the range
   * [`from`, `end`).
   */
  mentions(channelIndex: number, bytes: Uint8Array, from: number, end: number): number[] {
    const sql = 'SELECT * FROM journal WHERE channel_index = ? AND sequence >= ? AND sequence < ? ORDER BY sequence';
    const placesIn = (row: JournalRow): number[] | undefined =>
      unlessDamaged(() => readRow(this.#database, journalRows.idOf(row), () => placesWith(row, hexOf(bytes))));
    return this.#database
      .all<JournalRow>(sql, channelIndex, from, end)
      .flatMap((row) => placesIn(row)?.map((back) => row.sequence - back) ?? []);
  }

  /**
   * Deletes old journal entries up to a checkpoint, leaving at least `keep` entries. Each call moves the start of the
   * journal forward by at most `CHECKPOINTS_AT_ONCE` checkpoints, so that pruning a very long journal does not stall a
   * turn.
   */
  pruneJournal(channelIndex: number, keep: number): void {
    const length = this.journalHead(channelIndex)?.length ?? 0;
    const eligible = this.#database.all<Pick<JournalRow, 'sequence'>>(
      'SELECT sequence FROM journal_checkpoints WHERE channel_index = ? AND sequence <= ? ORDER BY sequence LIMIT ?',
      channelIndex,
      length - keep,
      CHECKPOINTS_AT_ONCE,
    );
    const first = eligible.at(-1);
    if (first === undefined) return;
    for (const table of ['journal', 'journal_checkpoints']) {
      this.#database.run(`DELETE FROM ${table} WHERE channel_index = ? AND sequence < ?`, channelIndex, first.sequence);
    }
  }

  /** Updates the sum of all channel checksums: subtracts this channel's stored checksum, and adds `checksum`. */
  #count(channelIndex: number, checksum: number): void {
    this.#database.run(
      `UPDATE last_commit
       SET channels = channels + ? - coalesce((SELECT checksum FROM channels WHERE channel_index = ? AND ended = 0), 0)`,
      checksum,
      channelIndex,
    );
  }
}

/**
 * Loads a channel that is known to be on disk. Throws if the channel's row is missing, since the database is then
 * corrupt.
 */
export function mustLoad(store: Pick<ChannelStore, 'load'>, channelIndex: number): ChannelSnapshot {
  const snapshot = store.load(channelIndex);
  if (snapshot !== undefined) return snapshot;
  throw new StorageError('storage_damaged', `expected a row for channel ${channelIndex}, got none`);
}
