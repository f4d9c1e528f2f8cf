/** The worker thread of `TableThreads`. It opens the given database file, or creates the file if it is missing. */
import { existsSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { messageOf } from '../../features/failover/host.ts';
import { TablesDifferError } from '../../features/failover/log-store.ts';
import { tablesOf } from '../../features/failover/tables.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { openFrozen, openScratch } from './database-file.ts';
import type { Answer, Call, ThreadData } from './table-threads.ts';

const { path, pageBytes } = workerData as ThreadData;
const database = new ConnectedDatabase(existsSync(path) ? openFrozen(path) : openScratch(path, pageBytes), path, true);
const tables = tablesOf(database, () => {
  database.close();
  parentPort?.close();
});

async function answerTo({ method, input }: Call): Promise<Answer> {
  try {
    return { value: await tables[method](input as never) };
  } catch (error) {
    return { problem: messageOf(error), doTablesDiffer: error instanceof TablesDifferError };
  }
}

parentPort?.on('message', (call: Call) => void answerTo(call).then((answer) => parentPort?.postMessage(answer, [])));
