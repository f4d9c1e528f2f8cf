import type { ChannelStateValue } from '../../../machines/channel/channel.ts';
import { hasCommitments, lifecycleOf } from '../../../machines/channel/lifecycle.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { encodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { LightningOptions } from '../options.ts';
import { HeldBlobs, type Standing } from '../peers/held-blobs.ts';
import { PeerBackupRestorer, type RestorerParts } from './peer-backup-restorer.ts';
import { PeerBackupSender } from './peer-backup-sender.ts';
import { PeerBackupStore } from './peer-backup-store.ts';

type StorageMessage = MessageOf<'peer_storage' | 'peer_storage_retrieval'>;

/** Implements both sides of BOLT 1, "Peer storage": peers store our backup, and we store their blobs. */
export class PeerStorage {
  readonly held: HeldBlobs;
  readonly copies: PeerBackupSender;
  readonly restorer: PeerBackupRestorer;
  readonly #parts: RestorerParts;

  constructor(options: LightningOptions, parts: RestorerParts, onDatabaseOld: () => void) {
    const { channels, feed, backups } = parts;
    const store = new PeerBackupStore(options.database, options.clock);
    const tried = (use: () => void): void => {
      try {
        use();
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        options.logger.warn({ err: error }, 'peer storage could not use the database');
      }
    };
    const standingOf = (nodeId: NodeId): Standing => {
      const funded = channels.ofPeer(nodeId).filter(({ lifecycle }) => hasCommitments(lifecycle));
      if (funded.length === 0) return 'none';
      return funded.some(({ isConfirmed }) => isConfirmed) ? 'confirmed' : 'unconfirmed';
    };
    const shared = { ...options, ...parts, store, tried };
    this.#parts = parts;
    this.held = new HeldBlobs({ ...shared, standingOf, blockHeight: () => feed.height });
    this.restorer = new PeerBackupRestorer({ ...shared, onRestored: (nodeId) => this.copies.restored(nodeId) });
    this.copies = new PeerBackupSender({
      ...shared,
      onDatabaseOld,
      isNeeded: (...copy) => this.restorer.take(...copy),
    });
    backups.onChange(() => this.copies.backupChanged());
  }

  /**
   * Call this before notifying the peer's channels of the connection. A channel sends `channel_reestablish` when it is
   * notified, and `peer_storage_retrieval` must be sent before that message.
   */
  peerChanged(nodeId: NodeId, isUp: boolean): void {
    const blob = isUp ? this.held.get(nodeId) : undefined;
    if (blob !== undefined) this.#parts.peers.send(nodeId, [encodeMessage({ type: 'peer_storage_retrieval', blob })]);
    this.copies.peerChanged(nodeId, isUp);
  }

  message(nodeId: NodeId, { type, blob }: StorageMessage): void {
    if (type === 'peer_storage') this.held.put(nodeId, blob);
    else this.copies.returned(nodeId, blob);
  }

  /** Call this for each channel that a turn affected, after the turn's database transaction is on disk. */
  channelChanged(channel: LiveChannel, before: ChannelStateValue): void {
    if (channel.isEnded) this.held.review([channel.nodeId]);
    if (channel.lifecycle === 'normal' && lifecycleOf(before) !== 'normal') this.copies.channelOpened(channel.nodeId);
  }

  /**
   * Returns whether an unknown channel id could belong to a channel whose data we lost. We do not send an `error` for
   * such a channel. An `error` would make the peer force close, and the peer might then delete our only backup before
   * we have used it to claim our funds.
   */
  mayBeLost(channelId: Uint8Array): boolean {
    return this.#parts.backups.isPastUnknown || this.restorer.expects(channelId);
  }

  stop(): void {
    this.restorer.stop();
    this.copies.stop();
    this.held.stop();
  }
}
