import { SESSION_FEERATES_PER_KW } from '../../../../machines/tower/revoked-state.ts';
import { lastRowId, type Database } from '../../../common/storage/database.ts';
import { RowReader } from '../../../common/storage/row-reader.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { QueuedState, StateStore } from './state-store.ts';

/** The maximum number of updates per session, as in lnd's client. */
export const SESSION_UPDATES = 1_024;

export interface Session {
  readonly id: number;
  readonly feeratePerKw: number;
  /** A private key used only for this session. The tower identifies the session by the corresponding public key. */
  readonly secretKey: Uint8Array;
  /** The number of updates that the tower has acknowledged. */
  readonly applied: number;
  /**
   * The ids of the states that have sequence numbers but are not acknowledged yet. The tower may or may not have
   * received them.
   */
  readonly pendingIds: readonly number[];
}

/** Records that a tower permanently lacks some revoked states of a channel. */
export interface Gap {
  readonly channelIndex: number;
  /** The number of commitments that the peer had already revoked when the tower was added. */
  readonly earlierStates: number;
  /**
   * True if the tower is missing a state that we can no longer send. This flag covers only states that were revoked
   * after the tower was added.
   */
  readonly hasLost: boolean;
}

interface SessionRow {
  id: number;
  feerate_per_kw: number;
  secret_key: Uint8Array;
  applied: number;
  pending_ids: string;
}

/**
 * Stores our sessions with one tower, and the tower's cursors. There is one upload queue of revoked states per feerate.
 * In each queue, a cursor marks the last state that the tower has acknowledged.
 */
export class SessionStore {
  readonly #database: Database;
  readonly #states: StateStore;
  readonly #towerId: number;

  /** For a new tower, records how many states of each channel were revoked before the tower was added. */
  constructor(database: Database, states: StateStore, towerId: number, channels: Iterable<LiveChannel>) {
    this.#database = database;
    this.#states = states;
    this.#towerId = towerId;
    if (database.get('SELECT 1 AS found FROM tower_cursors WHERE tower_id = ?', towerId) !== undefined) return;
    database.transaction(() => {
      for (const feeratePerKw of SESSION_FEERATES_PER_KW)
        database.run('INSERT INTO tower_cursors VALUES (?, ?, 0)', towerId, feeratePerKw);
      const sql = 'INSERT INTO tower_gaps (tower_id, channel_index, earlier_states) VALUES (?, ?, ?)';
      for (const { index, data } of channels)
        if (data.remoteRevocations > 0) database.run(sql, towerId, index, data.remoteRevocations);
    });
  }

  /**
   * Returns the tower's position in the upload queue for `feeratePerKw`. This is the id of the last state that the
   * tower has acknowledged.
   */
  cursor(feeratePerKw: number): number {
    const sql = 'SELECT state_id FROM tower_cursors WHERE tower_id = ? AND feerate_per_kw = ?';
    return this.#database.get<{ state_id: number }>(sql, this.#towerId, feeratePerKw)?.state_id ?? 0;
  }

