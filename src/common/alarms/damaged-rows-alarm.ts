import type { Logger } from '../logging.ts';
import { acceptedNameOf, onDamagedRow, outcomeOf, type DamagedRow } from '../storage/damaged-rows.ts';
import type { Database } from '../storage/database.ts';
import { counted } from '../text.ts';
import type { Alarms } from './alarms.ts';

/** The alarm names this many rows. The log names all rows that it counts. */
const MAX_NAMED = 10;
const MAX_COUNTED = 10_000;

/**
 * Skipping a row of these tables loses only a record or a cached value, so the alarm is mild. Any other row may guard
 * funds, or keep a service running.
 */
const RECORDS = /^(payments|invoices|feed_|journal|gossip_|liquidity$|liquidity_nodes|rates|inbox|sales|noted_shares)/;

/** Names all damaged rows that the node has met since it started, in one alarm. */
export class DamagedRowsAlarm {
  readonly #rows = new Map<string, DamagedRow>();
  #alarms: Pick<Alarms, 'raise'> | undefined;

  /**
   * Create this before any component reads the database. It listens until `stopping` is aborted, since a database that
   * stays open would otherwise keep the whole stopped node in memory.
   */
  constructor(database: Database, logger: Logger, stopping: AbortSignal, accepted?: ReadonlySet<string>) {
    const stop = onDamagedRow(database, (row) => {
      if (accepted?.has(row.name) === true || accepted?.has(acceptedNameOf(row)) === true) return;
      const known = this.#rows.get(row.name);
      const isWorse = known !== undefined && outcomeOf(known) !== 'skipped' && outcomeOf(row) === 'skipped';
      if (!isWorse && (known !== undefined || this.#rows.size === MAX_COUNTED)) return;
      this.#rows.set(row.name, row);
      logger.warn({ row: row.name }, `a damaged row was ${outcomeOf(row)}: ${row.cause}`);
      this.#raise();
    });
    stopping.addEventListener('abort', stop, { once: true });
  }

  /** Channels are loaded before the node's alarms exist. This raises the alarm for the rows that were met until then. */
  start(alarms: Pick<Alarms, 'raise'>): void {
    this.#alarms = alarms;
    if (this.#rows.size > 0) this.#raise();
  }

  #raise(): void {
    const rows = [...this.#rows.values()];
    const named = rows.slice(0, MAX_NAMED).map((row) => `${row.name} (${outcomeOf(row)})`);
    const more = rows.length > MAX_NAMED ? `, and ${rows.length - MAX_NAMED} more that the log names` : '';
    const message = `the database has ${counted(rows.length, 'damaged row')}: ${named.join(', ')}${more}`;
    const isMild = rows.every(
      ({ table, isCorrected, isUsed }) => isCorrected || (isUsed !== true && RECORDS.test(table)),
    );
    this.#alarms?.raise('rows_damaged', 'database', { message, isMild });
  }
}
