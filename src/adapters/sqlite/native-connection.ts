import { backup, DatabaseSync, type DatabaseSyncInstance } from '@photostructure/sqlite';
import type { Connection } from './connection.ts';

/** Connects to a file or to ':memory:'. A missing file is created unless `readOnly` is set. */
export const connectNative = (name: string, readOnly = false): Connection =>
  new DatabaseSync(name, { readOnly, readBigInts: true, returnArrays: true });

/**
 * Copies the database, as seen by `connection`, to a new file at `path`. The copying runs on another thread, and
 * `connection` must stay open until it finishes.
 */
export const copyNative = (connection: Connection, path: string): Promise<unknown> =>
  backup(connection as DatabaseSyncInstance, path);
