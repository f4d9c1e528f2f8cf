import {
  createPeerStorageActor,
  type PeerStorageEffect,
  type PeerStorageEvent,
  type PeerStorageState,
} from '../../../machines/backup/peer-storage.machine.ts';
import type { Unexpected } from '../../../machines/payment/stepping.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { LiveActor } from '../../common/runtime/live-actor.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import type { LightningOptions } from '../options.ts';
import { NONCE_BYTES } from './backup-codec.ts';
import type { BackupChannel, BackupContent } from './backup-content.ts';
import { BackupRing } from './backup-ring.ts';
import {
  peerBackupFor,
  decodePeerBackup,
  encodePeerBackup,
  numChannelsIn,
  withoutUnfunded,
} from './peer-backup-codec.ts';
import type { RestorerParts } from './peer-backup-restorer.ts';
import type { PeerBackupRecord, PeerBackupStore } from './peer-backup-store.ts';
import { UploadQueue } from './upload-queue.ts';

export interface PeerBackupSenderOptions
  extends Pick<RestorerParts, 'backups' | 'peers'>, Pick<LightningOptions, 'clock' | 'logger' | 'randomBytes'> {
  readonly store: PeerBackupStore;
  /** Called with each backup that a peer returns. Returns whether the backup has channels that our database lacks. */
  readonly isNeeded: (nodeId: NodeId, content: BackupContent, blob: Uint8Array) => boolean;
  /**
   * Called when a peer returns a backup that proves our database to be stale. That is the case if the returned backup
   * is newer than any backup that we have a record of sending to the peer.
   */
  readonly onDatabaseOld: () => void;
  /**
   * Runs a database operation, and logs any error instead of throwing it. Channels keep working even if peer storage
   * fails.
   */
  readonly tried: (use: () => void) => void;
}

/** The status of the backup that one peer stores for us. */
export interface PeerBackupStatus {
  readonly nodeId: NodeId;
  readonly state: 'current' | 'outdated' | 'none' | 'unsupported';
  readonly record: PeerBackupRecord | undefined;
  /** The number of channels that do not fit into the backup that we send to this peer. */
  readonly numLeftOut: number;
}

interface Connection {
  readonly actor: LiveActor<PeerStorageEvent, PeerStorageEffect | Unexpected, PeerStorageState, undefined>;
  cancelTimer: () => void;
  /**
   * Whether the peer has already sent `peer_storage_retrieval` on this connection. If so, we ignore further blobs
   * without decrypting them.
   */
  hasReturned: boolean;
  /** Whether the peer is one of the `URGENT_HOLDERS` of a change that it has not been sent yet. */
  isUrgent: boolean;
}

/**
 * The rate limit for the `peer_storage` messages that we send to each peer. The backup contains peer addresses. Without
 * a limit, one peer could keep changing its address to make us keep resending the backup to all other peers.
 */
const SENDS: Rate = { burst: 10, perSecond: 1 / 60 };
const MAX_RATED_PEERS = 10_000;
const MAX_DECODED_CHANNELS = 10_000;
/**
 * A changed channel goes at once to this many connected peers: its own peer, and those just before it in the ring. The
 * other peers can wait, because their outdated backups still lead a restore to these peers.
 */
const URGENT_HOLDERS = 4;

/** Sends our latest channel backup to each channel peer that offers `option_provide_storage`. */
export class PeerBackupSender {
  readonly #options: PeerBackupSenderOptions;
  readonly #connections = new Map<NodeId, Connection>();
  readonly #decoded = new BoundedMap<string, BackupChannel>(MAX_DECODED_CHANNELS);
  readonly #sends: RateLimiter;
  readonly #queue: UploadQueue;
  /**
   * The full backup, from which we build the backup for each peer. An attacker could cause uploads for free by opening
   * channels, so the ring leaves out unconfirmed channels in which we have no funds.
   */
  #ring: BackupRing | undefined;
  /** Set while the backup has changes that `#ring` lacks. */
  #cancelUpdate: (() => void) | undefined;

