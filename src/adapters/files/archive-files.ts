/**
 * Writes the archive of a data folder: one gzip file for each month. Each addition is a member of its own
 * (RFC 1952, section 2.2), and `zcat` reads the members as one text. An addition never removes what a file already has.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { MONTH, type ArchiveFiles } from '../../features/history/archive.ts';
import { ARCHIVE_SUFFIX, checkArchiveFile, recoverArchiveFile, requireSpace } from './archive-recovery.ts';
import { syncFolder } from './files.ts';
import { EMPTY_MEMBER } from './gzip-file.ts';

export const archiveFilesIn = (dataDir: string): ArchiveFolder => new ArchiveFolder(join(dataDir, 'archive'));

export class ArchiveFolder implements ArchiveFiles {
  readonly path: string;
  /** The months that have had additions since their last check. */
  readonly #unchecked = new Set<string>();
  #repairing: Promise<unknown> | undefined;

  constructor(path: string) {
    this.path = path;
  }

  /** Returns the names of the files with lines, including files that the operator has added or renamed. */
  names(): string[] {
    const names = existsSync(this.path) ? readdirSync(this.path) : [];
    return names.filter((name) => name.endsWith(ARCHIVE_SUFFIX)).sort();
  }

  months(): string[] {
    return this.names()
      .map((name) => name.slice(0, -ARCHIVE_SUFFIX.length))
      .filter((month) => MONTH.test(month));
  }

  fileOf(month: string): string {
    if (!MONTH.test(month)) throw new RangeError(`expected a month such as 2026-03, got ${JSON.stringify(month)}`);
    return join(this.path, `${month}${ARCHIVE_SUFFIX}`);
  }

  append(month: string, text: string | Uint8Array): void {
    if (mkdirSync(this.path, { recursive: true, mode: 0o700 }) !== undefined) syncFolder(dirname(this.path));
    requireSpace(this.path, 0);
    const path = this.fileOf(month);
    const file = openSync(path, 'a', 0o600);
    try {
      const { size } = fstatSync(file);
      this.#unchecked.add(month);
      try {
        writeFileSync(file, Buffer.concat([gzipSync(text), EMPTY_MEMBER]));
        fsyncSync(file);
      } catch (error) {
        // The caller still has these lines, and half a member would hide the next addition from `zcat`.
        ftruncateSync(file, size);
        throw error;
      }
      if (size === 0) syncFolder(this.path);
    } finally {
      closeSync(file);
    }
  }

  repair(signal: AbortSignal, onRepair: (month: string, message: string) => void): Promise<void> {
    const isFirst = this.#repairing === undefined;
    const repair = async (): Promise<void> => {
      // An earlier process may have stopped between its last addition and the check.
      if (isFirst) for (const month of this.months().slice(-1)) this.#unchecked.add(month);
      for (const month of this.#unchecked) {
        const path = this.fileOf(month);
        if (existsSync(path) && (await checkArchiveFile(path, { signal })).damagedBytes > 0)
          onRepair(month, await recoverArchiveFile(path, { signal }));
        this.#unchecked.delete(month);
      }
    };
    // Two recoveries of one file would write to the same temporary files, so each call waits for the previous one.
    return (this.#repairing = Promise.resolve(this.#repairing).then(repair, repair));
  }
}
