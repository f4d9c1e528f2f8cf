import type { RevokedState, StateAtStake } from '../../../../machines/tower/revoked-state.ts';
import type { Sat, Txid } from '../../../../protocols/units.ts';
import { ColumnsChecksum } from '../../../common/storage/checksum.ts';
import { type Database, type SqlParameter } from '../../../common/storage/database.ts';
import { isSigned, RowReader } from '../../../common/storage/row-reader.ts';
import { lndTowerMigrations } from './schema.ts';

/** The maximum number of rows changed per call, so that a large backlog cannot stall the node. */
const MAX_ROWS = 256;

export interface QueuedState extends RevokedState {
  readonly id: number;
  readonly channelIndex: number;
  /** The time at which the revoked state was queued for upload to the towers. */
  readonly dueAtMs: number;
}

interface StateRow {
  id: number;
  channel_index: number;
  commitment_number: number;
  txid: Txid;
  output_index: number;
  amount_sat: Sat;
  feerate_per_kw: number;
  due_at_ms: number;
  checksum: number | null;
}

/** A tower's justice transaction is made from these columns. A wrong one would fail only once the peer has cheated. */
const CHECKSUM = new ColumnsChecksum([
  'channel_index',
  'commitment_number',
  'txid',
  'output_index',
  'amount_sat',
  'feerate_per_kw',
]);

const stateReader = (table: string, key: keyof StateRow): RowReader<StateRow, StateRow> =>
  new RowReader<StateRow, StateRow>({
    table,
    key: [key],
    formats: { ...CHECKSUM.formats, worth_sat: isSigned } as never,
    decode: (row, database) => CHECKSUM.verified(database, [table, row[key]], row),
  });

export const revokedStateRows = stateReader('revoked_states', 'id');
export const heldStateRows = stateReader('held_states', 'txid');

const COLUMNS = 'channel_index, commitment_number, txid, output_index, amount_sat, feerate_per_kw, checksum';
const TABLES = ['revoked_states', 'held_states'] as const;