  constructor(options: PeerBackupSenderOptions) {
    this.#options = options;
    this.#sends = new RateLimiter(options.clock, SENDS, MAX_RATED_PEERS);
    this.#queue = new UploadQueue(options.clock, (nodeId) => options.tried(() => this.#upload(nodeId)));
  }

  peerChanged(nodeId: NodeId, isUp: boolean): void {
    this.#connections.get(nodeId)?.cancelTimer();
    this.#connections.delete(nodeId);
    this.#queue.delete(nodeId);
    if (!isUp || !this.#offersStorage(nodeId)) return;
    this.#connections.set(nodeId, {
      actor: new LiveActor(createPeerStorageActor),
      cancelTimer: () => {},
      hasReturned: false,
      isUrgent: false,
    });
    this.#step(nodeId, { type: 'connected' });
  }

  /** Handles `peer_storage_retrieval`. The blob is ignored unless we encrypted it for this peer. */
  returned(nodeId: NodeId, blob: Uint8Array): void {
    const { backups, store, clock, logger, isNeeded, onDatabaseOld, tried } = this.#options;
    const connection = this.#connections.get(nodeId);
    if (connection === undefined || connection.hasReturned) return;
    connection.hasReturned = true;
    // Most peers return the blob that is on record. It has nothing new, so we save the work of decoding it.
    const blobHash = hexOf(sha256(blob));
    let isOnRecord = false;
    tried(() => (isOnRecord = store.confirm(nodeId, blobHash, clock.now())));
    if (isOnRecord) return this.#step(nodeId, { type: 'returned', isNeeded: false });
    const content = decodePeerBackup(blob, backups.owner, nodeId, this.#decoded);
    if (content === 'foreign') return;
    // An upload that is still queued must not overwrite a backup that we need.
    this.#queue.delete(nodeId);
    // Assume that we need this backup for a restore, unless we can verify that every channel in it is already in our
    // database.
    let needed = true;
    if (content === 'unreadable')
      logger.warn(
        { peer: nodeId },
        'a newer version of Runnel wrote the backup that this peer stores, so it is not overwritten',
      );
    else
      tried(() => {
        // Compare the returned backup with the last backup that we have a record of sending. If the returned backup is
        // newer, our database is stale. The peer cannot forge this evidence, because only we can encrypt a backup. If
        // the returned backup is older, we learn nothing, since the peer may simply have ignored our updates.
        if (content.createdAtMs > (store.lastSentMs(nodeId) ?? Infinity)) {
          onDatabaseOld();
          store.noteSent(nodeId, content.createdAtMs);
        }
        needed = isNeeded(nodeId, content, blob);
        store.record(recordOf(nodeId, new BackupRing(content), content, clock.now()), needed ? undefined : blobHash);
      });
    this.#step(nodeId, { type: 'returned', isNeeded: needed });
  }

  restored(nodeId: NodeId): void {
    this.#step(nodeId, { type: 'restored' });
  }

  backupChanged(): void {
    // The timer lets all the changes of one turn share one update.
    if (this.#ring !== undefined) this.#cancelUpdate ??= this.#options.clock.setTimer(0, () => this.#currentRing());
  }

  /**
   * Sends the backup again when a channel opens. Some peers discard our backup if it arrives before they consider the
   * channel open.
   */
  channelOpened(nodeId: NodeId): void {
    const { store, tried } = this.#options;
    if (!this.#connections.has(nodeId)) return;
    tried(() => store.forget(nodeId));
    this.#step(nodeId, { type: 'changed' });
  }

  /** Returns the backup status for each peer that has a channel in our backup or stores a backup for us. */
  status(): PeerBackupStatus[] {
    const { store, peers } = this.#options;
    const ring = this.#currentRing();
    const { content } = ring;
    const records = new Map(store.records().map((record) => [record.nodeId, record]));
    const nodeIds = new Set([...content.channels.map(({ remoteNodeId }) => hexOf(remoteNodeId)), ...records.keys()]);
    return [...nodeIds].map((nodeId): PeerBackupStatus => {
      const record = records.get(nodeId);
      if (record === undefined) {
        const isUnsupported = peers.isUp(nodeId) && !this.#offersStorage(nodeId);
        return { nodeId, state: isUnsupported ? 'unsupported' : 'none', record, numLeftOut: 0 };
      }
      const isCurrent = ring.digestFor(nodeId) === record.digest;
      const numLeftOut = numChannelsIn(content) - (isCurrent ? record.numChannels : ring.shareOf(nodeId).length);
      return { nodeId, state: isCurrent ? 'current' : 'outdated', record, numLeftOut };
    });
  }

  stop(): void {
    for (const nodeId of this.#connections.keys()) this.peerChanged(nodeId, false);
    this.#queue.stop();
    this.#options.store.stop();
    this.#cancelUpdate?.();
    this.#ring = undefined;
  }

  #offersStorage(nodeId: NodeId): boolean {
    return hasFeature(this.#options.peers.features(nodeId), 'option_provide_storage');
  }

  #step(nodeId: NodeId, event: PeerStorageEvent): void {
    const { clock, store, tried } = this.#options;
    const connection = this.#connections.get(nodeId);
    if (connection === undefined) return;
    for (const effect of connection.actor.send(event)) {
      if (effect.type === 'wait') {
        connection.cancelTimer();
        connection.cancelTimer = clock.setTimer(effect.delayMs, () => this.#step(nodeId, { type: 'timer' }));
      }
      if (effect.type === 'forget') tried(() => store.forget(nodeId));
      if (effect.type === 'offer') tried(() => this.#offer(nodeId, connection));
    }
  }

  /** Returns the ring. If the backup has changed, first rebuilds the ring and notifies the affected connections. */
  #currentRing(): BackupRing {
    const earlier = this.#ring;
    if (earlier !== undefined && this.#cancelUpdate === undefined) return earlier;
    this.#cancelUpdate?.();
    this.#cancelUpdate = undefined;
    const ring = (this.#ring = new BackupRing(withoutUnfunded(this.#options.backups.content())));
    const affected = new Set<NodeId>();
    for (const holders of ring.affectedSince(earlier ?? ring)) {
      const nearest = new Set<Connection>();
      for (const nodeId of holders) {
        affected.add(nodeId);
        const connection = nearest.size < URGENT_HOLDERS ? this.#connections.get(nodeId) : undefined;
        if (connection !== undefined) nearest.add(connection);
      }
      for (const connection of nearest) connection.isUrgent = true;
    }
    for (const nodeId of affected) this.#step(nodeId, { type: 'changed' });
    return ring;
  }

  #needsUpload(nodeId: NodeId, ring: BackupRing): boolean {
    const { peers, store } = this.#options;
    return ring.hasChannelWith(nodeId) && ring.digestFor(nodeId) !== store.digestAt(nodeId) && peers.isWanted(nodeId);
  }

  #offer(nodeId: NodeId, connection: Connection): void {
    const ring = this.#currentRing();
    if (!this.#needsUpload(nodeId, ring)) return;
    const hasNone = this.#options.store.digestAt(nodeId) === undefined;
    this.#queue.add(nodeId, ring.shareOf(nodeId).length, connection.isUrgent || hasNone);
  }

  #upload(nodeId: NodeId): void {
    const { backups, peers, store, randomBytes } = this.#options;
    const [connection, ring] = [this.#connections.get(nodeId), this.#currentRing()];
    if (connection === undefined || !this.#needsUpload(nodeId, ring)) return;
    if (!this.#sends.take(nodeId)) return this.#step(nodeId, { type: 'changed' });
    const backup = peerBackupFor(ring, nodeId);
    const blob = encodePeerBackup(backup, backups.owner, nodeId, randomBytes(NONCE_BYTES));
    store.noteSent(nodeId, backup.createdAtMs);
    peers.send(nodeId, [encodeMessage({ type: 'peer_storage', blob })]);
    store.record(recordOf(nodeId, ring, backup, undefined), hexOf(sha256(blob)));
    connection.isUrgent = false;
  }
}

const recordOf = (
  nodeId: NodeId,
  ring: BackupRing,
  backup: BackupContent,
  returnedAtMs: number | undefined,
): PeerBackupRecord => ({
  nodeId,
  digest: ring.digestFor(nodeId),
  numChannels: numChannelsIn(backup),
  madeAtMs: backup.createdAtMs,
  returnedAtMs,
});
