import type { Clock } from '../../../common/runtime/clock.ts';
import type { Sales } from '../credit/sales.ts';
import type { Seller } from './seller.ts';

const INTERVAL_MS = 10_000;

export interface SalesReporterOptions {
  readonly sales: Sales;
  readonly seller: Seller;
  readonly shop: string;
  /** Tells the node whose reports these are. */
  readonly source: string;
  readonly clock: Clock;
  /** Hears why the disk refuses. */
  readonly onProblem: (error: unknown) => void;
}

/** Tells the node every few seconds what was sold. While the node is away, sales wait on disk. */
export class SalesReporter {
  readonly #options: SalesReporterOptions;
  #stopTimer = (): void => {};
  #sending = Promise.resolve();

  constructor(options: SalesReporterOptions) {
    this.#options = options;
    this.#wait();
  }

  /** Reports the last sales, if the node can be reached. */
  async stop(): Promise<void> {
    await this.#sending;
    this.#stopTimer();
    await this.#send();
  }

  #wait(): void {
    this.#stopTimer = this.#options.clock.setTimer(INTERVAL_MS, () => {
      this.#sending = this.#send().then(() => this.#wait());
    });
  }

  async #send(): Promise<void> {
    const { sales, seller, shop, source, onProblem } = this.#options;
    try {
      for (let report = sales.nextReport(); report !== undefined; report = sales.nextReport()) {
        const next = report;
        const answer = await seller.ask('does not count sales', (client, signal) =>
          client.reportsales({ shop, source, ...next }, signal),
        );
        if (answer === undefined) return;
        sales.forget(report);
      }
    } catch (error) {
      onProblem(error);
    }
  }
}
