import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { toStorageError } from '../../common/storage/errors.ts';

const REPLACE_TRIES = 20;
const REPLACE_PAUSE_MS = 25;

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
    replaceFile(temporary, path);
    syncFolder(dirname(path));
  } catch (error) {
    throw toStorageError(error, path, 'writing');
  }
}

/** Windows refuses to replace a file while another program, such as a virus scanner, has it open. */
function replaceFile(from: string, to: string): void {
  for (let tries = 1; ; tries++) {
    try {
      return renameSync(from, to);
    } catch (error) {
      const isOpen = ['EPERM', 'EACCES', 'EBUSY'].includes((error as NodeJS.ErrnoException).code ?? '');
      if (process.platform !== 'win32' || !isOpen || tries === REPLACE_TRIES) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REPLACE_PAUSE_MS);
    }
  }
}

/** Writes a folder's list of names to the disk. Without this, a power failure can undo a rename. */
export function syncFolder(path: string): void {
  // Windows syncs only what is open for writing, and Node.js cannot open a folder so.
  if (process.platform === 'win32') return;
  const folder = openSync(path, 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
