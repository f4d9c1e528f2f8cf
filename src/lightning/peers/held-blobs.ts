import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import type { Database, Migration } from '../../common/storage/database.ts';

export const blobMigrations: readonly Migration[] = [
  {
    name: 'blobs',
    sql: 'CREATE TABLE peer_blobs (node_id TEXT PRIMARY KEY, kept_until INTEGER NOT NULL, blob BLOB NOT NULL) STRICT;',
  },
];

/** BOLT 1, "Peer storage": a blob stays at least so many blocks after the last channel with its sender has closed. */
export const KEPT_BLOCKS = 2_016;
/** BOLT 1 lets a node store only one update a minute. A few more are stored at once, as when a channel opens. */
const WRITES = { burst: 5, perSecond: 1 / 60 };
const WRITE_DELAY_MS = 60_000;
const MAX_RATED_PEERS = 10_000;

/** The peer has a channel with this node that a block has confirmed, only others, or none. */
export type Standing = 'confirmed' | 'unconfirmed' | 'none';

export interface HeldBlobsOptions {
  readonly database: Database;
  readonly clock: Clock;
  readonly standingOf: (nodeId: NodeId) => Standing;
  readonly blockHeight: () => number;
  /** Runs a use of the database, and logs its failure: channels work without these blobs. */
  readonly tried: (use: () => void) => void;
}

/**
 * Stores one blob for each peer that has a channel with this node (BOLT 1, "Peer storage"). Only a confirmed channel
 * earns a blob the time after the close, and the node accepts few others. So nobody fills the disk for nothing.
 */
export class HeldBlobs {
  readonly #options: HeldBlobsOptions;
  readonly #writes: RateLimiter;
  /** Each stored blob stays at least up to this height. */
  readonly #keptUntil = new Map<NodeId, number>();
  /** These blobs came too soon after others, and wait for their turn on the disk. */
  readonly #waiting = new Map<NodeId, { readonly blob: Uint8Array; readonly cancel: () => void }>();

  constructor(options: HeldBlobsOptions) {
    const { database, clock } = options;
    this.#options = options;
    this.#writes = new RateLimiter(clock, WRITES, MAX_RATED_PEERS);
    database.migrate('peer storage', blobMigrations);
    const rows = database.all<{ node_id: NodeId; kept_until: number }>('SELECT node_id, kept_until FROM peer_blobs');
    for (const row of rows) this.#keptUntil.set(row.node_id, row.kept_until);
  }

  get count(): number {
    return this.#keptUntil.size;
  }

  /** Takes the blob of a `peer_storage`. That of a peer without a channel is dropped. */
  put(nodeId: NodeId, blob: Uint8Array): void {
    const { clock, standingOf } = this.#options;
    if (standingOf(nodeId) === 'none') return;
    const waiting = this.#waiting.get(nodeId);
    if (waiting === undefined && this.#writes.take(nodeId)) return this.#write(nodeId, blob);
    const cancel = waiting?.cancel ?? clock.setTimer(WRITE_DELAY_MS, () => this.#flush(nodeId));
    this.#waiting.set(nodeId, { blob, cancel });
  }

  /** Returns the peer's latest blob. */
  get(nodeId: NodeId): Uint8Array | undefined {
    const { database, tried } = this.#options;
    let blob = this.#waiting.get(nodeId)?.blob;
    if (blob !== undefined || !this.#keptUntil.has(nodeId)) return blob;
    tried(() => {
      blob = database.get<{ blob: Uint8Array }>('SELECT blob FROM peer_blobs WHERE node_id = ?', nodeId)?.blob;
    });
    return blob;
  }

  /** Call this with each block, and for the peer of a channel that has ended. It deletes the expired blobs. */
  review(nodeIds: Iterable<NodeId> = this.#keptUntil.keys()): void {
    const { database, standingOf, blockHeight, tried } = this.#options;
    const height = blockHeight();
    for (const nodeId of nodeIds) {
      const until = this.#keptUntil.get(nodeId);
      if (until === undefined || until > height + KEPT_BLOCKS) continue;
      const standing = standingOf(nodeId);
      tried(() => {
        if (standing === 'confirmed') {
          const later = this.#keepingFor(nodeId);
          database.run('UPDATE peer_blobs SET kept_until = ? WHERE node_id = ?', later, nodeId);
          this.#keptUntil.set(nodeId, later);
        } else if (standing === 'none' && until < height) {
          database.run('DELETE FROM peer_blobs WHERE node_id = ?', nodeId);
          this.#keptUntil.delete(nodeId);
        }
      });
    }
  }

  /** Writes the blobs that wait. */
  stop(): void {
    for (const nodeId of this.#waiting.keys()) this.#flush(nodeId);
  }

  #flush(nodeId: NodeId): void {
    const waiting = this.#waiting.get(nodeId);
    if (waiting === undefined) return;
    waiting.cancel();
    this.#waiting.delete(nodeId);
    this.#writes.take(nodeId);
    this.#write(nodeId, waiting.blob);
  }

  #write(nodeId: NodeId, blob: Uint8Array): void {
    const until = this.#keepingFor(nodeId);
    this.#options.tried(() => {
      this.#options.database.run('INSERT OR REPLACE INTO peer_blobs VALUES (?, ?, ?)', nodeId, until, blob);
      this.#keptUntil.set(nodeId, until);
    });
  }

  /** A confirmed channel gets twice the time, so that its row is not written again with each block. */
  #keepingFor(nodeId: NodeId): number {
    const { standingOf, blockHeight } = this.#options;
    return standingOf(nodeId) === 'confirmed' ? blockHeight() + 2 * KEPT_BLOCKS : (this.#keptUntil.get(nodeId) ?? 0);
  }
}
