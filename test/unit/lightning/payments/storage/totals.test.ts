// @module-tag long
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { atOnce } from '../../../../../src/common/runtime/slices.ts';
import { onDamagedRow } from '../../../../../src/common/storage/damaged-rows.ts';
import type { Database } from '../../../../../src/common/storage/database.ts';
import { TokenCharges } from '../../../../../src/lightning/payments/budgets/token-charges.ts';
import { CircuitStore } from '../../../../../src/lightning/payments/storage/circuit-store.ts';
import { InvoiceStore } from '../../../../../src/lightning/payments/storage/invoice-store.ts';
import { PaymentStore } from '../../../../../src/lightning/payments/storage/payment-store.ts';
import { paymentsMigrations } from '../../../../../src/lightning/payments/storage/schema.ts';
import { HOUR_MS, totalsMigration } from '../../../../../src/lightning/payments/storage/totals-schema.ts';

const STATES = [
  { payment: 'waiting', invoice: 'open', circuit: 'offered' },
  { payment: 'succeeded', invoice: 'paid', circuit: 'settled' },
  { payment: 'failed', invoice: 'expired', circuit: 'failed' },
] as const;

const moment = fc.oneof(fc.nat(3 * HOUR_MS), fc.constantFrom(HOUR_MS - 1, HOUR_MS, HOUR_MS + 1));

/** A change without a state deletes the rows. */
interface Change {
  readonly id: number;
  readonly state: (typeof STATES)[number] | null;
  readonly atMs: number;
}

const changes = fc.array(fc.record({ id: fc.nat(5), state: fc.option(fc.constantFrom(...STATES)), atMs: moment }));

function apply(database: Database, { id, state, atMs }: Change): void {
  const hash = Uint8Array.of(id);
  if (state === null) {
    for (const table of ['payments', 'invoices', 'circuits'])
      database.run(`DELETE FROM ${table} WHERE payment_hash = ?`, hash);
    return;
  }
  const finishedMs = state.payment === 'waiting' ? undefined : atMs;
  const orUpdate = 'ON CONFLICT DO UPDATE SET state = excluded.state';
  database.run(
    `INSERT INTO payments (payment_hash, state, finished_ms, payee, amount_msat, is_keysend, created_ms, deadline_ms,
       max_attempts, search, token_id, charged_msat)
     VALUES (?, ?, ?, '', 1, 0, 1, 1, 1, '{"request":{}}', 1, ?) ${orUpdate}, finished_ms = excluded.finished_ms`,
    hash,
    state.payment,
    finishedMs,
    2 ** id,
  );
  database.run(
    `INSERT INTO invoices (payment_hash, state, preimage, min_final_cltv_expiry_delta, created_ms)
     VALUES (?, ?, x'', 1, 1) ${orUpdate}`,
    hash,
    state.invoice,
  );
  database.run(
    `INSERT INTO circuits (incoming_channel, incoming_htlc_u64, payment_hash, state, incoming_msat, incoming_expiry,
       outgoing_scid_u64, outgoing_channel, outgoing_htlc_u64, outgoing_msat, outgoing_expiry, shared_secret, onion_hash,
       created_ms, finished_ms)
     VALUES (0, ?, ?, ?, ?, 1, 1, 1, 1, 100, 1, x'', x'', 1, ?)
     ${orUpdate}, finished_ms = excluded.finished_ms`,
    id,
    hash,
    state.circuit,
    100 + 2 ** id,
    finishedMs,
  );
}

const sumMsat = (rows: readonly Pick<Change, 'id'>[]): bigint =>
  rows.reduce((sum, { id }) => sum + BigInt(2 ** id), 0n);

it('has the totals of all rows, whether they came before the migration or after it', async () => {
  await fc.assert(
    fc.property(changes, changes, moment, (earlier, later, sinceMs) => {
      const database = openDatabase({ path: ':memory:' });
      database.migrate('payments', paymentsMigrations.slice(0, paymentsMigrations.indexOf(totalsMigration)));
      for (const change of earlier) apply(database, change);
      database.migrate('payments', paymentsMigrations);
      for (const change of later) apply(database, change);

      const rows = [...new Map([...earlier, ...later].map((change) => [change.id, change])).values()];
      const [open = [], paid = [], failed = []] = STATES.map((each) => rows.filter(({ state }) => state === each));
      const counts = [open.length, paid.length, failed.length];
      const [payments, invoices, circuits] = [
        new PaymentStore(database),
        new InvoiceStore(database),
        new CircuitStore(database),
      ];
      expect((['inFlight', 'succeeded', 'failed'] as const).map((status) => payments.list({ status }).total)).toEqual(
        counts,
      );
      expect((['open', 'paid', 'expired'] as const).map((status) => invoices.list({ status }).total)).toEqual(counts);
      expect(invoices.list({ sinceMs: 2 }).total).toBe(0);
      expect(Object.values(circuits.counts())).toEqual([...counts, 0]);
      expect(circuits.totals().earnedMsat).toBe(sumMsat(paid));
      expect(circuits.earnedSince(sinceMs)).toBe(sumMsat(paid.filter(({ atMs }) => atMs >= sinceMs)));
      database.close();
    }),
    { numRuns: 30 },
  );
});

it('counts the rows themselves only if a stored count is negative, and reports that', () => {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('payments', paymentsMigrations);
  const damaged: string[] = [];
  onDamagedRow(database, ({ table, cause }) => table === 'payment_totals' && damaged.push(cause));
  for (const id of [0, 1]) apply(database, { id, state: STATES[1], atMs: 1 });
  const payments = new PaymentStore(database);
  expect([payments.list({}).total, damaged]).toEqual([2, []]);
  database.run('UPDATE payment_totals SET total = -5');
  expect([payments.list({}).total, damaged]).toEqual([2, ['a count is negative']]);
});

it('skips only the forwards of the chosen channels for an offset', () => {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('payments', paymentsMigrations);
  const hours = [0, 0, 1, 1];
  hours.forEach((hour, id) => apply(database, { id, state: STATES[1], atMs: hour * HOUR_MS + id }));
  database.run('UPDATE circuits SET incoming_channel = 7 WHERE incoming_htlc_u64 = 0');
  const query = { sinceMs: 0, untilMs: 2 * HOUR_MS - 1, offset: 2, limit: 10, incoming: [0] };
  expect(atOnce(new CircuitStore(database).settled(query)).map(({ incomingHtlcId }) => incomingHtlcId)).toEqual([3n]);
});

it("has a token's charges of any window, also if the clock goes back", async () => {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('payments', paymentsMigrations);
  await fc.assert(
    fc.property(fc.array(fc.tuple(moment, moment)), (steps) => {
      database.run('DELETE FROM payments');
      const charges = new TokenCharges(database);
      const paid: Change[] = [];
      for (const [id, [atMs, sinceMs]] of steps.entries()) {
        const change = { id, atMs, state: STATES[1] };
        paid.push(change);
        apply(database, change);
        charges.add(1, atMs, sumMsat([change]));
        expect(charges.since(1, sinceMs)).toBe(sumMsat(paid.filter((each) => each.atMs > sinceMs)));
        expect(charges.since(2, sinceMs)).toBe(0n);
      }
    }),
  );
  database.close();
});
