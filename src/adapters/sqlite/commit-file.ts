/**
 * Stores the number of the last database commit in a separate file, outside SQLite. This lets us detect that the
 * database has been replaced by an older copy.
 */
import { closeSync, existsSync, fsyncSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { toStorageError } from '../../common/storage/errors.ts';
import { writeFileDurably } from '../files/files.ts';
import { identityOf, stampOf } from './file-stamp.ts';

export interface NotedCommit {
  readonly databaseId: string;
  /**
   * The sequence number of the last database commit. The special value 0 means that the database might not contain
   * `databaseId` yet.
   */
  readonly number: number;
}

/**
 * Returns the path of the file that stores the number of the last database commit. The file's name deliberately does
 * not match `runnel.db*`, so the file stays in place when an operator moves or copies the database files. If the
 * database is replaced by an older copy, this file then reveals the mismatch.
 */
export const commitPathOf = (databasePath: string): string => join(dirname(databasePath), 'last-commit');

/**
 * Formats the only line of the commit file. The line has a fixed length and is much smaller than a disk sector, so it
 * can be overwritten atomically.
 */
function lineOf({ databaseId, number }: NotedCommit): string {
  const text = `${databaseId} ${String(number).padStart(16, '0')}`;
  return `${text} ${crc32(text).toString(16).padStart(8, '0')}\n`;
}

/** Returns undefined if the file is missing or damaged. */
export function readCommitFile(databasePath: string): NotedCommit | undefined {
  const path = commitPathOf(databasePath);
  if (!existsSync(path)) return undefined;
  try {
    const [line = ''] = readFileSync(path, 'utf8').split('\n');
    const [databaseId = '', digits] = line.split(' ');
    const noted = { databaseId, number: Number(digits) };
    return line.trimEnd() === lineOf(noted).trimEnd() ? noted : undefined;
  } catch (error) {
    throw toStorageError(error, path, 'reading');
  }
}

export const writeCommitFile = (databasePath: string, noted: NotedCommit): void =>
  writeFileDurably(commitPathOf(databasePath), lineOf(noted));

export class CommitFile {
  readonly #databaseId: string;
  readonly #file: number;
  readonly #identity: string;

  constructor(databasePath: string, noted: NotedCommit) {
    writeCommitFile(databasePath, noted);
    this.#databaseId = noted.databaseId;
    this.#file = openSync(commitPathOf(databasePath), 'r+');
    try {
      this.#identity = identityOf(commitPathOf(databasePath));
      this.note(noted.number);
    } catch (error) {
      closeSync(this.#file);
      throw toStorageError(error, commitPathOf(databasePath), 'writing');
    }
  }

  /**
   * Records a commit number. Call this only after the commit is durable, because this file must never be ahead of the
   * database. The file is allowed to lag behind, so we skip the fsync.
   */
  note(number: number): void {
    writeSync(this.#file, lineOf({ databaseId: this.#databaseId, number }) + stampOf(this.#identity), 0);
  }

  close(): void {
    try {
      fsyncSync(this.#file);
      // Truncate the file to remove its trailing stamp, which we use to detect whether the file was copied (see
      // file-stamp.ts). Older versions of Runnel do not expect a stamp, and would treat the file as damaged.
      ftruncateSync(this.#file, lineOf({ databaseId: this.#databaseId, number: 0 }).length);
    } finally {
      closeSync(this.#file);
    }
  }
}
