import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import type { Database } from '../../../../../src/common/storage/database.ts';
import { SeenIndexes } from '../../../../../src/devnet/testing/simulated/invariants/indexes.ts';
import {
  continueIndexes,
  IndexCounter,
  indexesMigration,
} from '../../../../../src/lightning/payments/storage/indexes.ts';
import type { PaymentsByIndex } from '../../../../../src/lightning/payments/storage/payment-store.ts';
import { PaymentsReader } from '../../../../../src/lightning/payments/storage/payments-reader.ts';
import { paymentsMigrations } from '../../../../../src/lightning/payments/storage/schema.ts';

const ALL = { limit: 10_000 };
const upTo = (length: number): number[] => Array.from({ length }, (_, place) => place + 1);

/** Returns a database of the version before the indexes. The rows are numbered `value`, from 1. */
function earlier(invoices: number, payments: number, terms: { invoice?: string; payment?: string } = {}): Database {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('payments', paymentsMigrations.slice(0, paymentsMigrations.indexOf(indexesMigration)));
  const hash = "unhex(printf('%064x', value))";
  database.run(
    `INSERT INTO invoices (payment_hash, preimage, min_final_cltv_expiry_delta, state, created_ms, paid_ms)
     SELECT ${hash}, x'', 18, ${terms.invoice ?? "'paid', value, value"} FROM json_each(?)`,
    JSON.stringify(upTo(invoices)),
  );
  const search = JSON.stringify({ request: {}, details: {}, maxParts: 1 });
  database.run(
    `INSERT INTO payments (payment_hash, payee, amount_msat, is_keysend, deadline_ms, max_attempts, search, state,
       purpose, created_ms, finished_ms, token_id)
     SELECT ${hash}, '02${'11'.repeat(32)}', 1, 0, 1, 1, '${search}', 'failed',
       ${terms.payment ?? "'payment', value, value, NULL"} FROM json_each(?)`,
    JSON.stringify(upTo(payments)),
  );
  return database;
}

const numbersOf = (records: readonly { paymentHash: Uint8Array }[]): number[] =>
  records.map(({ paymentHash }) => Buffer.from(paymentHash).readUInt32BE(28));

describe('the migration', () => {
  it('numbers records in the order of their creation and settlement, and leaves out probes', () => {
    const reader = new PaymentsReader(
      earlier(4, 4, {
        invoice: "IIF(value = 2, 'expired', 'paid'), 9 - value / 2, IIF(value = 2, NULL, value % 3)",
        payment: "IIF(value = 2, 'probe', 'payment'), 9 - value, 9, NULL",
      }),
    );
    expect(numbersOf(reader.invoicesByIndex('add_index', ALL))).toEqual([4, 2, 3, 1]);
    expect(numbersOf(reader.invoicesByIndex('settle_index', ALL))).toEqual([3, 1, 4]);
    expect(numbersOf(reader.paymentsByIndex(ALL))).toEqual([4, 3, 1]);
    expect(reader.paymentsByIndex(ALL).map(({ paymentIndex }) => paymentIndex)).toEqual([1, 2, 3]);
  });

  it('numbers all that a released version wrote', () => {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-indexes-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    execFileSync('tar', ['xzf', join(import.meta.dirname, '../../../../released/ecc8e56.tar.gz'), '-C', folder]);
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) =>
      path.endsWith('runnel.db'),
    );
    let records = 0;
    for (const path of files) {
      const database = openDatabase({ path: join(folder, path) });
      const reader = new PaymentsReader(database);
      const [added, settled] = [reader.invoicesByIndex('add_index', ALL), reader.invoicesByIndex('settle_index', ALL)];
      const payments = reader.paymentsByIndex(ALL);
      expect(added.map(({ addIndex }) => addIndex)).toEqual(upTo(reader.listInvoices().total));
      expect(settled.map(({ settleIndex }) => settleIndex)).toEqual(
        upTo(reader.listInvoices({ status: 'paid' }).total),
      );
      expect(payments.map(({ paymentIndex }) => paymentIndex)).toEqual(upTo(reader.countPayments()));
      records += Math.min(settled.length, payments.length);
      database.close();
    }
    expect(records).toBeGreaterThan(0);
  });
});

