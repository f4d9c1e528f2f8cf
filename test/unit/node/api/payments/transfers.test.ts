// @module-tag long
import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import type { TestNode } from '../../../../../src/devnet/testing/testing.ts';
import { archiveBefore } from '../../../../../src/features/history/archiver.ts';
import { PaymentStore } from '../../../../../src/lightning/payments/storage/payment-store.ts';
import { transfersMigration } from '../../../../../src/lightning/payments/storage/transfers.ts';
import { booksMigrations } from '../../../../../src/node/create/payments.ts';
import { MemoryArchive } from '../../../../harness/books/archive.ts';
import { answered, bookFaults, netsOf } from '../../../../harness/books/books.ts';
import { hostedMesh, LINE } from '../../../../harness/mesh/test-meshes.ts';

const amountMsat = 7_000_000n;
const SALE_MSAT = 500_000n;

/** alice, bob and carol form a ring. carol has bought something from alice that is described as a rebalance. */
async function ring() {
  const { mesh, host } = await hostedMesh('transfers', { channels: [...LINE, ['carol', 'alice']] });
  const [alice, carol] = [mesh.node('alice'), mesh.node('carol')];
  await carol.pay({ invoice: (await alice.invoice({ amountMsat: SALE_MSAT, description: 'rebalance' })).invoice });
  return { mesh, host, alice, carol, node: host.simulated('alice').node };
}

/** Returns what the node's lists, counts, events and ledger say about its trade. */
async function tradeOf(node: TestNode) {
  const [paid, payments, overview] = [
    await node.invoices({ paidSince: 0 }),
    await node.payments(),
    await node.overview(),
  ];
  const { events } = await node.feed({ after: 0, types: ['invoice.paid', 'payment.succeeded'] });
  const { receipt, payment } = netsOf(await node.books({}));
  return {
    invoices: [
      paid.total,
      paid.invoices.length,
      (await node.invoices({ status: 'paid' })).total,
      overview.invoices.paid,
    ],
    payments: [payments.total, payments.payments.length, overview.payments.succeeded],
    events: events.map(({ type }) => type),
    ledger: [receipt, payment],
  };
}

const ONE_SALE = {
  invoices: [1, 1, 1, 1],
  payments: [0, 0, 0],
  events: ['invoice.paid'],
  ledger: [SALE_MSAT, undefined],
};

