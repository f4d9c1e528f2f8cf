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
/** The encrypted part is the version (1 byte), a length (2 bytes), the content as deflated JSON, and zeros. */
const HEAD_BYTES = 3;
const PLAIN_BYTES = PEER_BACKUP_BYTES - NONCE_BYTES - TAG_BYTES;

/**
 * The associated data binds a backup to the peer that stores it. Another peer therefore cannot replay that backup to
 * us.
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
 * Removes unconfirmed channels to which we contributed no funds. Anybody can open these for free, and we may forget
 * them. If an old peer storage backup listed a forgotten channel, we would wrongly consider that channel lost.
 */
export const withoutUnfunded = (content: BackupContent): BackupContent => ({
  ...content,
  channels: content.channels.filter((channel) => hasOwnFunds(channel) || channel.shortChannelId !== undefined),
});

/**
 * Returns as much of the backup as fits into peer storage. Channels with `holder` come first, followed by the other
 * peers in cyclic order of node id. A partial backup thus leads to further peers, whose backups contain the next
 * channels.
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

/** Encrypts what `peerBackupFor` returned. `nonce` has 24 random bytes. */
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
 * Decrypts a blob that a peer returned. The result is `foreign` if our seed did not encrypt it for this peer and
 * network, and `unreadable` if a newer version of Runnel wrote it.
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
