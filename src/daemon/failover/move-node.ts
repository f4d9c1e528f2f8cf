/** Does the work of `runnel move-to-postgres` and `runnel move-to-sqlite` on the folder of a stopped node. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { lockDataFolder } from '../../adapters/files/lock.ts';
import { readSeed } from '../../adapters/files/open-seed.ts';
import { readTextFile } from '../../adapters/files/read-file.ts';
import { seedFromMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../bitcoin/keys/signer.ts';
import { LogError } from '../../features/failover/log-store.ts';
import { detach, moveFromLog, moveToLog } from '../../features/failover/move.ts';
import type { Progress } from '../../features/failover/snapshots.ts';
import { WorkingCopy } from '../../features/failover/working-copy.ts';
import { CONFIG_FILE, ConfigError, type Config } from '../config/config.ts';
import { parseToml } from '../config/toml.ts';
import { giveUpOwnStorage } from '../own-storage.ts';
import { openHost, type OpenHost } from './open-host.ts';

const ignore = (): void => {};
const never = new AbortController().signal;

/** Returns where the log is, and the size of its first snapshot unless the folder was a copy of the log already. */
export function moveToPostgres(
  config: Config,
  options: { readonly replace: boolean; readonly onProgress: Progress },
): Promise<{ readonly place: string; readonly bytes: number | undefined }> {
  return withHost(
    config,
    async (host) => {
      const { database } = host.folder;
      if (database === undefined)
        throw new LogError(
          'log_conflict',
          `${config.dataDir} has no database: to run a standby, just start it; to restore from the seed, first start ` +
            'without postgres.url',
        );
      const bytes = await moveToLog(host, database, options);
      await host.archive.sync(never);
      return { place: host.store.place, bytes };
    },
    () => giveUpOwnStorage(config),
  );
}

/** Returns whether the folder may lack the latest state of its channels. With `force`, PostgreSQL is not asked. */
export function moveToSqlite(config: Config, force: boolean, onProgress: Progress): Promise<boolean> {
  return withHost(config, async (host) => {
    const { database } = host.folder;
    const copy = database && WorkingCopy.of(database);
    if (copy === undefined && (force || database !== undefined))
      throw new LogError('log_conflict', `${config.dataDir} holds no working copy of a log, so nothing has to move`);
    if (copy !== undefined && force) detach(copy, true);
    else if (config.postgres.url === undefined)
      throw new ConfigError(['postgres.url is not set: set it, or use --force if the log is lost']);
    return force || moveFromLog(host, onProgress, () => host.archive.sync(never));
  });
}

/**
 * Writes `postgres.url` into the folder's file of settings, or removes it. Returns false, and changes nothing, if the
 * file has the table in another form than `[postgres]`.
 */
export function saveUrl(dataDir: string, url: string | undefined): boolean {
  const path = join(dataDir, CONFIG_FILE);
  const before = existsSync(path) ? readTextFile(path, 1_024 * 1_024) : '';
  const table = /^([ \t]*\[postgres\].*(?:\r?\n|$))((?:(?![ \t]*\[).*(?:\r?\n|$))*)/m;
  const line = url === undefined ? '' : `url = ${JSON.stringify(url)}\n`;
  const edit = (_: string, heading: string, keys: string): string =>
    `${heading.trimEnd()}\n${line}${keys.replace(/^[ \t]*url[ \t]*=.*(?:\r?\n|$)/m, '')}`;
  const after =
    table.test(before) || url === undefined ? before.replace(table, edit) : `${before}\n[postgres]\n${line}`;
  try {
    if ((parseToml(after).postgres as { url?: unknown } | undefined)?.url !== url) return false;
  } catch {
    return false;
  }
  if (after !== before) writeFileDurably(path, after);
  return true;
}

async function withHost<T>(config: Config, work: (host: OpenHost) => Promise<T>, before?: () => void): Promise<T> {
  const signer = createSigner(seedFromMnemonic(readSeed(config).mnemonic), config.network);
  const lock = lockDataFolder(config.dataDir);
  // The timers of a host do not keep the process alive.
  const alive = setInterval(ignore, 60_000);
  let host: OpenHost | undefined;
  try {
    before?.();
    host = openHost(config, signer, { debug: ignore, info: ignore, warn: ignore, error: ignore });
    return await work(host);
  } finally {
    clearInterval(alive);
    host?.close();
    lock.release();
  }
}
