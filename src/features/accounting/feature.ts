import { feature } from '../../node/feature.ts';
import { booksApi } from './api.ts';
import * as contract from './contract.ts';
import { NOTE_INTERVAL_MS, noteShares } from './noted-shares.ts';
import { accountingMigrations } from './schema.ts';

/** Keeps the books. Each entry follows from what the core has written, until that is archived. */
export const accounting = feature({
  contract,
  migrations: { accounting: accountingMigrations },
  checksums: { archived_until: {} },
  create(node) {
    const { database, clock, logger } = node.options;
    let notedMs = -Infinity;
    return {
      api: booksApi(node),
      channelChanged() {
        const nowMs = Math.floor(clock.now());
        if (Math.abs(nowMs - notedMs) < NOTE_INTERVAL_MS) return;
        notedMs = nowMs;
        noteShares(database, node.channelStore, nowMs).catch((error: unknown) => {
          if (!node.tasks.isStopped) logger.warn({ err: error }, 'could not record the channel balances');
        });
      },
    };
  },
});