describe('a transfer between own channels', () => {
  it('is no sale or purchase, however it is sent, and its fee is a cost', async () => {
    const { mesh, host, alice, node } = await ring();
    const own = async () => (await alice.invoice({ amountMsat })).invoice;
    const moves = [
      await alice.rebalance({ amountMsat, from: 'bob' }),
      await alice.pay({ invoice: await own(), circular: true }),
      await alice.sendroute({ target: await own(), via: ['bob', 'carol'] }),
    ];
    await mesh.wait(1_000);
    expect(moves).toMatchObject(moves.map(() => ({ status: 'succeeded', transfer: true })));
    expect(await tradeOf(alice)).toEqual(ONE_SALE);
    const feeMsat = moves.reduce((sum, move) => sum + move.feeMsat, 0n);
    expect(netsOf(await alice.books({}))).toMatchObject({ rebalance: 0n, rebalanceFee: -feeMsat });
    const { paymentHash } = moves[2]!;
    expect(await alice.payments({ transfers: true, limit: 1 })).toMatchObject({
      total: 3,
      payments: [{ paymentHash }],
    });
    const settled = { status: 'paid', transferredMsat: amountMsat };
    expect((await alice.invoices({ transfers: true })).invoices).toMatchObject([settled, settled, settled]);
    expect((await alice.invoices({ paymentHash })).invoices).toMatchObject([settled]);
    expect((await alice.feed({ limit: 2 })).events).toMatchObject([
      { type: 'invoice.transferred', data: settled },
      { type: 'payment.transferred', data: { paymentHash } },
    ]);
    const { invoice } = await mesh.node('bob').invoice({ amountMsat: 1_000n });
    await expect(alice.refund({ paymentHash, invoice })).rejects.toMatchObject({ code: 'refund_exceeds' });

    const files = new MemoryArchive();
    await mesh.wait(1_000);
    await answered(host.simulation, archiveBefore(node, files, host.simulation.clock.now()));
    expect(await alice.overview()).toMatchObject({ invoices: { paid: 1 }, payments: { succeeded: 0 } });
    expect((await alice.payments({ transfers: true })).total).toBe(0);
    expect(files.of('payment')).toMatchObject(moves.map(() => ({ transfer: true })));
  });

  it('is recognized in the data of an earlier version', async () => {
    const { mesh, alice, node } = await ring();
    await alice.rebalance({ amountMsat, from: 'bob' });
    await mesh.wait(1_000);
    const sql = `DROP INDEX payments_transfers; ALTER TABLE payments DROP COLUMN is_transfer;
      DROP INDEX invoices_transfers; ALTER TABLE invoices DROP COLUMN transferred_msat;
      UPDATE feed_events SET type = 'invoice.paid' WHERE type = 'invoice.transferred';
      UPDATE feed_events SET type = 'payment.succeeded' WHERE type = 'payment.transferred';`;
    const ofEvents = booksMigrations.filter(({ name }) => name === 'events of earlier rebalances');
    node.options.database.migrate('upgrade', [{ name: 'earlier version', sql }, transfersMigration, ...ofEvents]);
    expect(await tradeOf(alice)).toEqual(ONE_SALE);
  });

  it('keeps a customer from paying its invoice while it is stuck, but not afterwards', async () => {
    const { mesh, host, alice, carol } = await ring();
    const { invoice, paymentHash } = await alice.invoice({ amountMsat });
    await mesh.hold(mesh.node('bob'));
    expect((await alice.pay({ invoice, circular: true, timeoutSeconds: 1 })).status).toBe('inFlight');
    expect([(await alice.payments({ status: 'inFlight' })).total, (await alice.overview()).payments.inFlight]).toEqual([
      1, 1,
    ]);
    expect((await carol.pay({ invoice })).status).toBe('failed');
    await mesh.release(mesh.node('bob'));
    await mesh.wait(1_000);
    await carol.pay({ invoice });
    expect((await alice.feed({ limit: 1 })).events).toMatchObject([{ type: 'invoice.paid', data: { paymentHash } }]);
    expect(netsOf(await alice.books({})).receipt).toBe(SALE_MSAT + amountMsat);
    await mesh.wait(1_000);
    expect(await bookFaults(host.simulation, 6)).toEqual([]);
  });

  it('stays among the accepted invoices until its maker settles it', async () => {
    const { mesh, alice } = await ring();
    const preimage = '18'.repeat(32);
    const paymentHash = hexOf(sha256(bytesOf(preimage)));
    const { invoice } = await alice.holdinvoice({ amountMsat, paymentHash });
    await alice.pay({ invoice, circular: true, timeoutSeconds: 1 });
    expect((await alice.invoices({ status: 'accepted' })).invoices).toMatchObject([{ transferredMsat: amountMsat }]);
    await mesh.restart('alice');
    await alice.settleinvoice({ paymentHash, preimage });
    await expect.poll(async () => (await alice.payment({ paymentHash })).status).toBe('succeeded');
    expect(await tradeOf(alice)).toEqual(ONE_SALE);
  });

  it('is not a circular payment that succeeds without arriving', async () => {
    const { mesh, alice, node } = await ring();
    const { paymentHash } = await alice.rebalance({ amountMsat, from: 'bob' });
    await mesh.wait(1_000);
    const { database } = node.options;
    database.run('UPDATE invoices SET transferred_msat = NULL');
    node.payments.transfers.paymentSaved(new PaymentStore(database).get(bytesOf(paymentHash))!);
    const [payment] = (await alice.payments()).payments;
    expect([payment?.paymentHash, payment?.transfer]).toEqual([paymentHash, undefined]);
    expect(netsOf(await alice.books({})).payment).toBe(-amountMsat);
  });

  it('is not a payment to another node under the hash of our own invoice', async () => {
    const { mesh, alice, carol } = await ring();
    const preimage = '17'.repeat(32);
    const paymentHash = hexOf(sha256(bytesOf(preimage)));
    const { invoice } = await alice.holdinvoice({ amountMsat, paymentHash });
    await carol.pay({ invoice, timeoutSeconds: 1 });
    await alice.pay({ invoice: (await mesh.node('bob').invoice({ amountMsat, preimage })).invoice });
    await alice.settleinvoice({ paymentHash, preimage });
    await mesh.wait(1_000);
    expect(await tradeOf(alice)).toMatchObject({
      invoices: [2, 2, 2, 2],
      payments: [1, 1, 1],
      ledger: [SALE_MSAT + amountMsat, -amountMsat],
    });
  });

  it('costs only its fee on chain too', async () => {
    const { mesh, alice } = await ring();
    const before = netsOf(await alice.books({}));
    const { txid, feeSat } = await alice.withdraw({ address: (await alice.newaddress()).address, amountSat: 50_000n });
    await mesh.mine(1);
    await alice.spliceOut({ channel: 'bob', amountSat: 50_000n });
    await mesh.mine(6);
    const { transactions } = await alice.transactions({ limit: 2 });
    expect(transactions).toMatchObject([{ kind: 'spliceOut' }, { txid, kind: 'fee', inSat: 0n, outSat: feeSat }]);
    const after = netsOf(await alice.books({}));
    expect([after.deposit, after.withdrawal, after.spliceOut]).toEqual([before.deposit, undefined, 0n]);
  });
});
