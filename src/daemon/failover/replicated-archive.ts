/**
 * Keeps a machine's archive folder and the archive in PostgreSQL equal. Both are sets of parts: batches of lines whose
 * id follows from their text. Each side receives the parts that it lacks. That one rule serves a standby that joins
 * late, files from before the move to PostgreSQL, a restored server, and a file that has lost a part to damage.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { ArchiveFolder } from '../../adapters/files/archive-files.ts';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { GzipFile, lineBatches } from '../../adapters/files/gzip-file.ts';
import type { PostgresArchive } from '../../adapters/postgres/postgres-archive.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { messageOf, unlessAborted, type Host } from '../../features/failover/host.ts';
import { LogError } from '../../features/failover/log-store.ts';
import { HASH_BYTES, NONCE_BYTES, seal, unseal } from '../../features/failover/record.ts';

const SYNC_INTERVAL_MS = 60_000;
/** This file only saves work. Without it, each month is compared again. */
const COMPARED_FILE = 'replicated.json';

/** A month as it was before its last comparison: its fingerprint in PostgreSQL, and the size of its file. */
interface Compared {
  readonly fingerprint?: string | undefined;
  readonly size?: number | undefined;
}

type ArchiveHost = Pick<Host, 'cipher' | 'randomBytes' | 'clock' | 'logger'>;

const placeOf = (month: string, id: string): string => `part ${id} of the archive of ${month}`;

export class ReplicatedArchive {
  readonly files: ArchiveFolder;
  readonly #store: PostgresArchive;
  readonly #host: ArchiveHost;

  constructor(files: ArchiveFolder, store: PostgresArchive, host: ArchiveHost) {
    this.files = files;
    this.#store = store;
    this.#host = host;
  }

  /** Stores new lines in PostgreSQL. The leader calls this for each portion that it archives. */
  async replicate(month: string, text: string): Promise<void> {
    for await (const part of lineBatches([Buffer.from(text)])) await this.#upload(month, this.#idOf(part), part);
  }

  /** Calls `sync` until the signal is aborted. It never rejects, since the archive must not stop a daemon. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#host;
    for (let last: string | undefined; !signal.aborted; await sleep(clock, SYNC_INTERVAL_MS, signal)) {
      const problem = await this.sync(signal).then(() => undefined, messageOf);
      if (problem !== undefined && problem !== last && !signal.aborted)
        logger.warn(`the archive cannot be synchronized with PostgreSQL, and is tried again every minute: ${problem}`);
      last = problem;
    }
  }

  /** Uploads and downloads the missing parts. A month that fails delays no other, and its error is thrown at the end. */
  async sync(signal: AbortSignal): Promise<void> {
    const fingerprints = await unlessAborted(this.#store.months(), signal);
    const compared = this.#readCompared();
    const errors: unknown[] = [];
    for (const month of [...new Set([...this.files.months(), ...fingerprints.keys()])].sort()) {
      try {
        const size = statSync(this.files.fileOf(month), { throwIfNoEntry: false })?.size;
        const [fingerprint, before] = [fingerprints.get(month), compared[month]];
        // We do not recreate a file that the operator has moved, unless its month gets a new part.
        const isUnchanged =
          before && before.fingerprint === fingerprint && (size === undefined || size === before.size);
        if (isUnchanged) continue;
        await this.#syncMonth(month, signal);
        compared[month] = { fingerprint, size };
        writeFileDurably(join(this.files.path, COMPARED_FILE), JSON.stringify(compared));
      } catch (error) {
        if (signal.aborted || (error instanceof LogError && error.code !== 'log_damaged')) throw error;
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  async #syncMonth(month: string, signal: AbortSignal): Promise<void> {
    const { logger } = this.#host;
    // The leader writes a part to its file first. So if the list has the part, the reading below finds it too.
    const stored = new Set(await unlessAborted(this.#store.ids(month), signal));
    const own = new Set<string>();
    const counts = { uploaded: 0, downloaded: 0 };
    const upload = async (file: GzipFile): Promise<void> => {
      for await (const member of file.members()) {
        if (!member.isSound || member.numLines === 0) continue;
        for await (const part of lineBatches(file.content(member))) {
          const id = this.#idOf(part);
          if (!stored.has(id) && !own.has(id)) {
            await unlessAborted(this.#upload(month, id, part), signal);
            counts.uploaded += 1;
          }
          own.add(id);
        }
      }
    };
    if (existsSync(this.files.fileOf(month))) await GzipFile.read(this.files.fileOf(month), upload, signal);
    let damagedId: string | undefined;
    for (const id of stored) {
      if (own.has(id)) continue;
      const sealed = await unlessAborted(this.#store.get(month, id), signal);
      const packed = sealed && unseal(this.#host, sealed, placeOf(month, id));
      if (packed === undefined) damagedId = id;
      else {
        this.files.append(month, gunzipSync(packed));
        counts.downloaded += 1;
      }
    }
    if (counts.uploaded + counts.downloaded > 0)
      logger.info(counts, `the archive of ${month} is synchronized with PostgreSQL`);
    if (counts.downloaded > 0)
      await this.files.repair(signal, (_, message) => logger.warn({ alarm: 'archive_repaired' }, message));
    if (damagedId === undefined) return;
    const advice = 'delete its row from the table runnel_archive, so that a machine that has the part uploads it again';
    throw new LogError('log_damaged', `${placeOf(month, damagedId)} is damaged in PostgreSQL: ${advice}`);
  }

  #upload(month: string, id: string, part: Uint8Array): Promise<void> {
    return this.#store.put(month, id, seal(this.#host, gzipSync(part), placeOf(month, id)));
  }

  /** The id is an authentication tag of the text's hash. With the plain hash, PostgreSQL could test guesses of the text. */
  #idOf(part: Uint8Array): string {
    const hash = sha256(part);
    const sealed = this.#host.cipher.seal(hash, hash.subarray(0, NONCE_BYTES), Buffer.from('id of an archive part'));
    return hexOf(sealed.subarray(-HASH_BYTES));
  }

  #readCompared(): Record<string, Compared | undefined> {
    try {
      return { ...JSON.parse(readFileSync(join(this.files.path, COMPARED_FILE), 'utf8')) };
    } catch {
      return {};
    }
  }
}