/** Stores the revoked states that towers still need, in one queue per feerate. All towers share these queues. */
export class StateStore {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('lnd-towers', lndTowerMigrations);
    this.#database = database;
  }

  queue(channelIndex: number, state: RevokedState, nowMs: number): void {
    const sql = `INSERT INTO revoked_states (${COLUMNS}, due_at_ms) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`;
    this.#database.run(sql, ...valuesOf(channelIndex, state), nowMs);
  }

  hold(channelIndex: number, state: StateAtStake): void {
    const sql = `INSERT OR IGNORE INTO held_states (${COLUMNS}, worth_sat) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`;
    this.#database.run(sql, ...valuesOf(channelIndex, state), state.worthSat);
  }

  /**
   * Records that we failed to capture a revoked state of this channel, so no third-party tower will ever receive that
   * state.
   */
  noteMissed(channelIndex: number): void {
    const sql = `INSERT INTO tower_gaps (tower_id, channel_index, has_lost)
      SELECT id, ?, 1 FROM towers WHERE is_own = 0 ON CONFLICT DO UPDATE SET has_lost = 1`;
    this.#database.run(sql, channelIndex);
  }

  holds(channelIndex: number, minWorthSat: Sat): boolean {
    const sql = 'SELECT 1 AS found FROM held_states WHERE channel_index = ? AND worth_sat >= ? LIMIT 1';
    return this.#database.get(sql, channelIndex, minWorthSat) !== undefined;
  }

  /**
   * Moves a batch of deferred states into the upload queue, most valuable first. A state is moved only if its value to
   * the peer is at least `minWorthSat`. Call this in a database transaction.
   */
  release(channelIndex: number, minWorthSat: Sat, nowMs: number): void {
    const rows = this.#database.all<StateRow & { worth_sat: Sat }>(
      `SELECT * FROM held_states WHERE channel_index = ? AND worth_sat >= ? ORDER BY worth_sat DESC LIMIT ${MAX_ROWS}`,
      channelIndex,
      minWorthSat,
    );
    for (const row of rows) {
      const sound = heldStateRows.ifSound(this.#database, row);
      if (sound === undefined) this.noteMissed(channelIndex);
      else this.queue(sound.channel_index, stateOf(sound), nowMs);
      const sql = 'DELETE FROM held_states WHERE channel_index = ? AND worth_sat = ? AND txid = ?';
      this.#database.run(sql, channelIndex, row.worth_sat, row.txid);
    }
  }

  /** Returns up to `limit` revoked states from the upload queue for `feeratePerKw`, starting after `afterId`. */
  next(feeratePerKw: number, afterId: number, limit: number): QueuedState[] {
    const sql = 'SELECT * FROM revoked_states WHERE feerate_per_kw = ? AND id > ? ORDER BY id LIMIT ?';
    const rows = this.#database.all<StateRow>(sql, feeratePerKw, afterId, limit);
    const states = revokedStateRows
      .all(this.#database, rows)
      .map((row) => ({ id: row.id, channelIndex: row.channel_index, dueAtMs: row.due_at_ms, ...stateOf(row) }));
    const lastId = rows[limit - 1]?.id;
    if (lastId === undefined || states.length === limit) return states;
    return [...states, ...this.next(feeratePerKw, lastId, limit - states.length)];
  }

  /** Whether the upload queue for `feeratePerKw` has more than `count` revoked states after `afterId`. */
  exceeds(feeratePerKw: number, afterId: number, count: number): boolean {
    const sql = 'SELECT id FROM revoked_states WHERE feerate_per_kw = ? AND id > ? LIMIT 1 OFFSET ?';
    return this.#database.get(sql, feeratePerKw, afterId, count) !== undefined;
  }

  hasOfChannel(channelIndex: number, feeratePerKw: number, afterId: number): boolean {
    const sql =
      'SELECT id FROM revoked_states INDEXED BY revoked_states_by_channel WHERE channel_index = ? AND feerate_per_kw = ? AND id > ? LIMIT 1';
    return this.#database.get(sql, channelIndex, feeratePerKw, afterId) !== undefined;
  }

  /**
   * Returns the indexes of the channels that have stored revoked states, whether their upload is queued or deferred.
   * The queries skip from one channel index to the next instead of scanning every row.
   */
  channels(): Set<number> {
    const found = new Set<number>();
    for (const table of TABLES) {
      const sql = `SELECT min(channel_index) AS least FROM ${table} WHERE channel_index > ?`;
      const after = (index: number) => this.#database.get<{ least: number | null }>(sql, index)?.least ?? null;
      for (let index = after(-1); index !== null; index = after(index)) found.add(index);
    }
    return found;
  }

  /** Deletes a batch of a channel's rows. Returns whether there were any. */
  dropChannel(channelIndex: number): boolean {
    // ORDER BY makes the choice of rows deterministic, so that a standby node deletes the same rows when it replays the
    // statement. In both tables, an index already provides the order.
    const drop = (table: string, key: string, order = key): number =>
      this.#database.run(
        `DELETE FROM ${table} WHERE (${key}) IN (SELECT ${key} FROM ${table} WHERE channel_index = ? ORDER BY ${order} LIMIT ${MAX_ROWS})`,
        channelIndex,
      ).changes;
    return (
      drop('revoked_states', 'id', 'feerate_per_kw, id') > 0 ||
      drop('held_states', 'channel_index, worth_sat, txid') > 0
    );
  }

  /**
   * Deletes a batch of states that all towers have acknowledged, oldest first. Returns whether anything was deleted.
   */
  dropConfirmed(feeratePerKw: number): boolean {
    const sql = `DELETE FROM revoked_states WHERE id IN (
      SELECT id FROM revoked_states
      WHERE feerate_per_kw = ? AND id <= (SELECT min(state_id) FROM tower_cursors WHERE feerate_per_kw = ?)
      ORDER BY id LIMIT ${MAX_ROWS})`;
    return this.#database.run(sql, feeratePerKw, feeratePerKw).changes > 0;
  }
}

/** Returns the values of `COLUMNS`. */
function valuesOf(channelIndex: number, state: RevokedState): SqlParameter[] {
  const row = {
    channel_index: channelIndex,
    commitment_number: state.commitmentNumber,
    txid: state.txid,
    output_index: state.outputIndex,
    amount_sat: state.amountSat,
    feerate_per_kw: state.feeratePerKw,
  };
  return [...Object.values(row), CHECKSUM.of(row)];
}

const stateOf = (row: StateRow): RevokedState => ({
  commitmentNumber: row.commitment_number,
  txid: row.txid,
  outputIndex: row.output_index,
  amountSat: row.amount_sat,
  feeratePerKw: row.feerate_per_kw,
});
