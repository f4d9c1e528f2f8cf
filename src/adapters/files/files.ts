import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { toStorageError } from '../../common/storage/errors.ts';

/**
 * Writes a small file, by default for its owner alone. Once this returns, the whole file is on the disk. A crash before
 * that leaves the old file. Throws `StorageError`.
 */
export function writeFileDurably(path: string, content: string | Uint8Array, mode = 0o600): void {
  const temporary = `${path}.new`;
  try {
    rmSync(temporary, { force: true });
    const file = openSync(temporary, 'wx', mode);
    try {
      // On a full disk `writeSync` writes a part and reports no error.
      writeFileSync(file, content);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    renameSync(temporary, path);
    syncFolder(dirname(path));
  } catch (error) {
    throw toStorageError(error, path, 'writing');
  }
}

/** Writes a folder's list of names to the disk. Without this, a power failure can undo a rename. */
export function syncFolder(path: string): void {
  const folder = openSync(path, 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
