/** Keeps the number of a database's last commit outside SQLite's files, where a copy of those does not take it along. */
import { closeSync, existsSync, fsyncSync, ftruncateSync, openSync, readFileSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { toStorageError } from '../../common/storage/errors.ts';
import { writeFileDurably } from '../files/files.ts';
import { identityOf, stampOf } from './file-stamp.ts';

export interface NotedCommit {
  readonly databaseId: string;
  /** 0 says that the database may not have got this id yet. */
  readonly number: number;
}

/** The name does not begin with the database's, so that whoever moves `runnel.db*` leaves the file where it is. */
export const commitPathOf = (databasePath: string): string => join(dirname(databasePath), 'last-commit');

/** All lines of one database have one length, which is far below a sector's. So a write is whole or does not happen. */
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

  /** Must be called once the commit is on the disk, so that the file is never ahead. It may lag, and so needs no sync. */
  note(number: number): void {
    writeSync(this.#file, lineOf({ databaseId: this.#databaseId, number }) + stampOf(this.#identity), 0);
  }

  close(): void {
    try {
      fsyncSync(this.#file);
      // Earlier versions read a file with the stamp as damaged.
      ftruncateSync(this.#file, lineOf({ databaseId: this.#databaseId, number: 0 }).length);
    } finally {
      closeSync(this.#file);
    }
  }
}
