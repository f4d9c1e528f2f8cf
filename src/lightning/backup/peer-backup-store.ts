import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { isNodeId, plainRows } from '../../common/storage/row-reader.ts';
import { WriteBehind } from '../../common/storage/write-behind.ts';

export const peerBackupMigrations: readonly Migration[] = [
  {
    name: 'copies at peers, and those that were needed',
    sql: `CREATE TABLE backup_copies (
            node_id TEXT PRIMARY KEY, digest TEXT NOT NULL, num_channels INTEGER NOT NULL,
            made_at INTEGER NOT NULL, returned_at INTEGER
          ) STRICT, WITHOUT ROWID;
          CREATE TABLE found_copies (
            node_id TEXT PRIMARY KEY, num_channels INTEGER NOT NULL, found_at INTEGER NOT NULL, blob BLOB
          ) STRICT;`,
  },
  {
    name: 'the latest backup that each peer was sent',
    sql: 'CREATE TABLE sent_backups (node_id TEXT PRIMARY KEY, made_at INTEGER NOT NULL) STRICT, WITHOUT ROWID;',
  },
  { name: 'the hash of the blob at each peer', sql: 'ALTER TABLE backup_copies ADD COLUMN blob_hash TEXT;' },
];

/** Our record of which backup a peer stores for us, as far as we know. */
export interface PeerBackupRecord {
  readonly nodeId: NodeId;
  readonly digest: string;
  readonly numChannels: number;
  readonly madeAtMs: number;
  /**
   * The time at which the peer returned this backup to us, or undefined if it has not done so. The peer storage
   * protocol has no acknowledgment, so a returned backup is our only proof that the peer stored it.
   */
  readonly returnedAtMs: number | undefined;
}

/** A backup that a peer returned to us. It lists channels that were missing from our database. */
export interface FoundBackup {
  readonly nodeId: NodeId;
  readonly numChannels: number;
  readonly foundAtMs: number;
  /**
   * The encrypted backup. We keep it until its channels are restored, since the peer might not return it a second time.
   */
  readonly blob: Uint8Array | undefined;
}

/** Tracks which backup each peer stores for us. */
export class PeerBackupStore {
  readonly #database: Database;
  /** After a restart, every peer returns its backup. The times are only shown to the owner, so they share commits. */
  readonly #returns: WriteBehind;

  constructor(database: Database, clock: Clock) {
    this.#database = database;
    this.#returns = new WriteBehind({ database, clock, delayMs: 1_000, maxWrites: Infinity, onError: () => {} });
    database.migrate('backup copies', peerBackupMigrations);
  }

  stop(): void {
    this.#returns.stop();
  }

  records(): PeerBackupRecord[] {
    this.#returns.flush();
    const rows = this.#database.all<PeerBackupRecord>(
      `SELECT node_id AS nodeId, digest, num_channels AS numChannels, made_at AS madeAtMs, returned_at AS returnedAtMs
         FROM backup_copies`,
    );
    return recordRows.all(this.#database, rows).map((row) => ({ ...row, returnedAtMs: row.returnedAtMs ?? undefined }));
  }

  digestAt(nodeId: NodeId): string | undefined {
    return this.#database.get<{ digest: string }>('SELECT digest FROM backup_copies WHERE node_id = ?', nodeId)?.digest;
  }

  /** Pass `blobHash` only if this database has all the channels in that blob. */
  record({ nodeId, digest, numChannels, madeAtMs, returnedAtMs }: PeerBackupRecord, blobHash?: string): void {
    const values = [nodeId, digest, numChannels, madeAtMs, returnedAtMs ?? null, blobHash ?? null];
    this.#database.run('INSERT OR REPLACE INTO backup_copies VALUES (?, ?, ?, ?, ?, ?)', ...values);
  }

  /** If the peer has returned the very blob that is on record, notes the time and returns true. */
  confirm(nodeId: NodeId, blobHash: string, returnedAtMs: number): boolean {
    const sql = 'SELECT 1 FROM backup_copies WHERE node_id = ? AND blob_hash = ?';
    if (this.#database.get(sql, nodeId, blobHash) === undefined) return false;
    const update = 'UPDATE backup_copies SET returned_at = ? WHERE node_id = ? AND blob_hash = ?';
    this.#returns.put(nodeId, undefined, update, returnedAtMs, nodeId, blobHash);
    return true;
  }

  /**
   * Returns the creation time of the newest backup sent to this peer. This time stays the same even if the peer returns
   * an older backup.
   */
  lastSentMs(nodeId: NodeId): number | undefined {
    return this.#database.get<{ ms: number }>('SELECT made_at AS ms FROM sent_backups WHERE node_id = ?', nodeId)?.ms;
  }

  /** Records the creation time of a backup for this peer. Must be called before the backup is sent. */
  noteSent(nodeId: NodeId, madeAtMs: number): void {
    const latestMs = Math.max(madeAtMs, this.lastSentMs(nodeId) ?? 0);
    this.#database.run('INSERT OR REPLACE INTO sent_backups VALUES (?, ?)', nodeId, latestMs);
  }

  forget(nodeId: NodeId): void {
    if (this.digestAt(nodeId) !== undefined) this.#database.run('DELETE FROM backup_copies WHERE node_id = ?', nodeId);
  }

  /**
   * Returns the peer storage backups that listed channels missing from our database. The backups are in the order in
   * which we found them.
   */
  found(withBlobs: boolean = true): FoundBackup[] {
    const rows = this.#database.all<FoundBackup>(
      `SELECT node_id AS nodeId, num_channels AS numChannels, found_at AS foundAtMs, ${withBlobs ? '' : 'NULL AS'} blob
         FROM found_copies ORDER BY found_at, node_id`,
    );
    return foundRows.all(this.#database, rows).map((row) => ({ ...row, blob: row.blob ?? undefined }));
  }

  saveFound({ nodeId, numChannels, foundAtMs, blob }: FoundBackup): void {
    const values = [nodeId, numChannels, foundAtMs, blob ?? null];
    this.#database.run('INSERT OR REPLACE INTO found_copies VALUES (?, ?, ?, ?)', ...values);
  }
}

const recordRows = plainRows<PeerBackupRecord>('backup_copies', ['nodeId'], { nodeId: isNodeId });
const foundRows = plainRows<FoundBackup>('found_copies', ['nodeId'], { nodeId: isNodeId });
