import { isStatic, staticChannelId, staticChannelOf } from '../../../machines/channel/connection/recovering.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasCommitments } from '../../../machines/channel/lifecycle.ts';
import { channelIdOfFunding } from '../../../machines/channel/opening/channel-id.ts';
import { isOpeningTogether } from '../../../machines/channel/splice/attempts.ts';
import { isSameOutpoint } from '../../../machines/interactive/construction.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { MAX_REORG_DEPTH } from '../../bitcoin/chain/follower.ts';
import { isPeerAddress } from '../../common/input/peer-address.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { decodeBackup, encodeBackup, NONCE_BYTES, type BackupOwner } from './backup-codec.ts';
import { MAX_ADDRESSES, type BackupChannel, type BackupContent } from './backup-content.ts';
import type { BackupStream } from './backup-stream.ts';
import { BackupError } from './errors.ts';

/** What identifies a channel of any kind in a backup. */
export type KnownInBackup = Pick<BackupChannel, 'channelIndex' | 'funding'>;

export interface BackupWriterOptions {
  /** Undefined if no backup is to be written. */
  readonly file: BackupFile | undefined;
  readonly owner: BackupOwner;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  /** The channels that are not ended. */
  readonly channels: () => Iterable<LiveChannel>;
  /** The stream channels over which the node pays, and which are not ended. */
  readonly streams: () => readonly BackupStream[];
  readonly nextChannelIndex: () => number;
  /** Returns addresses at which a peer was reached or says that it can be reached, the most likely one first. */
  readonly addressesOf: (nodeId: NodeId) => readonly string[];
  /** No block below this height has a transaction of the wallet. */
  readonly walletHeight: () => number;
  /** Called when the content has changed, with or without a file. */
  readonly onChanged?: () => void;
  /** Called after a new backup is on disk. The callback must not throw. */
  readonly onWritten: (numChannels: number) => void;
  /** Called if the backup could not be written. The writer will try again. */
  readonly onProblem: (error: unknown) => void;
}

/**
 * Keeps the backup file in step with the channels. The file is written when a channel is added, confirmed or over, or
 * when it has another funding or its peer a new address, but never for a payment. This happens after the turn is in the
 * database and before any of its effects leave the node. So every funding transaction that is broadcast, or whose
 * signatures the peer gets, has its channel in the backup.
 */
export class BackupWriter {
  readonly #options: BackupWriterOptions;
  /** The channels in the backup as they were when it changed for them, and the addresses of each peer. */
  readonly #listed = new Map<number, Listed>();
  readonly #addresses = new Map<NodeId, string>();
  #isDue = false;
  #hasFailed = false;

  constructor(options: BackupWriterOptions) {
    this.#options = options;
  }

