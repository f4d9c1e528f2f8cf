import { ChainRpcError, ChainUnavailableError } from '../../bitcoin/chain/errors.ts';
import { feature, type Own } from '../../node/feature.ts';
import type { ArchiveFiles } from './archive.ts';
import { archiveBefore } from './archiver.ts';
import * as contract from './contract.ts';
import { Outbox, outboxMigrations, type StoreLines } from './outbox.ts';

export interface HistoryAdapters {
  /** Without these files nothing is archived, and so nothing is removed. */
  readonly archiveFiles?: ArchiveFiles;
  /** With failover, this stores archived lines where every machine gets them. */
  readonly replicateArchive?: StoreLines | undefined;
}

const DAY_MS = 86_400_000;
const FIRST_LOOK_MS = 10_000;
const LOOK_MS = 600_000;

const noFiles: ArchiveFiles = {
  append() {
    throw new Error('this node cannot write files');
  },
};

/** Moves history that is older than the owner's limit to the archive, in whole days of UTC. */
export const history = feature({
  contract,
  migrations: { history: outboxMigrations },
  create(node, { options, alarms }: Own<typeof contract, HistoryAdapters>) {
    const { keepHistoryDays, archiveFiles = noFiles, replicateArchive } = options;
    const { clock, chain, logger, database } = node.options;
    const outbox = new Outbox(database);
    // After a move back to SQLite, the outbox may hold lines that only the former leader has in its files.
    const storeLines: StoreLines = replicateArchive ?? ((month, text) => archiveFiles.append(month, text));
    const cutAt = (timeMs: number): number => (Math.floor(timeMs / DAY_MS) - keepHistoryDays) * DAY_MS;
    let doneMs = 0;

    async function look(): Promise<void> {
      try {
        await outbox.drain(storeLines, node.tasks.signal);
        if (keepHistoryDays === 0) return alarms.clear('archive_failed', 'history');
        if (cutAt(clock.now()) <= doneMs) return;
        // A clock may jump ahead by years, and the time of a block by two hours at most.
        const cutMs = cutAt(Math.min(clock.now(), (await chain.blockTime(node.height)) * 1_000));
        if (cutMs <= doneMs) return;
        const records = await archiveBefore(node, archiveFiles, cutMs, replicateArchive);
        await archiveFiles.repair?.(node.tasks.signal, (month, message) =>
          alarms.raise('archive_repaired', month, { message, isMild: true }),
        );
        doneMs = cutMs;
        alarms.clear('archive_failed', 'history');
        if (records > 0) logger.info({ records }, `history before ${new Date(cutMs).toISOString()} is archived`);
      } catch (error) {
        // An unreachable chain backend has an alarm of its own.
        if (node.tasks.isStopped || error instanceof ChainUnavailableError || error instanceof ChainRpcError) return;
        const message = `old history cannot be archived: ${error instanceof Error ? error.message : String(error)}`;
        alarms.raise('archive_failed', 'history', { message });
      }
    }

    return {
      api: {},
      afterPeers() {
        if (keepHistoryDays > 0 || !outbox.isEmpty)
          node.tasks.after(FIRST_LOOK_MS, () => void look().then(() => node.tasks.repeat(LOOK_MS, look)));
      },
    };
  },
});
