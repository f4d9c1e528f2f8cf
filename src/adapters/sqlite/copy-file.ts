import { closeSync, existsSync, fsyncSync, linkSync, openSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Database } from '../../common/storage/database.ts';
import { toStorageError } from '../../common/storage/errors.ts';
import type { CopyFolder, Scratch, Threads } from '../../features/failover/host.ts';
import { syncFolder } from '../files/files.ts';
import { checkInBackground } from './background-check.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { openFrozen, openScratch } from './database-file.ts';
import { openDatabase } from './sqlite-database.ts';
import { forgetDamage } from './start-check.ts';

export interface CopyFileOptions {
  /** Called before the file is replaced. */
  readonly onReplace?: () => void;
  /**
   * Skips fsync on commit. A power loss may then lose the last commits. That is acceptable in a failover setup, where
   * lost commits can be replayed from the log stored in PostgreSQL.
   */
  readonly skipsSync?: boolean;
  readonly threads?: Threads | undefined;
  /** Called with the findings of the background integrity check. */
  readonly onDamage?: (message: string) => void;
}

/**
 * Manages the local SQLite replica, which is built from the commit log in PostgreSQL. Restoring a snapshot replaces the
 * replica's file.
 */
export class CopyFile implements CopyFolder {
  readonly threads: Threads | undefined;
  damage: string | undefined;
  readonly #path: string;
  readonly #pageBytes: number;
  readonly #options: CopyFileOptions;
  #database: Database | undefined;
  #stopCheck: (() => void) | undefined;

  /** `path` must be absolute, and the caller must hold the lock on the folder that contains it. */
  constructor(path: string, pageBytes: number, options: CopyFileOptions = {}) {
    this.#options = options;
    this.threads = options.threads;
    this.#path = path;
    this.#pageBytes = pageBytes;
    if (existsSync(path)) this.open();
  }

  get database(): Database | undefined {
    return this.#database;
  }

  /** Returns the database, creating it if it is missing. */
  open(): Database {
    if (this.#database !== undefined) return this.#database;
    this.#database = openDatabase({ path: this.#path, pageBytes: this.#pageBytes });
    if (this.#options.skipsSync === true) this.#database.run('PRAGMA synchronous = NORMAL');
    this.#stopCheck = checkInBackground(this.#database, (message) => {
      this.damage = message;
      this.#options.onDamage?.(message);
    });
    return this.#database;
  }

  freeze(): Database {
    return new ConnectedDatabase(openFrozen(this.#path), this.#path, true);
  }

  scratch(): Scratch {
    const path = `${this.#path}.restoring`;
    rmSync(path, { force: true });
    const database = new ConnectedDatabase(openScratch(path, this.#pageBytes), path, false);
    return {
      database,
      adopt: () => {
        database.close();
        this.#options.onReplace?.();
        this.#replaceBy(path);
        this.open();
      },
      discard() {
        database.close();
        rmSync(path, { force: true });
      },
    };
  }

  close(): void {
    this.#stopCheck?.();
    this.#database?.close();
    this.#database = undefined;
  }

  /**
   * Atomically replaces the database with the file `scratch`. The old database is kept as `<path>.replaced`,
   * overwriting any earlier file of that name.
   */
  #replaceBy(scratch: string): void {
    const path = this.#path;
    const aside = `${path}.replaced`;
    this.close();
    try {
      const file = openSync(scratch, 'r+');
      fsyncSync(file);
      closeSync(file);
      if (existsSync(path)) {
        for (const suffix of ['', '-wal']) rmSync(aside + suffix, { force: true });
        linkSync(path, aside);
      }
      if (existsSync(`${path}-wal`)) renameSync(`${path}-wal`, `${aside}-wal`);
      rmSync(`${path}-shm`, { force: true });
      syncFolder(dirname(path));
      renameSync(scratch, path);
      syncFolder(dirname(path));
      forgetDamage(path);
      this.damage = undefined;
    } catch (error) {
      throw toStorageError(error, path, 'replacing');
    }
  }
}
