// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import type { Database, SqlParameter } from '../../../../src/common/storage/database.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { booksApi } from '../../../../src/features/accounting/api.ts';
import { PaymentsReader } from '../../../../src/lightning/payments/storage/payments-reader.ts';
import { answered } from '../../../harness/books/books.ts';
import { LINE, pay } from '../../../harness/mesh/test-meshes.ts';

const HISTORY = /^(?:SCAN|SEARCH) (?:payments|payment_parts|invoices|circuits)\b/;
/** A step of a plan reads one payment, a range of time with two ends, or the few forwards that were lost. */
const BOUNDED = /(?:payment_hash|refunded_invoice)=\?|_ms>\? AND \w+_ms<\?|circuits_lost/;

/** Counts the rows that a database returns, and notes the steps of its plans that may read all of a table of history. */
function watched(inner: Database) {
  const cost = { statements: 0, rows: 0, unbounded: [] as string[] };
  function all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[] {
    const plan = inner.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...parameters).map(({ detail }) => detail);
    const rows = inner.all<Row>(sql, ...parameters);
    cost.statements += 1;
    cost.rows += rows.length;
    cost.unbounded.push(...plan.filter((step) => HISTORY.test(step) && !BOUNDED.test(step)));
    return rows;
  }
  const get: Database['get'] = (sql, ...parameters) => all<never>(sql, ...parameters)[0];
  return { cost, database: { all, get, migrate() {} } as unknown as Database };
}

it('the books and lists of a period read no payment of another, although the journals no longer have it', async () => {
  const { mesh, host } = await startInProcess(topologyOf({ channels: LINE }), {
    seed: 'cost',
    date: START_MS,
    adjust: (options) => ({ ...options, journalLimits: { checkpointEntries: 10, keepEntries: 10 } }),
  });
  onTestFinished(() => mesh.stop());
  const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
  const { clock } = host.simulation;
  async function trade(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      for (const [payer, payee] of [
        [alice, bob],
        [bob, carol],
        [alice, carol],
      ] as const)
        await pay(payer, payee);
    }
    await mesh.wait(2_000);
  }
  await trade(1);
  const since = clock.now();
  await trade(2);
  const period = { since, until: clock.now() };
  const { closingMsat } = await bob.books({});
  await mesh.warp('2 hours');
  await trade(3);

  async function costOfPeriod() {
    const { node, database: inner } = host.simulated('bob');
    const { cost, database } = watched(inner);
    const api = booksApi({ ...node, height: node.height, options: { ...node.options, database } });
    const books = await answered(host.simulation, api.books(period));
    expect(books).toMatchObject({ closingMsat, accounts: [{}, { isChecked: false }, { isChecked: false }] });
    await answered(host.simulation, api.bookdays(period));
    await answered(host.simulation, api.bookentries(period));
    const lists = new PaymentsReader(database);
    for (const channel of [{}, { channelIndex: 0 }, { channelIndex: 1 }]) {
      const page = { paidSinceMs: period.since, paidUntilMs: period.until, limit: 1, ...channel };
      for (const list of ['listPayments', 'listInvoices', 'listForwards'] as const) {
        const { total, next: cursor } = lists[list](page);
        expect([0, 2]).toContain(total);
        if (cursor !== undefined) expect(lists[list]({ ...page, cursor })).toMatchObject({ total, next: undefined });
      }
      lists.earnedWithin(page);
    }
    return cost;
  }
  const first = await costOfPeriod();
  expect(first.unbounded).toEqual([]);
  await trade(3);
  expect(await costOfPeriod()).toEqual(first);
});
