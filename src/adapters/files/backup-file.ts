import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { InputError } from '../../common/input/errors.ts';
import { toStorageError } from '../../common/storage/errors.ts';
import { MAX_BACKUP_BYTES } from '../../lightning/backup/backup-codec.ts';
import type { BackupFile } from '../../lightning/backup/backup-writer.ts';
import { BackupError } from '../../lightning/backup/errors.ts';
import { writeFileDurably } from './files.ts';
import { readTextFile } from './read-file.ts';

export const BACKUP_FILE = 'channel.backup';

/** Returns the backup file of a data folder. */
export function backupFileIn(dataDir: string): BackupFile {
  const path = join(dataDir, BACKUP_FILE);
  return {
    read: () => (existsSync(path) ? readBackupFile(path) : undefined),
    write: (encode) => writeFileDurably(path, encode()),
    setAside: () => setAside(path),
  };
}

/**
 * Returns the text of a backup that a user names. Throws `BackupError`: `backup_unreadable` if there is no such file,
 * `backup_damaged` if it is no text, or too large to be a backup.
 */
export function readBackupFile(path: string): string {
  try {
    return readTextFile(path, MAX_BACKUP_BYTES);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    if (error.code === 'file_unreadable') throw new BackupError('backup_unreadable', error.message, error.details);
    throw new BackupError('backup_damaged', `this is not a channel backup: ${error.message}`, error.details);
  }
}

function setAside(path: string): string {
  try {
    for (let number = 1; ; number++) {
      const aside = `${path}.${number}`;
      if (existsSync(aside)) continue;
      renameSync(path, aside);
      return aside;
    }
  } catch (error) {
    throw toStorageError(error, path, 'writing');
  }
}
