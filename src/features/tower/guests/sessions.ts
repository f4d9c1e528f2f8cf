import {
  NO_SESSION,
  stepServerSession,
  type ServerReply,
  type ServerSessionData,
  type ServerSessionEvent,
  type ServerSessionState,
} from '../../../../machines/tower/server-session.machine.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { BlobEraser } from './blob-eraser.ts';

/** The sessions of an invitation have this much together. */
export interface Usage {
  readonly sessions: number;
  /** The sum of the sessions' sizes, which is what counts against the quota. */
  readonly grantedUpdates: number;
  readonly storedUpdates: number;
}

interface SessionRow extends ServerSessionData {
  readonly id: number;
  readonly state: ServerSessionState;
}

const SESSION = `
  SELECT id, state, blob_type AS blobType, feerate_per_kw AS feeratePerKw, max_updates AS maxUpdates,
    last_applied AS lastApplied, last_hint AS lastHint, client_last_applied AS clientLastApplied
  FROM guest_sessions WHERE invitation_id = ? AND client_key = ?`;
const SAVE = `
  INSERT INTO guest_sessions (id, invitation_id, client_key, state, blob_type, feerate_per_kw, max_updates, last_applied,
    last_hint, client_last_applied)
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
  ON CONFLICT DO UPDATE SET state = excluded.state, blob_type = excluded.blob_type,
    feerate_per_kw = excluded.feerate_per_kw, max_updates = excluded.max_updates, last_applied = excluded.last_applied,
    last_hint = excluded.last_hint, client_last_applied = excluded.client_last_applied`;
const USAGE = `
  SELECT sessions, granted_updates AS grantedUpdates, stored_updates AS storedUpdates
  FROM guest_accounts WHERE invitation_id = ?`;

/** So many sessions of an invitation lapse with one block, since each takes a step of its chart. */
const LAPSES_PER_BLOCK = 32;

/** Takes the guests' sessions through their chart, and keeps their blobs. Nothing of them is held in memory. */
export class Sessions {
  readonly #database: Database;
  readonly #eraser: BlobEraser;
  readonly #onBlob: (hint: number) => void;

  /** `onBlob` is called within the transaction that stores a blob. */
  constructor(database: Database, eraser: BlobEraser, onBlob: (hint: number) => void) {
    this.#database = database;
    this.#eraser = eraser;
    this.#onBlob = onBlob;
  }

  usage(invitationId: number): Usage {
    return this.#database.get<Usage>(USAGE, invitationId) ?? { sessions: 0, grantedUpdates: 0, storedUpdates: 0 };
  }

  /** Returns the reply, which may leave once the transaction around this call is on disk. */
  step(invitationId: number, clientKey: Uint8Array, event: ServerSessionEvent): ServerReply | undefined {
    const row = this.#database.get<SessionRow>(SESSION, invitationId, clientKey);
    const before = row ?? NO_SESSION;
    const { state, data, effects } = stepServerSession(row?.state ?? 'unknown', before, event);
    if (state === 'deleted' || state === 'lapsed') {
      this.#database.run('DELETE FROM guest_sessions WHERE id = ?', row?.id);
      this.#eraser.wake();
    } else if (data !== before) {
      const terms = [data.blobType, data.feeratePerKw, data.maxUpdates];
      const progress = [data.lastApplied, data.lastHint, data.clientLastApplied];
      this.#database.run(SAVE, row?.id, invitationId, clientKey, state, ...terms, ...progress);
    }
    for (const effect of effects) {
      if (effect.type !== 'keepBlob') return effect;
      const sql = 'INSERT INTO guest_blobs (session_id, hint, blob) VALUES (?, ?, ?)';
      this.#database.run(sql, row?.id, effect.hint, effect.blob);
      this.#onBlob(effect.hint);
    }
    return undefined;
  }

  /** Ends some of an invitation's sessions. Must be called within a transaction. */
  lapse(invitationId: number): void {
    const sql = 'SELECT client_key AS clientKey FROM guest_sessions WHERE invitation_id = ? LIMIT ?';
    for (const { clientKey } of this.#database.all<{ clientKey: Uint8Array }>(sql, invitationId, LAPSES_PER_BLOCK))
      this.step(invitationId, clientKey, { type: 'lapse' });
  }
}