describe('an index', () => {
  const next = (database: Database): number[] =>
    (['add_index', 'settle_index', 'payment_index'] as const).map((name) => new IndexCounter(database, name).next());

  it('is not used again after its row is deleted', () => {
    const database = earlier(3, 2);
    void new PaymentsReader(database);
    expect(next(database)).toEqual([4, 4, 3]);
    for (const time of [3, 2, 1])
      for (const table of ['invoices', 'payments']) database.run(`DELETE FROM ${table} WHERE created_ms = ?`, time);
    expect(next(database)).toEqual([4, 4, 3]);
  });

  it.each([
    ['UPDATE invoices SET add_index = 9 WHERE add_index = 1', 'changed its add_index'],
    ['UPDATE invoices SET settle_index = NULL WHERE add_index = 1', 'has no settle_index'],
    ['UPDATE payments SET created_ms = 9 WHERE payment_index = 3', 'has the payment_index of'],
    ['UPDATE payments SET created_ms = 9, payment_index = 2 WHERE payment_index = 1', 'got payment_index 2 after 3'],
  ])('is watched by the simulation, which notices %s', (sql, fault) => {
    const [database, seen] = [earlier(3, 3), new SeenIndexes()];
    void new PaymentsReader(database);
    database.run('DELETE FROM payments WHERE payment_index = 2');
    expect(seen.look(database)).toEqual([]);
    database.run(sql);
    expect(seen.look(database)).toEqual([expect.stringContaining(fault)]);
  });

  it("continues another node's indexes, and never lowers one", () => {
    const database = earlier(5, 2);
    const reader = new PaymentsReader(database);
    continueIndexes(database, 3);
    expect(next(database)).toEqual([6, 6, 4]);
    for (const last of [700, 700, 9, 0]) {
      continueIndexes(database, last);
      expect(next(database)).toEqual([701, 701, 701]);
    }
    expect(reader.invoicesByIndex('add_index', ALL).map(({ addIndex }) => addIndex)).toEqual(upTo(5));
    database.execute('DELETE FROM invoices; DELETE FROM payments');
    expect(next(database)).toEqual([701, 701, 701]);
  });

  it('goes on from the sound rows if a row or a counter is damaged', () => {
    const database = earlier(3, 3);
    const reader = new PaymentsReader(database);
    database.execute(`UPDATE payments SET payment_index = 1 << 52 WHERE payment_index = 1;
      UPDATE invoices SET state = 'pbid' WHERE add_index = 2;
      INSERT INTO index_counters VALUES ('add_index', 1 << 52), ('settle_index', -9)`);
    expect(next(database)).toEqual([4, 4, 4]);
    for (const isReversed of [false, true])
      expect(numbersOf(reader.invoicesByIndex('add_index', { limit: 2, isReversed }))).toEqual([1, 3]);
    database.execute('DELETE FROM invoices; DELETE FROM payments');
    expect(next(database)).toEqual([4, 4, 4]);
  });
});

it('reads pages in both directions, with filters that match few rows or many', () => {
  const payment = "'payment', value, IIF(value % 1000 = 0, NULL, value), IIF(value % 700 = 0, 7, 8)";
  const reader = new PaymentsReader(earlier(0, 2_500, { payment }));
  const page = (query: Omit<PaymentsByIndex, 'limit'>): number[] =>
    numbersOf(reader.paymentsByIndex({ limit: 2, ...query }));
  expect([page({}), page({ after: 2_499 }), page({ isReversed: true }), page({ isReversed: true, before: 4 })]).toEqual(
    [[1, 2], [2_500], [2_499, 2_500], [2, 3]],
  );
  expect([page({ sinceMs: 9 }), page({ sinceMs: 9, untilMs: 20, isReversed: true })]).toEqual([
    [9, 10],
    [19, 20],
  ]);
  expect([page({ tokenId: 7, after: 700 }), page({ tokenId: 8, after: 698 })]).toEqual([
    [1_400, 2_100],
    [699, 701],
  ]);
  expect([page({ status: 'inFlight' }), page({ status: 'succeeded' })]).toEqual([[1_000, 2_000], []]);
  expect([reader.countPayments(), reader.countPayments({ tokenId: 7 })]).toEqual([2_500, 3]);
});