  /**
   * Brings the file up to date when the node starts. If another seed made the file, it is set aside, and this returns
   * its new name. Throws `BackupError` `backup_not_restored` if the file is ours and has channels that the node does
   * not know. Either those are lost or the database is an old one, and a new backup would lose them for good.
   */
  start(isKnown: (channel: KnownInBackup) => boolean): string | undefined {
    const { file, owner } = this.#options;
    const text = file?.read();
    let aside: string | undefined;
    if (text !== undefined) {
      try {
        const { channels, streams = [] } = decodeBackup(text, owner);
        const lost = [...channels, ...streams].filter((channel) => !isKnown(channel));
        if (lost.length > 0) throw notRestored(lost);
      } catch (error) {
        if (!(error instanceof BackupError) || error.code === 'backup_not_restored') throw error;
        aside = file?.setAside();
      }
    }
    for (const channel of this.#options.channels()) this.note(channel);
    this.#demand();
    this.#write();
    return aside;
  }

  /** Call this after the commit of each turn that touched the channel. */
  note({ index, lifecycle, data }: LiveChannel): void {
    if (!hasCommitments(lifecycle) || !isStatic(data)) {
      if (this.#listed.delete(index)) this.#demand();
      return;
    }
    const listed = this.#listed.get(index);
    if (listed !== undefined && isListedAs(data, listed)) return;
    const { funding, shortChannelId } = data;
    this.#listed.set(index, { funding, shortChannelId, isOpening: isOpeningTogether(data) });
    this.#demand();
  }

  /** Call this after the commit of each turn that opened or ended a stream channel. */
  noteStreams(): void {
    this.#demand();
  }

  /** Call this when a peer has connected, since it may have been found at a new address. */
  notePeer(nodeId: NodeId): void {
    const known = this.#addresses.get(nodeId);
    if (known !== undefined && known !== this.#addressesOf(nodeId).join(' ')) this.#demand();
  }

  /** Call this when a turn is on disk and none of its effects have left the node yet. */
  committed(): void {
    if (this.#isDue && !this.#hasFailed) this.#write();
  }

  /** Call this from time to time. It tries again to write a backup that could not be written. */
  retry(): void {
    if (this.#isDue) this.#write();
  }

  /** Returns a backup of the channels as they are now. */
  current(): { readonly text: string; readonly numChannels: number } {
    const { encode, numChannels } = this.#draft();
    return { text: encode(), numChannels };
  }

  /** Returns what a backup holds now. */
  content(): BackupContent {
    const { owner, clock, channels, walletHeight, nextChannelIndex } = this.#options;
    const streams = this.#options.streams();
    const listed = [...channels()].flatMap((channel): BackupChannel[] => {
      const known = hasCommitments(channel.lifecycle) ? staticChannelOf(channel.data) : undefined;
      return known === undefined ? [] : [{ ...known, addresses: this.#addressesOf(channel.nodeId) }];
    });
    this.#addresses.clear();
    for (const { remoteNodeId, addresses } of listed) this.#addresses.set(hexOf(remoteNodeId), addresses.join(' '));
    return {
      createdAtMs: clock.now(),
      nodeId: owner.nodeId,
      scanFromHeight: Math.max(
        0,
        Math.min(walletHeight(), ...[...listed, ...streams].map(({ openedAtHeight }) => openedAtHeight)) -
          MAX_REORG_DEPTH,
      ),
      nextChannelIndex: nextChannelIndex(),
      channels: listed,
      ...(streams.length > 0 && { streams }),
    };
  }

  /** Fixes what a backup holds now, and returns the function that makes its text. */
  #draft(): { readonly encode: () => string; readonly numChannels: number } {
    const { owner, randomBytes } = this.#options;
    const [content, nonce] = [this.content(), randomBytes(NONCE_BYTES)];
    const encode = (): string => {
      const text = encodeBackup(content, owner, nonce);
      // A broken backup must show before it replaces a good one.
      decodeBackup(text, owner);
      return text;
    };
    return { encode, numChannels: content.channels.length };
  }

  #demand(): void {
    this.#options.onChanged?.();
    this.#isDue = true;
    this.#hasFailed = false;
  }

  #write(): void {
    const { file, onWritten, onProblem } = this.#options;
    if (file === undefined) return;
    let numChannels: number;
    try {
      const draft = this.#draft();
      file.write(draft.encode);
      numChannels = draft.numChannels;
    } catch (error) {
      // The next turns do not try again, since the disk may stay as it is for long. `retry` does.
      this.#hasFailed = true;
      onProblem(error);
      return;
    }
    this.#isDue = false;
    onWritten(numChannels);
  }

  #addressesOf(nodeId: NodeId): string[] {
    return [...new Set(this.#options.addressesOf(nodeId))].filter(isPeerAddress).slice(0, MAX_ADDRESSES);
  }
}

type Listed = Pick<ChannelData, 'funding' | 'shortChannelId'> & { readonly isOpening: boolean };

const isListedAs = (data: ChannelData, { funding, shortChannelId, isOpening }: Listed): boolean =>
  data.shortChannelId === shortChannelId &&
  isOpeningTogether(data) === isOpening &&
  funding !== undefined &&
  isSameOutpoint(funding, data.funding);

/** Returns the id of a channel in a backup, in hex. */
export const channelIdIn = (channel: BackupChannel | BackupStream): string =>
  hexOf(
    'local' in channel
      ? staticChannelId(channel)
      : channelIdOfFunding(channel.funding.txid, channel.funding.outputIndex),
  );

function notRestored(lost: readonly (BackupChannel | BackupStream)[]): BackupError {
  const channelIds = lost.map(channelIdIn);
  const few = `${channelIds.slice(0, 3).join(', ')}${lost.length > 3 ? ', …' : ''}`;
  return new BackupError(
    'backup_not_restored',
    `channel.backup in the data folder has channels that are missing in the database (${few}): the database was lost or ` +
      'replaced by an older one. The node did not start, and has left channel.backup as it is',
    { channelIds },
  );
}

/** Stores the backup of the node's channels. A simulation has its own implementation, without a disk. */
export interface BackupFile {
  /**
   * Returns the backup's text, or undefined if there is no backup. Throws `StorageError`, or `BackupError` if the file
   * is too large.
   */
  read(): string | undefined;
  /**
   * Writes the backup that `encode` returns. It is on disk once this returns; a crash before that leaves the old one.
   * Throws `StorageError`, and what `encode` throws.
   */
  write(encode: () => string): void;
  /**
   * Renames the present backup and returns its new name. It does not belong to this node, but somebody may still want
   * it.
   */
  setAside(): string;
}
