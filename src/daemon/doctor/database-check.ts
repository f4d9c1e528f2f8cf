/** Checks a data folder's whole database for `runnel doctor --data`. It only reads, so the node may be running. */
import { join } from 'node:path';
import { openFile } from '../../adapters/sqlite/database-file.ts';
import { damagedError, StorageError, toStorageError } from '../../common/storage/errors.ts';
import { DATABASE_FILE } from '../data-files.ts';
import { failed, ok, type Finding } from './finding.ts';

/** Returns one `ok` finding if the database is sound, and otherwise one finding for each problem. */
export async function checkDatabase(
  dataDir: string,
  onProgress: (done: number, total: number) => void,
): Promise<Finding[]> {
  const path = join(dataDir, DATABASE_FILE);
  onProgress(0, 1);
  try {
    checkIntegrity(path);
    return [ok(`${DATABASE_FILE} has passed SQLite's integrity check`)];
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    return [failed(error.message, 'see `runnel help backup`')];
  } finally {
    onProgress(1, 1);
  }
}

function checkIntegrity(path: string): void {
  const connection = openFile(path, true, undefined);
  try {
    const [found] = connection.prepare('PRAGMA integrity_check(1)').get() as [string];
    if (found !== 'ok') throw damagedError(path, found);
  } catch (error) {
    throw toStorageError(error, path, 'checking');
  } finally {
    connection.close();
  }
}
