import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { hexOf } from '../../../protocols/hex.ts';
import { archiveFilesIn } from '../../adapters/files/archive-files.ts';
import { BACKUP_FILE, backupFileIn } from '../../adapters/files/backup-file.ts';
import { PostgresArchive } from '../../adapters/postgres/postgres-archive.ts';
import { PostgresLog } from '../../adapters/postgres/postgres-log.ts';
import { pooledRandomBytes } from '../../adapters/process/random.ts';
import { CopyFile } from '../../adapters/sqlite/copy-file.ts';
import { TableThreads } from '../../adapters/sqlite/table-threads.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import type { Host } from '../../features/failover/host.ts';
import type { Config } from '../config/config.ts';
import { DATABASE_FILE, PAGE_BYTES } from '../data-files.ts';
import { ReplicatedArchive } from './replicated-archive.ts';

export interface OpenHost extends Host {
  readonly store: PostgresLog;
  readonly folder: CopyFile;
  readonly archive: ReplicatedArchive;
  close(): void;
}

export const openLog = ({ postgres }: Config, node: string): PostgresLog =>
  new PostgresLog({ ...postgres, url: postgres.url ?? '', leaseMs: postgres.leaseSeconds * 1_000, node });

/** Opens the working copy of a data folder that is locked, and prepares the connection to its log. */
export function openHost(config: Config, signer: Signer, logger: Host['logger'], { isDaemon = false } = {}): OpenHost {
  const { name = hostname(), leaseSeconds } = config.postgres;
  // The name does not tell PostgreSQL which node this is. Test networks share their keys, but not their logs.
  const node = `${config.network}-${hexOf(signer.log.fingerprint)}`;
  const store = openLog(config, node);
  const onReplace = (): void => {
    // The backup may name a channel that the log never got, and a node does not start beside such a one.
    if (existsSync(join(config.dataDir, BACKUP_FILE))) backupFileIn(config.dataDir).setAside();
  };
  const path = resolve(config.dataDir, DATABASE_FILE);
  const folder = new CopyFile(path, PAGE_BYTES, {
    onReplace,
    skipsSync: isDaemon,
    threads: isDaemon ? new TableThreads({ path, pageBytes: PAGE_BYTES }) : undefined,
    onDamage: (message) => logger.error({ alarm: 'storage_damaged' }, message),
  });
  const common = { logger, cipher: signer.log, randomBytes: pooledRandomBytes(), clock: systemClock };
  const archiveStore = new PostgresArchive({ ...config.postgres, url: config.postgres.url ?? '', node });
  return {
    ...common,
    name,
    store,
    folder,
    archive: new ReplicatedArchive(archiveFilesIn(config.dataDir), archiveStore, common),
    leaseMs: leaseSeconds * 1_000,
    close() {
      store.close();
      archiveStore.close();
      folder.close();
    },
  };
}
