/**
 * Reads the books of a node with many payments, receipts and forwards, for all of them and for a tenth. The rows are
 * copies of one real row each, a second apart, so the journals do not have them and the books show a remainder.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { letOthersWork } from '../../../src/common/runtime/other-work.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { startInProcess } from '../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../src/devnet/topology/topology.ts';
import { booksApi } from '../../../src/features/accounting/api.ts';
import { countArgument } from '../shared/arguments.ts';

const count = countArgument(process.argv[2], 100_000, 'a number of payments');
const FIRST_MS = START_MS - count * 1_000;

/** Copies a table's first row, with other values in some columns. `n` counts the copies. */
function multiply(database: Database, table: string, changed: Readonly<Record<string, string>>): void {
  const columns = database.all<{ name: string }>('SELECT name FROM pragma_table_info(?)', table);
  database.run(
    `WITH RECURSIVE copies(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM copies WHERE n + 1 < ${count})
     INSERT INTO ${table} SELECT ${columns.map(({ name }) => changed[name] ?? name).join()}
     FROM (SELECT * FROM ${table} LIMIT 1), copies`,
  );
}

async function measure(what: string, work: () => Promise<unknown>): Promise<void> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  const [startMs, cpu] = [performance.now(), process.cpuUsage()];
  delay.enable();
  await work();
  delay.disable();
  const { user, system } = process.cpuUsage(cpu);
  const [tookMs, cpuMs, pauseMs] = [performance.now() - startMs, (user + system) / 1e3, delay.max / 1e6].map(
    Math.round,
  );
  console.log(`${what}: ${tookMs} ms, ${cpuMs} ms of CPU, longest pause ${pauseMs} ms`);
}

const channels = [
  ['alice', 'bob'],
  ['bob', 'carol'],
] as const;
const { mesh, host } = await startInProcess(topologyOf({ channels }), { seed: 'books', date: START_MS });
for (const [payer, payee] of [...channels, ['alice', 'carol'] as const]) {
  const { invoice } = await mesh.node(payee).invoice({ amountMsat: 250_000n, description: 'coffee' });
  await mesh.node(payer).pay({ invoice });
}
await mesh.node('bob').books({});
const { database, node } = host.simulated('bob');
const time = `${FIRST_MS} + n * 1000`;
const hash = (kind: string): string => `CAST(printf('${kind}%031d', n) AS BLOB)`;
multiply(database, 'payments', { payment_hash: hash('p'), created_ms: time, finished_ms: time });
multiply(database, 'payment_parts', { payment_hash: hash('p'), created_ms: time });
multiply(database, 'invoices', { payment_hash: hash('i'), created_ms: time, paid_ms: time });
multiply(database, 'circuits', { incoming_htlc_u64: 'n + 10', created_ms: time, finished_ms: time });

const api = booksApi(node);
for (const rows of [count / 10, count]) {
  const period = { since: FIRST_MS, until: FIRST_MS + rows * 1_000 - 1 };
  await measure(`sums of ${rows} payments, receipts and forwards each`, () => api.books(period));
  await measure('their entries', async () => {
    let cursor: string | undefined;
    do {
      ({ next: cursor } = await api.bookentries({ ...period, cursor }));
      await letOthersWork();
    } while (cursor !== undefined);
  });
}
await mesh.stop();
