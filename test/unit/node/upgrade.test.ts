import { expect, it } from 'vitest';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { channelMigrations } from '../../../src/lightning/channels/schema.ts';
import { paymentsMigrations } from '../../../src/lightning/payments/storage/schema.ts';
import { LoneNode } from '../../harness/node/lone-node.ts';

it('finds the channels of invoices that an earlier version received', async () => {
  const database = openDatabase({ path: ':memory:' });
  const before = paymentsMigrations.findIndex(({ name }) => name === 'lists by time and by channel');
  database.migrate('channels', channelMigrations);
  database.migrate('payments', paymentsMigrations.slice(0, before));
  const [paid, failed] = ['paid', 'failed'].map((text) => sha256(new TextEncoder().encode(text)));
  for (const [hash, state] of [
    [paid, 'paid'],
    [failed, 'expired'],
  ] as const) {
    database.run(
      `INSERT INTO invoices (payment_hash, state, preimage, min_final_cltv_expiry_delta, created_ms)
       VALUES (?, ?, x'', 18, 1)`,
      hash,
      state,
    );
  }
  database.run(
    "INSERT INTO channels (channel_index, peer, row, ended) VALUES (7, x'', '', 1)", // its row is not read here
  );
  for (const hash of [paid, failed]) {
    database.run("INSERT INTO past_htlcs VALUES (7, 0, 'received', 1000000, ?, 100, 1, 2, NULL)", hash);
  }
  const { payments } = new LoneNode(database).node;
  expect(payments.listInvoices({ channelIndex: 7 }).invoices.map(({ paymentHash }) => paymentHash)).toEqual([paid]);
  expect(payments.listInvoices().total).toBe(2);
});
