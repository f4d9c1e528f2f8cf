/** Checks a file of the archive, and rebuilds a damaged one so that `zcat` can read it to its end. */
import { existsSync, linkSync, renameSync, rmSync, statfsSync, statSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { gzipSync } from 'node:zlib';
import { counted } from '../../common/text.ts';
import { syncFolder } from './files.ts';
import { EMPTY_MEMBER, GzipFile, lineBatches, type Member } from './gzip-file.ts';

export const ARCHIVE_SUFFIX = '.jsonl.gz';
/** The archive leaves this much of the disk to the database, without which the node would stop. */
const SPARE_BYTES = 100_000_000;

export interface Reading {
  readonly signal?: AbortSignal | undefined;
  /** Receives the position that has been reached in the file. */
  readonly onProgress?: ((position: number) => void) | undefined;
}

export interface FileCheck {
  /** The number of lines in members with a correct checksum. */
  readonly numLines: number;
  readonly damagedBytes: number;
  /** The number of those lines that follow the first damage. `zcat` may not show them. */
  readonly numHiddenLines: number;
}

export function requireSpace(folder: string, neededBytes: number): void {
  const { bavail, bsize } = statfsSync(folder);
  const minBytes = SPARE_BYTES + neededBytes;
  if (bavail * bsize < minBytes)
    throw new Error(`the disk of ${folder} has less than ${Math.round(minBytes / 1e6)} MB free`);
}

/** Only reads, so the node may be appending to the file meanwhile. */
export async function checkArchiveFile(path: string, { signal, onProgress }: Reading = {}): Promise<FileCheck> {
  async function check(file: GzipFile): Promise<FileCheck> {
    let [numLines, damagedBytes, numHiddenLines] = [0, 0, 0];
    for await (const member of file.members(onProgress)) {
      if (member.isSound) {
        numLines += member.numLines;
        if (damagedBytes > 0) numHiddenLines += member.numLines;
      } else {
        const isBeingWritten = member.end === file.size && statSync(path).size !== file.size;
        if (!isBeingWritten) damagedBytes += member.end - member.start;
      }
    }
    return { numLines, damagedBytes, numHiddenLines };
  }
  return GzipFile.read(path, check, signal);
}

/**
 * Replaces a damaged file with a copy of its sound members, and returns a sentence that describes the result. The
 * original is kept under another name. Lines that unpack from damaged members go to a separate file, because no
 * checksum confirms them.
 *
 * The caller must hold the lock of the data folder. The same process may append to the file meanwhile, in which case
 * the copy is made again.
 */
export async function recoverArchiveFile(path: string, reading: Reading = {}): Promise<string> {
  const temporary = { sound: `${path}.recovering`, unverified: `${path}.salvaging` };
  try {
    for (;;) {
      requireSpace(dirname(path), statSync(path).size);
      const copy = await GzipFile.read(path, (file) => split(file, temporary, reading), reading.signal);
      // Nothing is awaited from here on, so no addition can fall between this comparison and the replacement.
      if (statSync(path).size !== copy.size) continue;
      const names = freeNames(path);
      keepAs(path, names.original);
      if (copy.numUnverified > 0) renameSync(temporary.unverified, names.unverified);
      syncFolder(dirname(path));
      renameSync(temporary.sound, path);
      syncFolder(dirname(path));
      const salvaged =
        copy.numUnverified === 0
          ? 'no line of the damaged part was readable'
          : `${basename(names.unverified)} has ${counted(copy.numUnverified, 'unverified line')} from the damaged part`;
      return (
        `${basename(path)} was damaged, and has been rebuilt with ${counted(copy.numLines, 'intact line')}; ` +
        `${salvaged}; the original is kept as ${basename(names.original)}`
      );
    }
  } finally {
    for (const name of Object.values(temporary)) rmSync(name, { force: true });
  }
}

async function split(
  file: GzipFile,
  paths: { readonly sound: string; readonly unverified: string },
  { onProgress }: Reading,
): Promise<{ readonly size: number; readonly numLines: number; readonly numUnverified: number }> {
  const counts = { size: file.size, numLines: 0, numUnverified: 0 };
  await writeSynced(paths.sound, (writeSound) =>
    writeSynced(paths.unverified, async (writeUnverified) => {
      for await (const member of file.members(onProgress)) {
        if (member.isSound) {
          counts.numLines += member.numLines;
          for await (const bytes of file.bytes(member)) await writeSound(bytes);
          continue;
        }
        for await (const lines of readableLines(file, member)) {
          counts.numUnverified += lines.length;
          await writeUnverified(gzipSync(`${lines.join('\n')}\n`));
        }
      }
      // Even a file without any sound member must be valid gzip.
      await writeSound(EMPTY_MEMBER);
    }),
  );
  return counts;
}

/** Yields the lines of a damaged member that are still JSON. Any other line would stop `jq`. */
async function* readableLines(file: GzipFile, member: Member): AsyncGenerator<string[]> {
  for await (const batch of lineBatches(file.content(member))) {
    const lines = batch.toString().split('\n').filter(isJsonObject);
    if (lines.length > 0) yield lines;
  }
}

function isJsonObject(line: string): boolean {
  try {
    return line.startsWith('{') && JSON.parse(line) !== null;
  } catch {
    return false;
  }
}

async function writeSynced(
  path: string,
  work: (write: (bytes: Uint8Array) => Promise<void>) => Promise<void>,
): Promise<void> {
  const handle = await open(path, 'w', 0o600);
  try {
    await work((bytes) => writeFile(handle, bytes));
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** The original's name does not end in `.gz`, so that `zcat *.gz` does not stop at it. */
function freeNames(path: string): { readonly original: string; readonly unverified: string } {
  for (let number = 1; ; number++) {
    const original = `${path}.damaged-${number}`;
    const unverified = `${path.slice(0, -ARCHIVE_SUFFIX.length)}.unverified-${number}${ARCHIVE_SUFFIX}`;
    if (!existsSync(original) && !existsSync(unverified)) return { original, unverified };
  }
}

/** With a hard link, `path` exists at every moment. Some file systems have no hard links. */
function keepAs(path: string, name: string): void {
  try {
    linkSync(path, name);
  } catch {
    renameSync(path, name);
  }
}
