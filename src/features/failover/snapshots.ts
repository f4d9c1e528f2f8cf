/** Copies a whole database into the log's server and back, in encrypted chunks. */
import { hexOf } from '../../../protocols/hex.ts';
import { digestWith } from './dump.ts';
import { unlessAborted, type Host, type Scratch, type Tables } from './host.ts';
import { LogError, type Mark, type Snapshot } from './log-store.ts';
import { recordAt, seal, unseal, unsealRecord } from './record.ts';
import { emptyTables, tablesOf } from './tables.ts';

/** The node waits while so many records are decrypted. */
const RECORDS_AT_ONCE = 50;

/** Hears how many bytes a step has done, and of how many if that is known. */
export type Progress = (step: 'uploading' | 'restoring', bytes: number, totalBytes?: number) => void;

const placeOf = ({ id, position, hash }: Mark & { readonly id: string }, index: number): string =>
  `chunk ${index} of snapshot ${id} at ${position} ${hash}`;

/**
 * Uploads tables that do not change meanwhile, and closes them. Returns the snapshot once it has been downloaded and has
 * given the same tables. Nobody uses it before it is published.
 */
export async function makeSnapshot(
  host: Host,
  source: Tables,
  { position, hash }: Mark,
  signal: AbortSignal,
  onProgress?: Progress,
): Promise<Snapshot> {
  const snapshot = { id: hexOf(host.randomBytes(16)), position, hash, digest: '', chunks: 0, bytes: 0 };
  try {
    for (let chunk; (chunk = await unlessAborted(source.nextChunk(), signal));) {
      const sealed = seal(host, chunk, placeOf(snapshot, snapshot.chunks));
      await unlessAborted(host.store.putChunk(snapshot.id, snapshot.chunks, sealed), signal);
      snapshot.digest = digestWith(snapshot.digest, chunk);
      snapshot.chunks += 1;
      snapshot.bytes += chunk.length;
      onProgress?.('uploading', snapshot.bytes);
    }
  } finally {
    source.close();
  }
  if ((await digestByLog(host, snapshot, snapshot, signal, onProgress)) !== snapshot.digest)
    throw new LogError('log_damaged', 'a new snapshot did not reproduce the tables from which it was made');
  return snapshot;
}

/** Returns a new database that holds the snapshot. Throws `LogError` `log_damaged` if a chunk is missing or altered. */
export async function restoreSnapshot(
  host: Host,
  snapshot: Snapshot,
  signal: AbortSignal,
  onProgress?: Progress,
): Promise<Scratch> {
  const scratch = host.folder.scratch();
  try {
    await download(host, snapshot, tablesOf(scratch.database), signal, onProgress);
    return scratch;
  } catch (error) {
    scratch.discard();
    throw error;
  }
}

async function download(
  host: Host,
  snapshot: Snapshot,
  tables: Tables,
  signal: AbortSignal,
  onProgress?: Progress,
): Promise<void> {
  let [digest, bytes] = ['', 0];
  for (let index = 0; index < snapshot.chunks; index++) {
    const sealed = await unlessAborted(host.store.chunk(snapshot.id, index), signal);
    const chunk = sealed && unseal(host, sealed, placeOf(snapshot, index));
    if (chunk === undefined) throw new LogError('log_damaged', `chunk ${index} of the snapshot is missing or altered`);
    await unlessAborted(tables.restore(chunk), signal);
    digest = digestWith(digest, chunk);
    onProgress?.('restoring', (bytes += chunk.length), snapshot.bytes);
  }
  if (digest !== snapshot.digest) throw new LogError('log_damaged', 'the snapshot is incomplete');
}

/**
 * Returns the digest of the tables that a snapshot and the records up to `end` give. All of these are authenticated,
 * which the rows on a disk are not. Throws `TablesDifferError` if a statement ends otherwise than it did for the leader,
 * and `LogError` `log_damaged` if the log cannot be read.
 */
export async function digestByLog(
  host: Host,
  snapshot: Snapshot,
  end: Mark,
  signal: AbortSignal,
  onProgress?: Progress,
): Promise<string> {
  const tables = emptyTables(host.folder);
  let tip: Mark = snapshot;
  const unreadable = (): LogError => new LogError('log_damaged', `record ${tip.position + 1} is missing or altered`);
  const open = (bytes: Uint8Array): Uint8Array => {
    const statements = unsealRecord(host, bytes, tip);
    if (statements === undefined) throw unreadable();
    tip = recordAt(tip.position + 1, bytes);
    return statements;
  };
  try {
    await download(host, snapshot, tables, signal, onProgress);
    while (tip.position < end.position) {
      const read = await unlessAborted(host.store.recordsAfter(tip.position), signal);
      const records = read.slice(0, end.position - tip.position);
      if (records.length === 0) throw unreadable();
      while (records.length > 0)
        await unlessAborted(tables.replay(records.splice(0, RECORDS_AT_ONCE).map(open)), signal);
    }
    return await unlessAborted(tables.digest(), signal);
  } finally {
    tables.close();
  }
}
