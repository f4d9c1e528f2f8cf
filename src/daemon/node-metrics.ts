import { Histogram, type Registry } from 'prom-client';
import type { ApiNode } from '../api/core-parts.ts';
import type { MetricsText } from './facade.ts';
import { factsOf, metrics, type Facts } from './metric-table.ts';
import { Metrics } from './metrics.ts';

/** The metrics of one node and its process. */
export class NodeMetrics {
  readonly #metrics: Metrics<Facts>;
  readonly #turns: Histogram;

  constructor({ hasOwnProcess = true } = {}) {
    this.#metrics = new Metrics(metrics, hasOwnProcess);
    this.#turns = new Histogram({
      name: 'runnel_turn_duration_seconds',
      help: 'Time that the node spent on turns and their writes to disk; turns without a pause between them count as one',
      buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5],
      registers: [this.#metrics.registry],
    });
  }

  get registry(): Registry {
    return this.#metrics.registry;
  }

  /** Runs turns and measures their time. */
  timed(run: () => void): void {
    const end = this.#turns.startTimer();
    try {
      run();
    } finally {
      end();
    }
  }

  /** The present values in Prometheus' format. */
  async scrape(node: ApiNode): Promise<MetricsText> {
    return this.#metrics.scrape(await factsOf(node));
  }
}
