/** Copies a whole database into the log's server and back, in encrypted chunks. */
import { hexOf } from '../../../protocols/hex.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { Database } from '../../common/storage/database.ts';
import { decodeStatements } from '../../common/storage/statements.ts';
import { digestOf, digestWith, dump } from './dump.ts';
import { unlessAborted, type Host, type Scratch } from './host.ts';
import { LogError, type Mark, type Snapshot } from './log-store.ts';
import { openRecord, recordAt, replay, seal, unseal } from './record.ts';

/** The node waits while so many records are applied. */
const RECORDS_AT_ONCE = 10;

/** Hears how many bytes a step has done. */
export type Progress = (step: 'uploading' | 'restoring', bytes: number) => void;

const placeOf = ({ id, position, hash }: Mark & { readonly id: string }, index: number): string =>
  `chunk ${index} of snapshot ${id} at ${position} ${hash}`;

/**
 * Uploads a database that does not change meanwhile, and returns the snapshot once it has been downloaded and has given
 * the same tables. Nobody uses it before it is published.
 */
export async function makeSnapshot(
  host: Host,
  database: Database,
  { position, hash }: Mark,
  signal: AbortSignal,
  onProgress?: Progress,
): Promise<Snapshot> {
  const snapshot = { id: hexOf(host.randomBytes(16)), position, hash, digest: '', chunks: 0, bytes: 0 };
  for (const chunk of dump(database)) {
    const sealed = seal(host, chunk, placeOf(snapshot, snapshot.chunks));
    await unlessAborted(host.store.putChunk(snapshot.id, snapshot.chunks, sealed), signal);
    snapshot.digest = digestWith(snapshot.digest, chunk);
    snapshot.chunks += 1;
    snapshot.bytes += chunk.length;
    onProgress?.('uploading', snapshot.bytes);
  }
  const scratch = await restoreSnapshot(host, snapshot, signal, onProgress);
  try {
    if ((await digestOf(scratch.database, signal)) !== snapshot.digest)
      throw new LogError('log_damaged', 'a new snapshot did not give the tables from which it was made');
  } finally {
    scratch.discard();
  }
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
  const { database } = scratch;
  try {
    // A row may come before the one that it refers to.
    database.run('PRAGMA foreign_keys = OFF');
    let [digest, bytes] = ['', 0];
    for (let index = 0; index < snapshot.chunks; index++) {
      const sealed = await unlessAborted(host.store.chunk(snapshot.id, index), signal);
      const chunk = sealed && unseal(host, sealed, placeOf(snapshot, index));
      if (chunk === undefined)
        throw new LogError('log_damaged', `chunk ${index} of the snapshot is missing or altered`);
      database.transaction(() => replay(database, decodeStatements(chunk)));
      digest = digestWith(digest, chunk);
      onProgress?.('restoring', (bytes += chunk.length));
      await letOthersWork();
    }
    if (digest !== snapshot.digest) throw new LogError('log_damaged', 'the snapshot is incomplete');
    database.run('PRAGMA foreign_keys = ON');
    return scratch;
  } catch (error) {
    scratch.discard();
    throw error;
  }
}

/**
 * Returns the digest of the tables that a snapshot and the records up to `end` give. All of these are authenticated,
 * which the rows on a disk are not. Throws `TablesDifferError` if a statement ends otherwise than it did for the leader,
 * and `LogError` `log_damaged` if the log cannot be read.
 */
export async function digestByLog(host: Host, snapshot: Snapshot, end: Mark, signal: AbortSignal): Promise<string> {
  const scratch = await restoreSnapshot(host, snapshot, signal);
  const { database } = scratch;
  let tip: Mark = snapshot;
  const unreadable = (): LogError => new LogError('log_damaged', `record ${tip.position + 1} is missing or altered`);
  const apply = (bytes: Uint8Array): void => {
    const statements = openRecord(host, bytes, tip);
    if (statements === undefined) throw unreadable();
    replay(database, statements);
    tip = recordAt(tip.position + 1, bytes);
  };
  try {
    while (tip.position < end.position) {
      const read = await unlessAborted(host.store.recordsAfter(tip.position), signal);
      const records = read.slice(0, end.position - tip.position);
      if (records.length === 0) throw unreadable();
      while (records.length > 0) {
        database.transaction(() => records.splice(0, RECORDS_AT_ONCE).forEach(apply));
        await letOthersWork();
      }
    }
    return await digestOf(database, signal);
  } finally {
    scratch.discard();
  }
}
