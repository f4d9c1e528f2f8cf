import { base64 } from '@scure/base';
import { toString, fromString } from 'uint8arrays';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeJson } from '../../../protocols/json.ts';
import { NodeBuffer } from '../../../protocols/platform.ts';
import type { BackupCipher } from '../../bitcoin/keys/signer-api.ts';
import { pastedWord } from '../../common/input/clean.ts';
import {
  atOnce,
  countedAs,
  STEPS_PER_SLICE,
  STEPS_PER_STORED_CHANNEL,
  type Steps,
} from '../../common/runtime/slices.ts';
import {
  backupChannel,
  backupContent,
  contentOfValidChannels,
  type BackupChannel,
  type BackupContent,
} from './backup-content.ts';
import { contentJson, entryJson } from './backup-json.ts';
import { BackupError } from './errors.ts';

/**
 * The maximum size of a backup, enough for at least ten thousand channels. We need a limit because a backup is
 * untrusted input.
 */
export const MAX_BACKUP_BYTES = 32 * 1024 * 1024;

/**
 * We write the lowest format version that suffices, so that older releases can read as many backups as possible. Stream
 * channels need version 2. Explicit channel types and dual-funded channels need version 3.
 */
const VERSIONS = { plain: 1, withStreams: 2, withTypes: 3 } as const;
const LATEST = VERSIONS.withTypes;
const CHARACTERS_PER_STEP = 10_000;
export const NONCE_BYTES = 24;
export const TAG_BYTES = 16;
/**
 * A backup consists of a header and a body. The header is plain text, but is authenticated. The body is encrypted with
 * a key derived from the seed.
 */
const FORMAT = /^(runnel-channel-backup v([1-9][0-9]{0,8}) ([a-z0-9]{1,16}) ([0-9a-f]{16})) ([A-Za-z0-9+/]+={0,2})$/;

export interface BackupOwner {
  /** The chain's name as reported by bitcoind. */
  readonly network: string;
  readonly nodeId: Uint8Array;
  readonly cipher: BackupCipher;
}

function versionOf({ channels = [], streams }: BackupContent): number {
  if (channels.some(({ channelType, dualFunding }) => (channelType ?? dualFunding) !== undefined))
    return VERSIONS.withTypes;
  return streams === undefined ? VERSIONS.plain : VERSIONS.withStreams;
}

/**
 * Returns a backup as one line of text:
 * `runnel-channel-backup v<version> <network> <fingerprint of the seed> <base64>`
 *
 * `nonce` must be 24 random bytes.
 */
export function encodeBackup(content: BackupContent, { network, cipher }: BackupOwner, nonce: Uint8Array): string {
  const header = `runnel-channel-backup v${versionOf(content)} ${network} ${hexOf(cipher.fingerprint)}`;
  const sealed = cipher.seal(contentJson(content), nonce, bytes(header));
  // The nonce's length is a multiple of three, so its base64 has no padding.
  return `${header} ${toBase64(nonce)}${toBase64(sealed)}\n`;
}

const readable = new WeakSet<BackupChannel>();

/** Does the work of `requireReadable` for one channel in advance. */
export function precheck(channel: BackupChannel): void {
  if (backupChannel.safeParse(decodeJson(toString(entryJson(channel)))).success) readable.add(channel);
}

/** Throws `BackupError` if `decodeBackup` would reject this content. Each channel is checked only once. */
export function requireReadable(content: BackupContent): void {
  const channels = content.channels.filter((channel) => !readable.has(channel));
  parseContent(contentJson({ ...content, channels }));
  for (const channel of channels) readable.add(channel);
}

/**
 * Decodes the output of `encodeBackup`, even if it was line-wrapped. `text` is untrusted. Throws `BackupError` if the
 * backup is damaged, or was made with another seed or for another network.
 *
 * The result leaves out the channels whose indexes are in `skipped`, which saves the time to validate them.
 */
export const decodeBackup = (text: string, owner: BackupOwner, skipped?: ReadonlySet<number>): BackupContent =>
  atOnce(decodingBackup(text, owner, skipped));

