import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import { MAX_REPORT_ROWS, type SalesStore } from '../store.ts';
import type { Seller } from './seller.ts';

const INTERVAL_MS = 10_000;

export interface SalesReporterOptions {
  readonly sales: SalesStore;
  readonly seller: Seller;
  readonly shop: string;
  /** Tells the node whose reports these are. */
  readonly source: string;
  readonly clock: Clock;
  /** Hears why the store refuses. */
  readonly onProblem: (error: unknown) => void;
}

/** Tells the node every few seconds what was sold. While the node is offline, sales wait on disk. */
export class SalesReporter {
  readonly #options: SalesReporterOptions;
  readonly #tasks: Tasks;
  #sending = Promise.resolve();

  constructor(options: SalesReporterOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#tasks.repeat(INTERVAL_MS, () => (this.#sending = this.send().catch(options.onProblem)));
  }

  /** Reports the last sales, if the node can be reached. */
  async stop(): Promise<void> {
    this.#tasks.stop();
    await this.#sending;
    await this.send().catch(this.#options.onProblem);
  }

  /** Reports what was sold until now, if the node can be reached. Rejects if the store refuses. */
  async send(): Promise<void> {
    const { sales, seller, shop, source } = this.#options;
    // The first report may be an old one that got no answer. A busy shop always has one more.
    for (let isFirst = true; ; isFirst = false) {
      const report = await sales.nextReport();
      if (report === undefined) return;
      const answer = await seller.ask('could not record sales', (client, signal) =>
        client.reportsales({ shop, source, ...report }, signal),
      );
      if (answer === undefined) return;
      await sales.forget(report);
      if (!isFirst && report.rows.length < MAX_REPORT_ROWS) return;
    }
  }
}
