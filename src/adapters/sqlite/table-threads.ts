import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { Tables, Threads } from '../../features/failover/host.ts';
import { TablesDifferError } from '../../features/failover/log-store.ts';
import { openFrozen } from './database-file.ts';
import { copyNative } from './native-connection.ts';

export interface ThreadData {
  readonly path: string;
  readonly pageBytes: number;
}

export interface Call {
  readonly method: keyof Tables;
  readonly input?: unknown;
}

export type Answer = { readonly value: unknown } | { readonly problem: string; readonly doTablesDiffer: boolean };

const startWorker = (workerData: ThreadData): Worker =>
  new Worker(new URL('./tables-worker.js', import.meta.url), { workerData, execArgv: [] });

/**
 * Runs the database work for failover snapshots in worker threads. Each `Tables` instance gets its own thread and
 * temporary file. A single operation, such as building an index, may take minutes and would otherwise block the main
 * thread.
 */
export class TableThreads implements Threads {
  readonly #database: ThreadData;
  readonly #prefix: string;
  readonly #start: typeof startWorker;

  /** Removes any temporary files left by a crash. The caller must hold the lock on the database's folder. */
  constructor(database: ThreadData, start: typeof startWorker = startWorker) {
    this.#database = database;
    this.#start = start;
    this.#prefix = `${database.path}.snapshot-`;
    const folder = dirname(database.path);
    for (const name of readdirSync(folder))
      if (name.startsWith(basename(this.#prefix))) rmSync(join(folder, name), { recursive: true, force: true });
  }

  /**
   * Returns a snapshot of the database's current tables. We make a quick page-by-page copy of the database, and a
   * worker thread reads from that copy. Reading the original would need a long read transaction, during which the
   * write-ahead log would keep growing.
   */
  frozen(): Tables {
    return this.#inThread(async (path) => {
      const frozen = openFrozen(this.#database.path);
      try {
        await copyNative(frozen, path);
      } finally {
        frozen.close();
      }
    });
  }

  empty(): Tables {
    return this.#inThread(async () => {});
  }

  #inThread(prepare: (path: string) => Promise<void>): Tables {
    const folder = mkdtempSync(this.#prefix);
    const path = join(folder, 'tables.db');
    let onAnswer: (answer: Answer) => void = () => {};
    let end: Answer | undefined;
    const remove = (): void => void rm(folder, { recursive: true, force: true }).catch(() => {});
    const fail = (problem: string): void => onAnswer((end ??= { problem, doTablesDiffer: false }));
    const started = prepare(path).then(() =>
      this.#start({ ...this.#database, path })
        .on('message', (answer: Answer) => onAnswer(answer))
        .on('error', (error: Error) => fail(error.message))
        .on('exit', () => fail('the thread has ended'))
        .on('exit', remove),
    );
    started.catch(remove);
    async function call<Value>(method: keyof Tables, input?: unknown): Promise<Value> {
      (await started).postMessage({ method, input } satisfies Call, []);
      const answer = end ?? (await new Promise<Answer>((resolve) => (onAnswer = resolve)));
      if ('value' in answer) return answer.value as Value;
      throw answer.doTablesDiffer ? new TablesDifferError(answer.problem) : new Error(answer.problem);
    }
    return {
      nextChunk: () => call('nextChunk'),
      restore: (chunk) => call('restore', chunk),
      replay: (records) => call('replay', records),
      digest: () => call('digest'),
      // Ask the thread to exit instead of terminating it, since the native driver is not safe to interrupt.
      close: () => void started.then((worker) => worker.postMessage({ method: 'close' } satisfies Call, []), remove),
    };
  }
}