/** Like `decodeBackup`, in steps. */
export function* decodingBackup(
  text: string,
  { network, nodeId, cipher }: BackupOwner,
  skipped?: ReadonlySet<number>,
): Steps<BackupContent> {
  if (text.length > MAX_BACKUP_BYTES) {
    throw damaged(`expected at most ${MAX_BACKUP_BYTES} bytes, got ${text.length}`);
  }
  const [, header = '', version, itsNetwork = '', fingerprint = '', base64 = ''] = FORMAT.exec(backupLine(text)) ?? [];
  if (version === undefined) throw damaged('it is not a complete channel backup of Runnel');
  if (Number(version) > LATEST) {
    throw new BackupError(
      'backup_version',
      `expected a channel backup of format version ${LATEST} or lower, got version ${version}: use a later version of Runnel`,
      { expected: LATEST, got: Number(version) },
    );
  }
  if (itsNetwork !== network) {
    throw new BackupError(
      'backup_of_another_network',
      `expected a channel backup for ${network}, got one for ${itsNetwork}`,
      { expected: network, got: itsNetwork },
    );
  }
  const ours = hexOf(cipher.fingerprint);
  if (fingerprint !== ours) {
    throw new BackupError(
      'backup_of_another_seed',
      `expected a channel backup of this node's seed (${ours}), got one of the seed ${fingerprint}`,
      { expected: ours, got: fingerprint },
    );
  }
  const numSteps = Math.min(text.length / CHARACTERS_PER_STEP, STEPS_PER_SLICE);
  yield* countedAs(numSteps);
  const plaintext = open(base64, cipher, header);
  yield* countedAs(numSteps);
  const content = (yield* validContent(plaintext, skipped)) ?? parseContent(plaintext, skipped);
  if (hexOf(content.nodeId) !== hexOf(nodeId)) throw damaged('it belongs to another node');
  return content;
}

function open(base64: string, cipher: BackupCipher, header: string): Uint8Array {
  const sealed = fromBase64(base64);
  if (sealed.length <= NONCE_BYTES + TAG_BYTES) throw damaged('it is truncated');
  const plaintext = cipher.open(sealed.subarray(NONCE_BYTES), sealed.subarray(0, NONCE_BYTES), bytes(header));
  if (plaintext === undefined) throw damaged('it was changed after it was made');
  return plaintext;
}

/** Validates one channel at a time. Returns undefined for invalid content, whose fault `parseContent` then names. */
function* validContent(plaintext: Uint8Array, skipped?: ReadonlySet<number>): Steps<BackupContent | undefined> {
  const revived = (value: unknown): unknown => decodeJson(JSON.stringify(value));
  try {
    const { channels: entries, ...rest } = JSON.parse(toString(plaintext)) as { channels: { channelIndex: number }[] };
    const channels: unknown[] = [];
    for (const entry of entries.filter(({ channelIndex }) => skipped?.has(channelIndex) !== true)) {
      yield* countedAs(STEPS_PER_STORED_CHANNEL);
      channels.push(backupChannel.parse(revived(entry)));
    }
    return contentOfValidChannels.parse({ ...(revived(rest) as object), channels });
  } catch {
    return undefined;
  }
}

function parseContent(plaintext: Uint8Array, skipped?: ReadonlySet<number>): BackupContent {
  let value: unknown;
  try {
    const json = toString(plaintext);
    value = decodeJson(skipped === undefined ? json : without(json, skipped));
  } catch (error) {
    throw damaged(`its content is not valid JSON: ${(error as Error).message}`);
  }
  const content = backupContent.safeParse(value);
  if (content.success) return content.data;
  const [issue] = content.error.issues;
  throw damaged(`its content is not that of a backup: ${issue?.path.join('.')}: ${issue?.message}`);
}

function without(json: string, skipped: ReadonlySet<number>): string {
  const { channels, ...rest } = JSON.parse(json) as { channels: { channelIndex: number }[] };
  return JSON.stringify({ ...rest, channels: channels.filter(({ channelIndex }) => !skipped.has(channelIndex)) });
}

/** A hub's backup has several megabytes, which Node.js converts far faster than JavaScript does. */
const toBase64 = (data: Uint8Array): string =>
  NodeBuffer?.from(data.buffer, data.byteOffset, data.length).toString('base64') ?? base64.encode(data);

/** Decodes canonical base64 only: the unused bits of the last character must be zero. */
function fromBase64(text: string): Uint8Array {
  const data = NodeBuffer?.from(text, 'base64');
  if (data !== undefined && toBase64(data) === text) return data;
  try {
    return base64.decode(text);
  } catch {
    throw damaged('it is not valid base64');
  }
}

const bytes = (text: string): Uint8Array => fromString(text);

const damaged = (why: string): BackupError =>
  new BackupError('backup_damaged', `the channel backup is damaged: ${why}`);

const HEADER_WORDS = 4;

/**
 * Turns a backup back into a single line. An editor or email client may have added line breaks and quoting, and
 * `backup export --json` wraps the backup in JSON. We accept all of these forms because `text` may be the owner's only
 * copy of the backup. Stripping whitespace, quotes and `>` is safe, since these characters never occur in base64.
 */
function backupLine(text: string): string {
  const words = pastedWord(textInJson(text) ?? text)
    .split(/[\s>]+/)
    .filter((word) => word !== '');
  return [...words.slice(0, HEADER_WORDS), words.slice(HEADER_WORDS).join('')].join(' ');
}

/** Extracts the backup from a JSON response of the API. Returns undefined for any other text. */
function textInJson(text: string): string | undefined {
  if (!/^[\s\ufeff]*\{/.test(text)) return undefined;
  try {
    const { backup } = JSON.parse(text.replace(/^\ufeff/, '')) as { readonly backup?: unknown };
    return typeof backup === 'string' ? backup : undefined;
  } catch {
    return undefined;
  }
}