  gaps(): Gap[] {
    type Row = { channel_index: number; earlier_states: number; has_lost: number };
    return this.#database.all<Row>('SELECT * FROM tower_gaps WHERE tower_id = ?', this.#towerId).map((row) => ({
      channelIndex: row.channel_index,
      earlierStates: row.earlier_states,
      hasLost: row.has_lost === 1,
    }));
  }

  hasGap(channelIndex: number): boolean {
    const sql = 'SELECT 1 AS found FROM tower_gaps WHERE tower_id = ? AND channel_index = ?';
    return this.#database.get(sql, this.#towerId, channelIndex) !== undefined;
  }

  open(feeratePerKw: number): Session | undefined {
    return this.#sessions('is_open = 1 AND feerate_per_kw = ?', feeratePerKw)[0];
  }

  all(limit: number): Session[] {
    return this.#sessions('1 LIMIT ?', limit);
  }

  /** Returns closed, non-empty sessions, the least recently checked first. */
  toCheck(limit: number): Session[] {
    return this.#sessions('is_open = 0 AND applied > 0 ORDER BY asked_at_ms, id DESC LIMIT ?', limit);
  }

  /**
   * Returns the closed sessions that are marked as unverified. When we discover that the tower has lost a session, we
   * have to ask whether it still has the other sessions.
   */
  unverified(limit: number): Session[] {
    return this.#sessions(
      'is_open = 0 AND applied > 0 AND is_doubted = 1 ORDER BY asked_at_ms, id DESC LIMIT ?',
      limit,
    );
  }

  /**
   * Returns the closed sessions that can be deleted. `channelIndexes` lists the channels that still need protection. A
   * session can be deleted only if it contains no states of those channels.
   */
  without(channelIndexes: readonly number[], limit: number): Session[] {
    const where = `is_open = 0 AND is_ahead = 0 AND (applied = 0 OR NOT EXISTS (
      SELECT 1 FROM tower_session_channels
      WHERE session_id = tower_sessions.id AND +channel_index IN (SELECT value FROM json_each(?)))) LIMIT ?`;
    return this.#sessions(where, JSON.stringify(channelIndexes), limit);
  }

  channelsOf({ id }: Session): number[] {
    const sql = 'SELECT channel_index FROM tower_session_channels WHERE session_id = ?';
    return this.#database.all<{ channel_index: number }>(sql, id).map((row) => row.channel_index);
  }

  add(feeratePerKw: number, secretKey: Uint8Array): Session {
    const sql = 'INSERT INTO tower_sessions (tower_id, feerate_per_kw, secret_key) VALUES (?, ?, ?)';
    this.#database.run(sql, this.#towerId, feeratePerKw, secretKey);
    return { id: lastRowId(this.#database), feeratePerKw, secretKey, applied: 0, pendingIds: [] };
  }

  /**
   * Assigns the session's next sequence numbers to `states`. Must be called before the states are sent to the tower.
   */
  number(session: Session, states: readonly QueuedState[]): Session {
    const pendingIds = states.map(({ id }) => id);
    this.#database.transaction(() => {
      const sql =
        'UPDATE tower_sessions SET pending_ids = ?, first_state_id = min(coalesce(first_state_id, ?), ?) WHERE id = ?';
      this.#database.run(sql, JSON.stringify(pendingIds), pendingIds[0], pendingIds[0], session.id);
      for (const index of new Set(states.map(({ channelIndex }) => channelIndex)))
        this.#database.run('INSERT OR IGNORE INTO tower_session_channels VALUES (?, ?)', session.id, index);
    });
    return { ...session, pendingIds };
  }

  /**
   * Records that the tower has exactly `applied` updates in this session. Any pending states beyond that count stay in
   * the queue and will be sent again.
   */
  confirm(session: Session, applied: number): Session {
    const { id, feeratePerKw, pendingIds } = session;
    if (pendingIds.length === 0) return session;
    this.#database.transaction(() => {
      this.#database.run("UPDATE tower_sessions SET applied = ?, pending_ids = '[]' WHERE id = ?", applied, id);
      const lastId = pendingIds[applied - session.applied - 1];
      // `noteLoss` may have rewound the upload queue's cursor while this batch was in flight. If so, leave the cursor
      // where it is, because advancing it would skip states that must be sent again.
      const [first] = this.#states.next(feeratePerKw, this.cursor(feeratePerKw), 1);
      if (lastId === undefined || first === undefined || first.id < (pendingIds[0] ?? 0)) return;
      this.#moveCursor(feeratePerKw, lastId);
      this.#states.dropConfirmed(feeratePerKw);
    });
    return { ...session, applied, pendingIds: [] };
  }

  /**
   * Records that the tower has lost data: it has only `applied` updates in this session, although it acknowledged more.
   *
   * If we still have the session's states, we queue them again. Otherwise we mark the session's channels as
   * unprotected. The tower may have lost other sessions too, so all closed sessions must be verified again.
   */
  noteLoss(session: Session, applied: number): void {
    const { id, feeratePerKw } = session;
    const database = this.#database;
    database.transaction(() => {
      const sql = 'SELECT first_state_id AS first, is_doubted FROM tower_sessions WHERE id = ?';
      const row = database.get<{ first: number | null; is_doubted: number }>(sql, id);
      const firstId = row?.first ?? 0;
      // The tower may have lost other sessions too, so mark all closed sessions as unverified. Skip this step if
      // `session` is already marked. In that case, we already knew about the tower's data loss and have marked the
      // other sessions.
      if (row?.is_doubted === 0)
        database.run('UPDATE tower_sessions SET is_doubted = 1 WHERE tower_id = ? AND is_open = 0', this.#towerId);
      this.#moveCursor(feeratePerKw, Math.min(this.cursor(feeratePerKw), firstId - 1));
      // If we have already deleted any of the session's states, we cannot resend them, so record that the tower is
      // permanently missing states. We only need to check the session's first state, because states are deleted in id
      // order.
      if (this.#states.next(feeratePerKw, firstId - 1, 1)[0]?.id !== firstId) this.noteGaps(this.channelsOf(session));
      database.run("UPDATE tower_sessions SET applied = ?, pending_ids = '[]', is_open = 0 WHERE id = ?", applied, id);
    });
  }

  /**
   * Records that the tower has more updates in this session than our database knows of. The unknown updates could
   * protect any channel, so we keep the session until the tower is removed.
   */
  noteAhead({ id }: Session, applied: number): void {
    const sql = "UPDATE tower_sessions SET applied = ?, pending_ids = '[]', is_ahead = 1, is_open = 0 WHERE id = ?";
    this.#database.run(sql, applied, id);
  }

  noteAsked({ id }: Session, nowMs: number): void {
    this.#database.run('UPDATE tower_sessions SET asked_at_ms = ? WHERE id = ?', nowMs, id);
  }

  noteAnswered({ id }: Session): void {
    this.#database.run('UPDATE tower_sessions SET is_doubted = 0 WHERE id = ? AND is_doubted = 1', id);
  }

  close({ id }: Session): void {
    this.#database.run('UPDATE tower_sessions SET is_open = 0 WHERE id = ?', id);
  }

  remove({ id }: Session): void {
    this.#database.run('DELETE FROM tower_sessions WHERE id = ?', id);
  }

  /**
   * Records that the tower is permanently missing some revoked states of these channels. Call this in a database
   * transaction.
   */
  noteGaps(channelIndexes: readonly number[]): void {
    const sql =
      'INSERT INTO tower_gaps (tower_id, channel_index, has_lost) VALUES (?, ?, 1) ON CONFLICT DO UPDATE SET has_lost = 1';
    for (const index of channelIndexes) this.#database.run(sql, this.#towerId, index);
  }

  #moveCursor(feeratePerKw: number, stateId: number): void {
    const sql = 'UPDATE tower_cursors SET state_id = ? WHERE tower_id = ? AND feerate_per_kw = ?';
    this.#database.run(sql, stateId, this.#towerId, feeratePerKw);
  }

  #sessions(where: string, ...parameters: readonly (number | string)[]): Session[] {
    const sql = `SELECT * FROM tower_sessions WHERE tower_id = ? AND ${where}`;
    return sessionRows.all(this.#database, this.#database.all(sql, this.#towerId, ...parameters));
  }
}

/** The client opens a new session in place of a damaged one, and sends the states that are still queued. */
export const sessionRows = new RowReader<SessionRow, Session>({
  table: 'tower_sessions',
  key: ['id'],
  decode: (row) => ({
    id: row.id,
    feeratePerKw: row.feerate_per_kw,
    secretKey: row.secret_key,
    applied: row.applied,
    pendingIds: JSON.parse(row.pending_ids) as number[],
  }),
});
