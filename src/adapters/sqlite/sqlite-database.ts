import { resolve } from 'node:path';
import type { Database, RewindableDatabase } from '../../common/storage/database.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { openFile, openMemory } from './database-file.ts';
import { recover } from './redo-log.ts';
import { noteDamage } from './start-check.ts';

export interface OpenOptions {
  /** ':memory:', or the path of a file in an existing folder. A missing file is created. */
  readonly path: string;
  /** Opens the database read-only. The file must exist and is never modified. A running node may be using it. */
  readonly readonly?: boolean;
  /** The page size for a new file: a power of two, 4,096 by default. An existing file keeps its page size. */
  readonly pageBytes?: number;
}

/**
 * Opens and checks a database. If the file is damaged or belongs to another program, throws `StorageError` and leaves
 * the file untouched. A file from a newer version of Runnel is rejected later, by `migrate`.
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
