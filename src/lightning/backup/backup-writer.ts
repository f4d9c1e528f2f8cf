import { equals } from 'uint8arrays';
import { isStatic, staticChannelId, staticChannelOf } from '../../../machines/channel/connection/recovering.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasCommitments } from '../../../machines/channel/lifecycle.ts';
import { channelIdOfFunding } from '../../../machines/channel/opening/channel-id.ts';
import { isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import { isSameOutpoint } from '../../../machines/interactive/construction.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { MAX_REORG_DEPTH } from '../../bitcoin/chain/follower.ts';
import { isPeerAddress } from '../../common/input/peer-address.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import {
  decodeBackup,
  encodeBackup,
  NONCE_BYTES,
  precheck,
  requireReadable,
  type BackupOwner,
} from './backup-codec.ts';
import { MAX_ADDRESSES, type BackupChannel, type BackupContent } from './backup-content.ts';
import { entryJson } from './backup-json.ts';
import type { BackupStream } from './backup-stream.ts';
import { BackupError } from './errors.ts';

/** The fields that identify a Lightning channel or a stream channel in a backup. */
export type KnownInBackup = Pick<BackupChannel, 'channelIndex' | 'funding'>;

export interface BackupWriterOptions {
  /** Undefined if no backup is to be written. */
  readonly file: BackupFile | undefined;
  readonly owner: BackupOwner;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  /** Returns the channels that are not fully closed. */
  readonly channels: () => Iterable<LiveChannel>;
  /** Returns the outgoing stream channels that are not fully closed. */
  readonly streams: () => readonly BackupStream[];
  readonly damagedStreams: () => readonly number[];
  readonly nextChannelIndex: () => number;
  /** Returns a peer's known and advertised addresses, the most promising first. */
  readonly addressesOf: (nodeId: NodeId) => readonly string[];
  /** Returns the height from which a restore must scan to find all of the wallet's transactions. */
  readonly walletHeight: () => number;
  /** Called when the backup's content changes, even if no file is configured. */
  readonly onChanged?: () => void;
  /** Called after a new backup is on disk. The callback must not throw. */
  readonly onWritten: (numChannels: number) => void;
  /** Called if the backup could not be written. The writer will try again. */
  readonly onProblem: (error: unknown) => void;
}

/** Limits the rewrites for new addresses, since all of a hub's peers may report one as they reconnect. */
const ADDRESS_WRITES: Rate = { burst: 5, perSecond: 1 / 10 };
/** A peer can announce a new address without reconnecting. Each block and each write checks this many peers in turn. */
const CHECKED_PEERS = 32;

/**
 * Keeps the static channel backup file up to date. The file is rewritten when a channel is added, confirmed or closed,
 * and when a funding output or peer address changes. Payments never cause a rewrite.
 *
 * The file is written after the turn is committed and before the turn's effects run. Unless the write fails, a new
 * channel is therefore in the backup before we broadcast its funding transaction or send our funding signatures.
 */
export class BackupWriter {
  readonly #options: BackupWriterOptions;
  /** Each channel's entry in the backup, and the data by which we detect that the entry is outdated. */
  readonly #listed = new Map<number, Listed>();
  /** The indexes of each peer's listed channels. The peer whose addresses are checked next comes first. */
  readonly #peers = new Map<NodeId, Set<number>>();
  readonly #addressWrites: RateLimiter;
  #hasListedAll = false;
  #hasNewAddress = false;
  #isDue = false;
  #hasFailed = false;
  /** The entries of stream channels whose rows are damaged. They stay in the backup, which is the only way to a refund. */
  #keptStreams: NonNullable<BackupContent['streams']> = [];

  constructor(options: BackupWriterOptions) {
    this.#options = options;
    this.#addressWrites = new RateLimiter(options.clock, ADDRESS_WRITES, 1);
  }

