/** Writes a backup's content as JSON. Each channel is encoded only once, however many backups it is part of. */
import { concat } from 'uint8arrays/concat';
import { encodeJson } from '../../../protocols/json.ts';
import { memoized } from '../../common/memoized.ts';
import type { BackupChannel, BackupContent } from './backup-content.ts';
import type { BackupStream } from './backup-stream.ts';

/** An entry is never modified. When a channel changes, it gets a new entry. */
export type BackupEntry = BackupChannel | BackupStream;

const encoder = new TextEncoder();
const COMMA = encoder.encode(',');
const START = '{"channels":[';

export const entryJson = memoized((entry: BackupEntry): Uint8Array => encoder.encode(encodeJson(entry)));

/** Returns `encodeJson(content)` in UTF-8. That function sorts the keys, so `channels` comes first. */
export function contentJson(content: BackupContent): Uint8Array {
  const { channels = [] } = content;
  if (channels.length === 0) return encoder.encode(encodeJson(content));
  const parts: Uint8Array[] = [encoder.encode(START)];
  for (const channel of channels) {
    if (parts.length > 1) parts.push(COMMA);
    parts.push(entryJson(channel));
  }
  parts.push(encoder.encode(encodeJson({ ...content, channels: [] }).slice(START.length)));
  return concat(parts);
}
