/** Gives Prometheus the numbers of a daemon. */
import { collectDefaultMetrics, Counter, Gauge, Registry } from 'prom-client';
import { measureDisk, type DiskSpace } from './disk-space.ts';
import type { MetricsText } from './facade.ts';

type Value = bigint | number;

/** One metric, and how its values are read. */
export interface Metric<Facts> {
  readonly name: `runnel_${string}`;
  readonly help: string;
  /** A counter only grows, except after a fresh start. Its name ends in `_total`. */
  readonly type: 'gauge' | 'counter';
  /** The label that tells the values apart. Without it there is one value. */
  readonly label?: string;
  readonly read: (facts: Facts) => Value | Readonly<Record<string, Value>>;
}

type Labels = Readonly<Record<string, string>>;

/**
 * The metrics of a table, and those of the process. Amounts become floats: above 2^53 msat, some 90,000 BTC, the last digits are
 * lost.
 */
export class Metrics<Facts> {
  readonly registry = new Registry();
  readonly #own: readonly {
    readonly metric: Metric<Facts>;
    readonly set: (labels: Labels, value: number) => void;
    readonly reset: () => void;
  }[];

  /** The collectors of a process's metrics cannot be stopped, so a node that shares its process does without them. */
  constructor(metrics: readonly Metric<Facts>[], hasOwnProcess = true) {
    const registers = [this.registry];
    if (hasOwnProcess) collectDefaultMetrics({ register: this.registry });
    this.#own = metrics.map((metric) => {
      const { name, help, type, label } = metric;
      const settings = { name, help, registers, labelNames: label === undefined ? [] : [label] };
      if (type === 'gauge') {
        const gauge = new Gauge(settings);
        return { metric, set: (labels, value) => gauge.set(labels, value), reset: () => gauge.reset() };
      }
      // The total is the one on disk, which is older than this process.
      const counter = new Counter(settings);
      return { metric, set: (labels, value) => counter.inc(labels, value), reset: () => counter.reset() };
    });
  }

  /** The present values in Prometheus' format. */
  async scrape(facts: Facts): Promise<MetricsText> {
    for (const { metric, set, reset } of this.#own) {
      const values = metric.read(facts);
      const { label } = metric;
      reset();
      if (label === undefined || typeof values !== 'object') set({}, Number(values));
      else for (const [name, value] of Object.entries(values)) set({ [label]: name }, Number(value));
    }
    return { contentType: this.registry.contentType, text: await this.registry.metrics() };
  }
}

/** Counts each name, also those that were not found: an alert needs a value even where it is 0. */
export function countEach(names: readonly string[], found: readonly string[]): Record<string, number> {
  const counts = Object.fromEntries(names.map((name) => [name, 0]));
  for (const name of found) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
}

/** An unknown value is NaN, since 0 would set off an alert. */
export function addDiskMetrics(registry: Registry, folder: string): void {
  const gauge = (name: string, help: string, field: keyof DiskSpace): Gauge =>
    new Gauge({
      name,
      help,
      registers: [registry],
      async collect() {
        this.set((await measureDisk(folder))?.[field] ?? NaN);
      },
    });
  gauge('runnel_disk_free_bytes', 'Free space on the disk of the data folder', 'freeBytes');
  gauge('runnel_disk_wanted_bytes', 'Free space below which the alarm disk_low is raised', 'wantedBytes');
}
