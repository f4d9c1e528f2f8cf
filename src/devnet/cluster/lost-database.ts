/** Takes a node's database away, as a lesson does, and has the node's next start restore its channel backup. */
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BACKUP_FILE } from '../../adapters/files/backup-file.ts';
import { DATABASE_FILE } from '../../daemon/data-files.ts';

/** This empty file asks for the restore. It is on disk, since a kept cluster may end before the node starts again. */
const RESTORE_FILE = 'restore-at-start';

/** Moves the database of a node that is down into a new folder beside it, since it may hold records that a user wants. */
export function setDatabaseAside(dataDir: string): void {
  writeFileSync(join(dataDir, RESTORE_FILE), '');
  const aside = mkdtempSync(join(dataDir, 'lost-database-'));
  for (const file of ['', '-wal', '-shm', '-redo'].map((suffix) => DATABASE_FILE + suffix))
    if (existsSync(join(dataDir, file))) renameSync(join(dataDir, file), join(aside, file));
}

/** A restore closes all channels. So a database that is missing for another reason gets none: the daemon refuses to start. */
export function restoreFlags(dataDir: string): string[] {
  const isDue = existsSync(join(dataDir, RESTORE_FILE)) && !existsSync(join(dataDir, DATABASE_FILE));
  return isDue ? ['--restore-backup', join(dataDir, BACKUP_FILE)] : [];
}

/** Call this when the node's API answers. */
export const endRestore = (dataDir: string): void => rmSync(join(dataDir, RESTORE_FILE), { force: true });
