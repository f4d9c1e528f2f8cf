/**
 * Writes the archive of a data folder: one file of gzip for each month. Each addition is a member of its own
 * (RFC 1952, section 2.2), and `zcat` reads them as one text.
 */
import {
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  statfsSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { ArchiveFiles } from '../../features/history/archive.ts';
import { syncFolder } from './files.ts';

/** This empty member begins a file, and follows each member that is on the disk. What comes after the last one is torn. */
const MARK = Buffer.from('1f8b08000000000000ff03000000000000000000', 'hex');
/** No addition is as long as this. */
const MOST_TORN_BYTES = 16 * 1_024 * 1_024;
/** The archive leaves so much of the disk to the database, without which the node would end. */
const SPARE_BYTES = 100_000_000;

export const archiveFilesIn = (dataDir: string): ArchiveFiles => ({
  append(month, text) {
    const folder = join(dataDir, 'archive');
    if (mkdirSync(folder, { recursive: true, mode: 0o700 }) !== undefined) syncFolder(dataDir);
    const { bavail, bsize } = statfsSync(folder);
    if (bavail * bsize < SPARE_BYTES) throw new Error(`the disk of ${folder} has less than 100 MB free`);
    const file = openSync(join(folder, `${month}.jsonl.gz`), constants.O_RDWR | constants.O_CREAT, 0o600);
    try {
      const end = soundLength(file);
      const member = Buffer.concat([...(end === 0 ? [MARK] : []), gzipSync(text)]);
      ftruncateSync(file, end);
      writeDurably(file, member, end);
      if (end === 0) syncFolder(folder);
      writeDurably(file, MARK, end + member.length);
    } finally {
      closeSync(file);
    }
  },
});

/** Returns the length of a file without a torn end. A file without a mark was packed by another program, and stays whole. */
function soundLength(file: number): number {
  const { size } = fstatSync(file);
  if (size < MARK.length) return 0;
  for (const length of [MARK.length, Math.min(size, MOST_TORN_BYTES)]) {
    const tail = Buffer.alloc(length);
    readSync(file, tail, 0, length, size - length);
    const at = tail.lastIndexOf(MARK);
    if (at !== -1) return size - length + at + MARK.length;
  }
  return size;
}

function writeDurably(file: number, bytes: Uint8Array, position: number): void {
  // On a full disk `writeSync` writes a part, and only the next call reports the error.
  for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done, bytes.length - done, position + done);
  fsyncSync(file);
}
