import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Database } from '../../../common/storage/database.ts';
import { MAX_REPORT_ROWS, type SalesReport, type SalesStore } from '../store.ts';

/** Sales gather here until they are put into a report. */
const OPEN_REPORT = 0;

/** What was sold on a route. */
export interface Sold {
  readonly requests: number;
  readonly amountMsat: Msat;
}

/** Counts sales by route and minute until the node has them. They wait here while it is offline. */
export class Sales implements SalesStore {
  readonly #database: Database;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(database: Database, clock: Pick<Clock, 'now'>) {
    this.#database = database;
    this.#clock = clock;
  }

  /** Adds sales by route. Must be called in a transaction: that of the debits. */
  add(sold: ReadonlyMap<string, Sold>): void {
    const minute = Math.floor(this.#clock.now() / 60_000);
    for (const [route, { requests, amountMsat }] of sold) {
      this.#database.run(
        `INSERT INTO sales (report, route, minute, requests, amount_msat) VALUES (?, ?, ?, ?, ?)
         ON CONFLICT DO UPDATE SET requests = requests + excluded.requests,
           amount_msat = amount_msat + excluded.amount_msat`,
        OPEN_REPORT,
        route,
        minute,
        requests,
        amountMsat,
      );
    }
  }

  nextReport(): SalesReport | undefined {
    return this.#database.transaction(() => {
      const sequence = this.#unansweredReport() ?? this.#closeReport();
      if (sequence === undefined) return undefined;
      const rows = this.#database
        .all<{ route: string; minute: number; requests: number; amount_msat: Msat }>(
          'SELECT route, minute, requests, amount_msat FROM sales WHERE report = ?',
          sequence,
        )
        .map(({ amount_msat, ...row }) => ({ ...row, msat: amount_msat }));
      return { sequence, rows };
    });
  }

  forget({ sequence }: SalesReport): void {
    this.#database.run('DELETE FROM sales WHERE report = ?', sequence);
  }

  #unansweredReport(): number | undefined {
    const { report } =
      this.#database.get<{ report: number | null }>(
        'SELECT min(report) AS report FROM sales WHERE report > ?',
        OPEN_REPORT,
      ) ?? {};
    return report ?? undefined;
  }

  /** Numbers the oldest sales that gathered. The numbers grow whatever the clock does. */
  #closeReport(): number | undefined {
    this.#database.run('UPDATE paywall SET last_report = max(last_report + 1, ?)', this.#clock.now());
    const { last_report: sequence } =
      this.#database.get<{ last_report: number }>('SELECT last_report FROM paywall') ?? {};
    const { changes } = this.#database.run(
      `UPDATE sales SET report = ? WHERE report = ? AND (minute, route) IN
         (SELECT minute, route FROM sales WHERE report = ? ORDER BY minute, route LIMIT ?)`,
      sequence,
      OPEN_REPORT,
      OPEN_REPORT,
      MAX_REPORT_ROWS,
    );
    return changes === 0 ? undefined : sequence;
  }
}
