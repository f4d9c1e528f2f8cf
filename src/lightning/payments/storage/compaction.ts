/**
 * Converts payments, invoices and forwards from the format of earlier versions to the compact format, and adds checksums
 * to past HTLCs. The conversion can run in the background, because the node reads both formats. Each batch is committed in the same transaction as
 * the progress marker.
 */
import type { Logger } from '../../../common/logging.ts';
import type { Tasks } from '../../../common/runtime/tasks.ts';
import type { Database } from '../../../common/storage/database.ts';
import { PastHtlcs } from '../../channels/past-htlcs.ts';
import { CircuitStore } from './circuit-store.ts';
import { InvoiceStore } from './invoice-store.ts';
import { PaymentStore } from './payment-store.ts';

/** The delay before the first batch, so as not to slow down startup. Also the delay before retrying a failed batch. */
const DELAY_MS = 30_000;
const BATCH_ROWS = 200;
const PAUSE_MS = 50;

const stores = { payments: PaymentStore, invoices: InvoiceStore, circuits: CircuitStore, past_htlcs: PastHtlcs };

/** The remaining work for the table `name`. The rows with `done < rowid <= last` still need to be rewritten. */
interface Pending {
  readonly name: keyof typeof stores;
  readonly done: number;
  readonly last: number;
}

export function compactOldRows(database: Database, tasks: Tasks, logger: Logger): void {
  const next = (): Pending | undefined =>
    database
      .all<Pending>('SELECT * FROM compaction WHERE done < last ORDER BY name')
      .find(({ name }) => Object.hasOwn(stores, name));
  const step = (): void => {
    try {
      const pending = next();
      if (pending === undefined) return logger.info({}, 'finished compacting the history of an earlier version');
      const { name, done, last } = pending;
      const end = Math.min(done + BATCH_ROWS, last);
      database.transaction(() => {
        new stores[name](database).compact(done, end);
        database.run('UPDATE compaction SET done = ? WHERE name = ?', end, name);
      });
      const percent = (rowid: number): number => 5 * Math.floor((20 * rowid) / last);
      if (done === 0 || percent(end) > percent(done))
        logger.info({ table: name, percent: percent(end), rows: last }, 'compacting the history of an earlier version');
      tasks.after(PAUSE_MS, step);
    } catch (error) {
      logger.warn({ err: error }, 'the history of an earlier version could not be compacted');
      tasks.after(DELAY_MS, step);
    }
  };
  if (next() !== undefined) tasks.after(DELAY_MS, step);
}