  /**
   * Updates the backup file at startup. The existing file may be impossible to decode, for example if it belongs to
   * another seed. In that case, this method renames the file and returns the new name.
   *
   * Throws `BackupError` `backup_not_restored` if the file is ours but lists channels that are missing from the
   * database. This means that the database was lost or is stale, and overwriting the file would lose those channels
   * permanently.
   */
  *start(isKnown: (channel: KnownInBackup) => boolean): Steps<string | undefined> {
    const { file, owner } = this.#options;
    const live = new Set(Array.from(this.#options.channels(), ({ index }) => index));
    const text = file?.read();
    let aside: string | undefined;
    if (text !== undefined) {
      try {
        const { channels, streams = [] } = decodeBackup(text, owner, live);
        const lost = [...channels, ...streams].filter((channel) => !isKnown(channel));
        if (lost.length > 0) throw notRestored(lost);
        const damaged = streams.length === 0 ? [] : this.#options.damagedStreams();
        this.#keptStreams = streams.filter(({ channelIndex }) => damaged.includes(channelIndex));
      } catch (error) {
        if (!(error instanceof BackupError) || error.code === 'backup_not_restored') throw error;
        aside = file?.setAside();
      }
    }
    this.#listed.clear();
    for (const channel of this.#options.channels()) {
      this.note(channel);
      const listed = this.#listed.get(channel.index);
      if (listed !== undefined && file !== undefined) precheck(listed.entry);
      yield;
    }
    this.#hasListedAll = true;
    this.#demand();
    this.#write();
    return aside;
  }

  /** Call this for each turn that touched the channel, once the turn is committed. */
  note({ index, nodeId, lifecycle, data }: LiveChannel): void {
    const listed = this.#listed.get(index);
    const isNeeded = hasCommitments(lifecycle) && isStatic(data);
    if (isNeeded && listed !== undefined && isListedAs(data, listed)) return;
    const known = isNeeded ? staticChannelOf(data) : undefined;
    const indexes = this.#peers.get(nodeId) ?? new Set<number>();
    if (known === undefined) {
      if (indexes.delete(index) && indexes.size === 0) this.#peers.delete(nodeId);
      if (this.#listed.delete(index)) this.#demand();
      return;
    }
    const entry = { addresses: this.#addressesOf(nodeId), ...known };
    const { funding, shortChannelId, localShutdownScript } = data;
    const isOpening = isDualFundingPending(data);
    this.#listed.set(index, { entry, funding, shortChannelId, localShutdownScript, isOpening });
    this.#peers.set(nodeId, indexes.add(index));
    if (listed === undefined || !equals(entryJson(entry), entryJson(listed.entry))) this.#demand();
  }

  /** Call this for each turn that opened or ended a stream channel, once the turn is committed. */
  noteStreams(): void {
    this.#demand();
  }

  /** Call this when a peer has connected. The backup is rewritten if the peer's addresses have changed. */
  notePeer(nodeId: NodeId): void {
    const indexes = this.#peers.get(nodeId);
    if (indexes === undefined) return;
    const addresses = this.#addressesOf(nodeId);
    for (const index of indexes) {
      const listed = this.#listed.get(index);
      if (listed === undefined || listed.entry.addresses.join(' ') === addresses.join(' ')) continue;
      listed.entry = { ...listed.entry, addresses };
      this.#hasNewAddress = true;
    }
  }

  /** Call this after a turn is committed and before its effects run. */
  committed(): void {
    if (this.#hasNewAddress && this.#addressWrites.take('')) this.#demand();
    if (this.#isDue && !this.#hasFailed) this.#write();
  }

  /** Retries a failed write of the backup, and writes any new addresses. Call this periodically. */
  retry(): void {
    this.#checkSomePeers();
    if (this.#hasNewAddress) this.#demand();
    if (this.#isDue) this.#write();
  }

  /** Returns a backup of the channels as they are now. */
  current(): { readonly text: string; readonly numChannels: number } {
    const { encode, numChannels } = this.#draft();
    return { text: encode(), numChannels };
  }

  /** Returns the current backup content. */
  content(): BackupContent {
    const { owner, clock, walletHeight, nextChannelIndex } = this.#options;
    const streams = [...this.#options.streams(), ...this.#keptStreams];
    // A backup that is made before `start` has finished must be complete too.
    if (!this.#hasListedAll) for (const channel of this.#options.channels()) this.note(channel);
    const listed = Array.from(this.#listed.values(), ({ entry }) => entry);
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

  /** Captures the current backup content, and returns a function that encodes it. */
  #draft(): { readonly encode: () => string; readonly numChannels: number } {
    const { owner, randomBytes } = this.#options;
    this.#checkSomePeers();
    const [content, nonce] = [this.content(), randomBytes(NONCE_BYTES)];
    const encode = (): string => {
      // Verify that the new backup can be decoded before it replaces the old one.
      requireReadable(content);
      return encodeBackup(content, owner, nonce);
    };
    return { encode, numChannels: content.channels.length };
  }

  #checkSomePeers(): void {
    const due: [NodeId, Set<number>][] = [];
    for (const peer of this.#peers) if (due.push(peer) === CHECKED_PEERS) break;
    for (const [nodeId, indexes] of due) {
      this.notePeer(nodeId);
      this.#peers.delete(nodeId);
      this.#peers.set(nodeId, indexes);
    }
  }

  #demand(): void {
    this.#options.onChanged?.();
    this.#isDue = true;
    this.#hasNewAddress = false;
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
      // The disk error may persist, so do not attempt the write again in every turn. The periodic call to `retry` will
      // make the next attempt.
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

interface Listed extends Pick<ChannelData, 'funding' | 'shortChannelId' | 'localShutdownScript'> {
  readonly isOpening: boolean;
  entry: BackupChannel;
}

const isListedAs = (data: ChannelData, { funding, shortChannelId, localShutdownScript, isOpening }: Listed): boolean =>
  data.localShutdownScript === localShutdownScript &&
  data.shortChannelId === shortChannelId &&
  isDualFundingPending(data) === isOpening &&
  funding !== undefined &&
  isSameOutpoint(funding, data.funding);

/** Returns the id of a backed-up channel as a hex string. */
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

/** The storage for the static channel backup. Simulations use an implementation that does not touch the disk. */
export interface BackupFile {
  /**
   * Returns the backup's text, or undefined if there is no backup. Throws `StorageError`, or `BackupError` if the file
   * is too large.
   */
  read(): string | undefined;
  /**
   * Writes the backup that `encode` returns. The new backup is on disk when `write` returns, and a crash during the
   * write leaves the old backup intact. Throws `StorageError`, or any error from `encode`.
   */
  write(encode: () => string): void;
  /**
   * Renames the existing backup file and returns its new name. We use this to avoid overwriting another node's backup.
   */
  setAside(): string;
}
