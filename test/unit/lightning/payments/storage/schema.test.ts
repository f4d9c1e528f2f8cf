import { expect, it } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { InvoiceStore } from '../../../../../src/lightning/payments/storage/invoice-store.ts';
import { PaymentStore } from '../../../../../src/lightning/payments/storage/payment-store.ts';
import { paymentsMigrations } from '../../../../../src/lightning/payments/storage/schema.ts';
import { OnionReplayLog } from '../../../../../src/lightning/payments/switch/onion-replay-log.ts';

const PAYEE = '02'.repeat(33);

it('opens payments from before there were tokens with limits', () => {
  const database = openDatabase({ path: ':memory:' });
  const index = paymentsMigrations.findIndex(({ name }) => name === 'charges to the budgets of tokens');
  database.migrate('payments', paymentsMigrations.slice(0, index));
  database.run(
    `INSERT INTO payments (payment_hash, state, payee, amount_msat, is_keysend, created_ms, finished_ms, deadline_ms,
       max_attempts, search)
     VALUES (x'01', 'failed', '${PAYEE}', 5, 0, 1, 2, 3, 4, '{"request":{}}')`,
  );
  database.migrate('payments', paymentsMigrations);
  const store = new PaymentStore(database);
  expect(store.list().payments).toMatchObject([{ amountMsat: 5n, tokenId: undefined }]);
  expect(store.list({ tokenId: 1 }).total).toBe(0);
  expect(store.charges.since(1, 0)).toBe(0n);
  database.close();
});

it('payments and invoices from before there were refunds are no refunds, and were made by no token', () => {
  const database = openDatabase({ path: ':memory:' });
  const before = paymentsMigrations.findIndex(({ name }) => name.startsWith('refunds'));
  database.migrate('payments', paymentsMigrations.slice(0, before));
  const hash = new Uint8Array(32);
  database.run(
    `INSERT INTO payments (payment_hash, state, payee, amount_msat, is_keysend, created_ms, finished_ms, deadline_ms,
       max_attempts, search)
     VALUES (?, 'failed', '${PAYEE}', 5, 0, 1, 2, 3, 4, '{"request":{}}')`,
    hash,
  );
  database.run(
    `INSERT INTO invoices (payment_hash, state, preimage, min_final_cltv_expiry_delta, created_ms, received_msat)
     VALUES (?, 'paid', ?, 24, 1, 7)`,
    hash,
    hash,
  );
  database.migrate('payments', paymentsMigrations);
  const payments = new PaymentStore(database);
  expect(payments.get(hash)).toMatchObject({ refundOf: undefined });
  expect(payments.refundedMsat(hash, 'all')).toBe(0n);
  expect(new InvoiceStore(database).get(hash)).toMatchObject({ tokenId: undefined, data: { receivedMsat: 7n } });
  database.close();
});

it('invoices that an earlier version stored are read as they were, and are no hold invoices', () => {
  const database = openDatabase({ path: ':memory:' });
  const before = paymentsMigrations.findIndex(({ name }) => name === 'hold invoices');
  database.migrate('payments', paymentsMigrations.slice(0, before));
  const states = ['open', 'collecting', 'settling', 'paid'];
  for (const [index, state] of states.entries()) {
    database.run(
      `INSERT INTO invoices (payment_hash, state, amount_msat, payment_secret, preimage, min_final_cltv_expiry_delta,
         created_ms, expires_ms)
       VALUES (?, ?, 1000, ?, ?, 24, 1, 2)`,
      new Uint8Array(32).fill(index),
      state,
      new Uint8Array(32),
      new Uint8Array(32).fill(9),
    );
  }
  database.migrate('payments', paymentsMigrations);
  const store = new InvoiceStore(database);
  expect(store.beingPaid().map(({ state }) => state)).toEqual(['collecting', 'settling']);
  expect(store.get(new Uint8Array(32))).toMatchObject({
    state: 'open',
    data: { amountMsat: 1_000n, isHold: false },
    preimage: new Uint8Array(32).fill(9),
  });
  expect(store.list({ status: 'accepted' }).total).toBe(1);
  database.close();
});

it('keeps parts, channels of invoices and seen onions that were ordered by hash', () => {
  const database = openDatabase({ path: ':memory:' });
  const before = paymentsMigrations.findIndex(({ name }) => name === 'rows in the order of time');
  database.migrate('payments', paymentsMigrations.slice(0, before));
  database.run(
    `INSERT INTO payments (payment_hash, state, payee, amount_msat, is_keysend, created_ms, deadline_ms, max_attempts, search)
     VALUES (x'01', 'waiting', '${PAYEE}', 5, 0, 11, 3, 4, '{"request":{}}')`,
  );
  database.run(
    `INSERT INTO payment_parts VALUES (x'01', 0, '{"totalFeeMsat":{"$n":"2"}}', 7, 9, NULL, zeroblob(32), x'aa', '[]')`,
  );
  database.run(
    `INSERT INTO invoices (payment_hash, state, preimage, min_final_cltv_expiry_delta, created_ms)
     VALUES (x'02', 'paid', x'03', 24, 12)`,
  );
  database.run("INSERT INTO invoice_channels VALUES (7, x'02')");
  database.run("INSERT INTO onions_seen VALUES (x'04', 7, 1, 500)");
  database.migrate('payments', paymentsMigrations);

  const payments = new PaymentStore(database);
  const [payment] = payments.inFlight();
  expect(payment?.data.parts).toEqual([{ number: 0, route: { totalFeeMsat: 2n }, htlc: { channelIndex: 7, id: 9n } }]);
  expect(payment?.partSecrets.get(0)).toEqual({
    channelIndex: 7,
    onionHash: Uint8Array.of(0xaa),
    sharedSecrets: [new Uint8Array(32)],
  });
  expect([7, 8].map((channelIndex) => payments.list({ channelIndex }).total)).toEqual([1, 0]);
  expect([7, 8].map((channelIndex) => new InvoiceStore(database).list({ channelIndex }).total)).toEqual([1, 0]);
  const onion = { replayKey: Uint8Array.of(4), channelIndex: 7, cltvExpiry: 500 };
  expect([2n, 1n].map((id) => new OnionReplayLog(database).accept({ id, ...onion }))).toEqual([false, true]);
  database.close();
});
