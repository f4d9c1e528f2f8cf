/** Encodes and decodes the channel backups that peers store for us (BOLT 1, "Peer storage"). */
import { concat, fromString } from 'uint8arrays';
import { hasOwnFunds } from '../../../machines/channel/dual-funding/funding-views.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { deflateText, inflateText } from '../../common/storage/deflate.ts';
import { NONCE_BYTES, TAG_BYTES, type BackupOwner } from './backup-codec.ts';
import { backupContent, type BackupChannel, type BackupContent } from './backup-content.ts';
import type { BackupStream } from './backup-stream.ts';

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

const packed = (content: BackupContent): Uint8Array => deflateText(encodeJson(content));

export const numChannelsIn = ({ channels, streams = [] }: Pick<BackupContent, 'channels' | 'streams'>): number =>
  channels.length + streams.length;

/** Hashes a backup's channels, ignoring its creation time. */
export const digestOf = ({ channels, streams }: BackupContent): string =>
  hexOf(sha256(fromString(encodeJson({ channels, streams }))));

/**
 * Filters the backup, dropping each channel that is unconfirmed and holds none of our funds. Anybody can open such a
 * channel for free, and we may later delete the channel from our database. If a peer then returned an old backup that
 * still listed the channel, we would wrongly conclude that we had lost data.
 */
export const withoutUnfunded = (content: BackupContent): BackupContent => ({
  ...content,
  channels: content.channels.filter((channel) => hasOwnFunds(channel) || channel.shortChannelId !== undefined),
});

/**
 * Returns the part of the backup that we store with the peer `holder`. If the whole backup is too large for peer
 * storage, we include as many channels as possible, in this order:
 * 1. Our channels with `holder`.
 * 2. The other channels, sorted by their peer's node id, starting after `holder` and wrapping around.
 *
 * This order lets a restore proceed from peer to peer. The partial backup from one peer tells us about further peers.
 * When we connect to those peers, they return partial backups that continue the list of channels.
 */
export function peerBackupFor(content: BackupContent, holder: NodeId): BackupContent {
  const fits = (part: BackupContent): boolean => packed(part).length <= PLAIN_BYTES - HEAD_BYTES;
  if (fits(content)) return content;
  const { channels, streams = [], ...rest } = content;
  const placeOf = (each: BackupChannel | BackupStream): string => {
    const id = hexOf('payeeKey' in each ? each.payeeKey : each.remoteNodeId);
    return `${id < holder ? 1 : 0}${id}`;
  };
  const ring = [...channels, ...streams]
    .map((each) => ({ each, place: placeOf(each) }))
    .sort((a, b) => Number(a.place > b.place) - Number(a.place < b.place));
  const first = (count: number): BackupContent => {
    const chosen = new Set(ring.slice(0, count).map(({ each }) => each));
    const some = streams.filter((each) => chosen.has(each));
    return {
      ...rest,
      channels: channels.filter((each) => chosen.has(each)),
      ...(some.length > 0 && { streams: some }),
    };
  };
  let [fitting, tooMany] = [0, ring.length];
  while (tooMany - fitting > 1) {
    const middle = (fitting + tooMany) >> 1;
    if (fits(first(middle))) fitting = middle;
    else tooMany = middle;
  }
  return first(fitting);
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
): BackupContent | 'foreign' | 'unreadable' {
  if (blob.length !== PEER_BACKUP_BYTES) return 'foreign';
  const plain = owner.cipher.open(blob.subarray(NONCE_BYTES), blob.subarray(0, NONCE_BYTES), headerOf(owner, holder));
  if (plain === undefined) return 'foreign';
  const [version, high = 0, low = 0] = plain;
  if (version !== VERSION) return 'unreadable';
  const text = inflateText(plain.subarray(HEAD_BYTES, HEAD_BYTES + ((high << 8) | low)));
  return backupContent.safeParse(decodeJson(text)).data ?? 'unreadable';
}
