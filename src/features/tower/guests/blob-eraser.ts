import type { DoorOptions } from '../tower-options.ts';

/** A transaction deletes at most so many blobs. An invitation may have millions, which would take seconds. */
export const BLOBS_ERASED_AT_ONCE = 1_024;
/** A transaction looks at no more sessions than this, however few blobs they have. */
const SESSIONS_AT_ONCE = 64;

type BlobEraserOptions = Pick<DoorOptions, 'database' | 'writes'>;

/**
 * Deletes, in portions, the blobs of sessions that were deleted, have lapsed or went with their invitation. The table
 * `ended_sessions` says what is left to do, so the work goes on after a restart.
 */
export class BlobEraser {
  readonly #options: BlobEraserOptions;
  #state: 'idle' | 'queued' | 'stopped' = 'idle';

  constructor(options: BlobEraserOptions) {
    this.#options = options;
  }

  /** Begins to delete if there is something to delete. A write may call this. */
  wake(): void {
    if (this.#hasWork()) this.#queue();
  }

  stop(): void {
    this.#state = 'stopped';
  }

  #hasWork(): boolean {
    return this.#options.database.get('SELECT id FROM ended_sessions LIMIT 1') !== undefined;
  }

  #queue(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'queued';
    this.#options.writes
      .write(() => {
        if (this.#state === 'queued') this.#state = 'idle';
        this.#eraseSome();
        return this.#hasWork();
      })
      .then(
        (hasWork) => hasWork && this.#queue(),
        // A write that fails ends the whole tower.
        () => {},
      );
  }

  #eraseSome(): void {
    const { database } = this.#options;
    let left = BLOBS_ERASED_AT_ONCE;
    for (const { id } of database.all<{ id: number }>('SELECT id FROM ended_sessions LIMIT ?', SESSIONS_AT_ONCE)) {
      const sql = 'DELETE FROM guest_blobs WHERE id IN (SELECT id FROM guest_blobs WHERE session_id = ? LIMIT ?)';
      left -= database.run(sql, id, left).changes;
      if (left === 0) return;
      database.run('DELETE FROM ended_sessions WHERE id = ?', id);
    }
  }
}
