/** Encodes and decodes the channel backups that peers store for us (BOLT 1, "Peer storage"). */
import { concat, fromString } from 'uint8arrays';
import { hasOwnFunds } from '../../../machines/channel/dual-funding/funding-views.ts';
import { decodeJson } from '../../../protocols/json.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { memoized } from '../../common/memoized.ts';
import { deflateBytes, inflateText } from '../../common/storage/deflate.ts';
import { NONCE_BYTES, TAG_BYTES, type BackupOwner } from './backup-codec.ts';
import { backupChannel, backupContent, indexFault, type BackupChannel, type BackupContent } from './backup-content.ts';
import { contentJson, entryJson, type BackupEntry } from './backup-json.ts';
import { BackupRing } from './backup-ring.ts';

/** Every backup is padded to the maximum size that BOLT 1 allows, so that its size leaks nothing. */
export const PEER_BACKUP_BYTES = 65_531;
const VERSION = 1;
/**
 * The plaintext of a backup starts with a header: the version (1 byte) and the content length (2 bytes). The content
 * follows as deflated JSON, padded with zeros.
 */
const HEAD_BYTES = 3;
const PLAIN_BYTES = PEER_BACKUP_BYTES - NONCE_BYTES - TAG_BYTES;

/**
 * Returns the associated data for encrypting a backup. `holder` is the peer that stores the backup. We include its node
 * id so that no other peer can replay the backup to us.
 */
const headerOf = ({ network }: BackupOwner, holder: NodeId): Uint8Array =>
  fromString(`runnel-peer-copy ${network} ${holder}`);

/** Random keys have only short matches by chance. Ignoring these (Z_FILTERED) saves a seventh of the size. */
const FOR_HEX = { strategy: 1, windowBits: 12 };

/** `peerBackupFor` compresses a backup to see whether it fits, and `encodePeerBackup` reuses the result. */
const packed = memoized((content: BackupContent) => deflateBytes(contentJson(content), FOR_HEX));

export const numChannelsIn = ({ channels, streams = [] }: Pick<BackupContent, 'channels' | 'streams'>): number =>
  channels.length + streams.length;

/**
 * Filters the backup, dropping each channel that is unconfirmed and holds none of our funds. Anybody can open such a
 * channel for free, and we may later delete the channel from our database. If a peer then returned an old backup that
 * still listed the channel, we would wrongly conclude that we had lost data.
 */
export const withoutUnfunded = (content: BackupContent): BackupContent => ({
  ...content,
  channels: content.channels.filter((channel) => hasOwnFunds(channel) || channel.shortChannelId !== undefined),
});

/** Returns the part of the backup that we store with the peer `holder`: as much of its share as fits. */
export function peerBackupFor(backup: BackupContent | BackupRing, holder: NodeId): BackupContent {
  const ring = backup instanceof BackupRing ? backup : new BackupRing(backup);
  const { streams: _streams, ...rest } = ring.content;
  const share = ring.shareOf(holder);
  for (;;) {
    const sorted = share.toSorted((a, b) => a.channelIndex - b.channelIndex);
    const streams = sorted.filter((each) => 'payeeKey' in each);
    const part = {
      ...rest,
      channels: sorted.filter((each) => 'local' in each),
      ...(streams.length > 0 && { streams }),
    };
    const excess = 1 - (PLAIN_BYTES - HEAD_BYTES) / packed(part).length;
    if (excess <= 0) return part;
    let excessBytes = excess * share.reduce((sum, each) => sum + entryJson(each).length, 0);
    while (excessBytes > 0) excessBytes -= entryJson(share.pop() as BackupEntry).length;
  }
}

/** Encrypts the result of `peerBackupFor`. `nonce` must be 24 random bytes. */
export function encodePeerBackup(
  content: BackupContent,
  owner: BackupOwner,
  holder: NodeId,
  nonce: Uint8Array,
): Uint8Array {
  const body = packed(content);
  const plain = new Uint8Array(PLAIN_BYTES);
  plain.set([VERSION, body.length >> 8, body.length & 0xff]);
  plain.set(body, HEAD_BYTES);
  return concat([nonce, owner.cipher.seal(plain, nonce, headerOf(owner, holder))]);
}

/**
 * Decrypts a blob that a peer returned. Returns `foreign` if the blob was not encrypted with our seed for this peer and
 * network. Returns `unreadable` if a newer version of Runnel wrote the backup.
 */
export function decodePeerBackup(
  blob: Uint8Array,
  owner: BackupOwner,
  holder: NodeId,
  decoded: DecodedChannels = new Map(),
): BackupContent | 'foreign' | 'unreadable' {
  if (blob.length !== PEER_BACKUP_BYTES) return 'foreign';
  const plain = owner.cipher.open(blob.subarray(NONCE_BYTES), blob.subarray(0, NONCE_BYTES), headerOf(owner, holder));
  if (plain === undefined) return 'foreign';
  const [version, high = 0, low = 0] = plain;
  if (version !== VERSION) return 'unreadable';
  const text = inflateText(plain.subarray(HEAD_BYTES, HEAD_BYTES + ((high << 8) | low)));
  const { channels: raw, ...rest } = JSON.parse(text) as { readonly channels?: unknown };
  const content = backupContent.safeParse(decodeJson(JSON.stringify({ ...rest, channels: [] }))).data;
  if (content === undefined || !Array.isArray(raw)) return 'unreadable';
  const channels = raw.map((each) => decodeChannel(JSON.stringify(each), decoded));
  if (!channels.every((channel) => channel !== undefined)) return 'unreadable';
  return indexFault({ ...content, channels }) === undefined ? { ...content, channels } : 'unreadable';
}

/**
 * The channels of earlier backups, by their JSON. Validating a channel's keys is most of the cost of decoding, and over
 * a hundred of a hub's peers return the same channel.
 */
export interface DecodedChannels {
  get(json: string): BackupChannel | undefined;
  set(json: string, channel: BackupChannel): void;
}

function decodeChannel(json: string, decoded: DecodedChannels): BackupChannel | undefined {
  const channel = decoded.get(json) ?? (backupChannel.safeParse(decodeJson(json)).data as BackupChannel | undefined);
  if (channel !== undefined) decoded.set(json, channel);
  return channel;
}
