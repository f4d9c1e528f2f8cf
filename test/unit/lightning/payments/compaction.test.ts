/** Compacts the rows that a released version wrote, multiplied so that they take several portions. */
// @module-tag long
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import type { Logger } from '../../../../src/common/logging.ts';
import { Tasks } from '../../../../src/common/runtime/tasks.ts';
import type { Database } from '../../../../src/common/storage/database.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { compactOldRows } from '../../../../src/lightning/payments/storage/compaction.ts';
import { PaymentsReader } from '../../../../src/lightning/payments/storage/payments-reader.ts';

const COPIES = 450;

function released(name: string): Database {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-compaction-'));
  execFileSync('tar', ['xzf', join(import.meta.dirname, '../../../released/ecc8e56.tar.gz'), '-C', folder]);
  const database = openDatabase({ path: join(folder, 'mesh', name, 'runnel.db') });
  onTestFinished(() => {
    database.close();
    rmSync(folder, { recursive: true });
  });
  return database;
}

/** Copies the first payment with its parts, under hashes that no invoice has. */
function multiply(database: Database): void {
  for (const table of ['payments', 'payment_parts']) {
    const columns = database.all<{ name: string }>(`PRAGMA table_info(${table})`).map(({ name }) => name);
    const values = columns.map((name) => (name === 'payment_hash' ? "unhex(printf('%064x', n))" : name));
    database.run(`WITH RECURSIVE copies(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copies WHERE n < ${COPIES})
      INSERT INTO ${table} SELECT ${values.join()} FROM copies CROSS JOIN ${table}
      WHERE payment_hash = (SELECT payment_hash FROM payments WHERE rowid = 1)`);
  }
}

function told(reader: PaymentsReader) {
  const payments = reader.listPayments({ limit: 1_000 });
  const sizes = (_: string, value: unknown) =>
    value instanceof Uint8Array ? value.length : typeof value === 'bigint' ? String(value) : value;
  const onions = payments.payments.map(({ paymentHash }) =>
    JSON.stringify(reader.onionPayloads(paymentHash, 0), sizes),
  );
  return { payments, onions, invoices: reader.listInvoices(), forwards: reader.listForwards() };
}

function started(database: Database) {
  const [clock, info, warn] = [new VirtualClock(), vi.fn(), vi.fn()];
  const tasks = new Tasks(clock);
  compactOldRows(database, tasks, { info, warn } as unknown as Logger);
  return { clock, tasks, info, warn };
}

const usedPages = (database: Database): number =>
  database.all("SELECT 1 FROM dbstat WHERE name IN ('payments', 'payment_parts')").length;

it.each(['alice', 'bob', 'carol'])('the history of %s tells the same in its compact form', (name) => {
  const database = released(name);
  const reader = new PaymentsReader(database);
  const before = told(reader);
  expect(before.payments.total + before.invoices.total + before.forwards.total).toBeGreaterThan(0);
  const { clock, info } = started(database);
  clock.advance(60_000);
  expect(info).toHaveBeenLastCalledWith({}, 'finished compacting the history of an earlier version');
  expect(told(reader)).toEqual(before);
  expect(database.all("SELECT 1 FROM payment_parts WHERE route LIKE '{%' OR shared_secrets != x''")).toEqual([]);
  expect(database.all("SELECT 1 FROM invoices WHERE invoice NOT LIKE '%#%*%'")).toEqual([]);
  expect(database.all("SELECT 1 FROM circuits WHERE shared_secret != x''")).toEqual([]);
});

it('goes on after a portion that failed and after a stop, shows its progress, and frees pages', () => {
  const database = released('alice');
  multiply(database);
  const reader = new PaymentsReader(database);
  const [before, pagesBefore] = [told(reader), usedPages(database)];
  const old = (): number => database.all(`SELECT 1 FROM payments WHERE search LIKE '%"request"%'`).length;
  const oldBefore = old();

  database.execute(`CREATE TEMP TRIGGER full_disk BEFORE UPDATE ON payments WHEN OLD.rowid = 300
    BEGIN SELECT RAISE(ABORT, 'the disk is full'); END`);
  const first = started(database);
  first.clock.advance(40_000);
  first.tasks.stop();
  expect(first.warn).toHaveBeenCalledOnce();
  expect(old()).toBe(oldBefore - 200);
  expect(told(reader)).toEqual(before);

  database.execute('DROP TRIGGER full_disk');
  const { clock, info } = started(database);
  clock.advance(40_000);
  expect(info.mock.calls.map(([{ percent }]) => percent)).toEqual([85, 100, undefined]);
  expect(old()).toBe(0);
  expect(told(reader)).toEqual(before);
  expect(usedPages(database)).toBeLessThan(0.75 * pagesBefore);
});
