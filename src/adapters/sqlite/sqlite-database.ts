import { resolve } from 'node:path';
import type { Database, RewindableDatabase } from '../../common/storage/database.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { openFile, openMemory } from './database-file.ts';
import { recover } from './redo-log.ts';
import { noteDamage } from './start-check.ts';

export interface OpenOptions {
  /** ':memory:', or the path of a file in an existing folder. A missing file is created. */
  readonly path: string;
  /**
   * If true, the database is only read: the file must exist, may be in use by the node, and is never changed.
   */
  readonly readonly?: boolean;
  /**
   * A new file gets pages of this size, a power of two, instead of 4,096. A file keeps the size that it was made with.
   */
  readonly pageBytes?: number;
}

/**
 * Opens and checks a database. Throws `StorageError`: a file that is damaged, foreign or newer is refused and left as
 * it is.
 */
export function openDatabase(options: OpenOptions): Database {
  if (options.path === ':memory:') return openRewindable();
  const readonly = options.readonly === true;
  const path = resolve(options.path);
  const connection = openFile(path, readonly, options.pageBytes);
  const database = new ConnectedDatabase(connection, path, readonly, readonly ? undefined : noteDamage);
  try {
    if (!readonly) recover(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/** Opens an empty database in memory. */
export const openRewindable = (): RewindableDatabase => new ConnectedDatabase(openMemory(), ':memory:', false);
