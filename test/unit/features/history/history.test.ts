// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { archiveBefore } from '../../../../src/features/history/archiver.ts';
import { settings } from '../../../../src/features/history/contract.ts';
import { Outbox } from '../../../../src/features/history/outbox.ts';
import { nodeCashier } from '../../../../src/features/tower/guests/node-cashier.ts';
import { orderRouter } from '../../../../src/sdk/checkout/order-routes.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { archiveFaults, MemoryArchive, textOf } from '../../../harness/books/archive.ts';
import { answered, bookFaults } from '../../../harness/books/books.ts';
import { hostedMesh, LINE, PAIR, pay } from '../../../harness/mesh/test-meshes.ts';
import { connected } from '../../../harness/nwc/apps.ts';

const DAY_MS = 86_400_000;
const LOOK_MS = 660_000;

/** Starts a mesh whose nodes keep 31 days, and share one archive. */
async function limitedMesh(seed: string) {
  const files = new MemoryArchive();
  const { mesh, host } = await startInProcess(topologyOf({ channels: PAIR }), {
    seed,
    date: START_MS,
    adjust: (options) => ({ ...options, keepHistoryDays: 31, archiveFiles: files }),
  });
  onTestFinished(() => mesh.stop());
  return { mesh, host, files, alice: mesh.node('alice'), bob: mesh.node('bob') };
}

/** Starts a mesh in which the test chooses the cut. */
async function cutMesh(seed: string, channels: typeof PAIR | typeof LINE = PAIR) {
  const { mesh, host } = await hostedMesh(seed, { channels });
  const files = new MemoryArchive();
  const archive = (name: string, cutMs = host.simulation.clock.now()): Promise<number> =>
    answered(host.simulation, archiveBefore(host.simulated(name).node, files, cutMs));
  return { mesh, host, files, archive, alice: mesh.node('alice'), bob: mesh.node('bob') };
}

describe('the limit on history', () => {
  it('is off by default, and longer than the month of a budget', () => {
    expect(settings.history.parse({})).toEqual({ keepDays: 0 });
    expect([30, 31].map((keepDays) => settings.history.safeParse({ keepDays }).success)).toEqual([false, true]);
  });

  it('removes nothing while the archive cannot be written, and then only what is old', async () => {
    const { mesh, files, alice, bob } = await limitedMesh('limit');
    const { invoice } = await bob.invoice({ amountMsat: 250_000n, description: 'coffee' });
    const { preimage } = await alice.pay({ invoice });
    files.beforeAppend = () => {
      throw new Error('no space left');
    };
    await mesh.warp('33 days');
    await mesh.wait(LOOK_MS);
    await pay(alice, bob);
    expect((await alice.overview()).alarms).toMatchObject([{ code: 'archive_failed' }]);
    expect((await alice.payments()).total).toBe(2);

    files.beforeAppend = () => {};
    await mesh.wait(LOOK_MS);
    expect([(await alice.payments()).total, (await bob.invoices()).total]).toEqual([1, 1]);
    expect(await alice.overview()).toMatchObject({ alarms: [], payments: { succeeded: 2 } });
    expect(files.of('payment')).toMatchObject([{ invoice, preimage, amountMsat: '250000' }]);
    expect(files.of('invoice')).toMatchObject([{ invoice, preimage, status: 'paid' }]);
    expect(await alice.books({})).toMatchObject({ isBalanced: true, archivedBeforeMs: expect.any(Number) });
    await expect(alice.pay({ invoice })).rejects.toMatchObject({ code: 'payment_archived' });
  });

  it('has the files checked after it has added to them, and reports a repair', async () => {
    const { mesh, files, alice, bob } = await limitedMesh('repair');
    await pay(alice, bob);
    files.beforeAppend = () => (files.damage = '2026-03.jsonl.gz was damaged');
    await mesh.warp('33 days');
    await mesh.wait(LOOK_MS);
    expect((await alice.overview()).alarms).toMatchObject([{ code: 'archive_repaired', message: files.damage }]);
  });

  it('files the lines that a former leader has left in the outbox, even if their month is damaged', async () => {
    const { mesh, host, files, bob } = await limitedMesh('outbox');
    const append = vi.spyOn(files, 'append');
    const outbox = new Outbox(host.simulated('bob').database);
    for (const month of ['2026/03', '2026-04']) outbox.add(month, '{}\n');
    await mesh.wait(LOOK_MS);
    expect(append.mock.calls.map(([month]) => month)).toEqual(['0000-00', '2026-04']);
    expect([outbox.isEmpty, (await bob.overview()).alarms]).toEqual([true, []]);
  });

  it('does not follow a clock that is ahead of the blocks', async () => {
    const { mesh, host, files, alice, bob } = await limitedMesh('clock');
    await pay(alice, bob);
    await mesh.wait(2_000);
    for (const name of ['alice', 'bob']) await mesh.shutDown(name);
    host.simulation.clock.advance(400 * DAY_MS);
    await mesh.restart('alice');
    await mesh.wait(60_000);
    expect([(await alice.payments()).total, files.of('payment')]).toEqual([1, []]);
    await mesh.mine(1);
    await mesh.wait(LOOK_MS);
    expect((await alice.payments()).total).toBe(0);
  });
});

describe('an archived payment', () => {
  it('is not made again, by its invoice, its key or its preimage, and still counts against a budget', async () => {
    const { mesh, archive, alice, bob } = await cutMesh('twice');
    const { token } = await alice.createtoken({ can: ['pay'], budgetSat: 300n });
    const app = createClient({ url: alice.url, token });
    const { invoice } = await bob.invoice({ amountMsat: 250_000n });
    const { offer } = await bob.offer({ amountMsat: 7_000n, description: 'tea' });
    const ofOffer = { invoice: offer, idempotencyKey: 'tea' };
    const keysend = { nodeId: bob.nodeId, amountMsat: 1_000n, preimage: '07'.repeat(32) };
    await app.pay({ invoice, maxFeeMsat: 0n });
    const { invoice: bolt12 = '' } = await alice.pay(ofOffer);
    await alice.keysend(keysend);
    await mesh.wait(2_000);
    const balance = await alice.balance();
    await archive('alice');
    await mesh.restart('alice');
    expect((await alice.payments()).total).toBe(0);
    for (const again of [{ invoice }, { invoice: bolt12 }, ofOffer]) {
      const refusal = { code: 'payment_archived', message: expect.stringContaining('`archive`') };
      await expect(alice.pay(again)).rejects.toMatchObject(refusal);
    }
    await expect(alice.keysend(keysend)).rejects.toMatchObject({ code: 'preimage_used' });
    const next = await bob.invoice({ amountMsat: 51_000n });
    await expect(app.pay({ invoice: next.invoice, maxFeeMsat: 0n })).rejects.toMatchObject({ code: 'budget_exceeded' });
    expect(await alice.balance()).toEqual(balance);
  });

  it('leaves the budget of an hour, also if its token was idle meanwhile', async () => {
    const { mesh, archive, alice, bob } = await cutMesh('idle');
    const { token } = await alice.createtoken({ can: ['pay'], budgetSat: 300n, per: 'hour' });
    const app = createClient({ url: alice.url, token });
    const buy = async () => app.pay({ invoice: (await bob.invoice({ amountMsat: 250_000n })).invoice, maxFeeMsat: 0n });
    await buy();
    await mesh.wait(3_700_000);
    await archive('alice');
    expect((await alice.payments()).total).toBe(0);
    expect(await buy()).toMatchObject({ status: 'succeeded' });
    await expect(buy()).rejects.toMatchObject({ code: 'budget_exceeded' });
  });

  it('leaves its payee with a hash and a label that nobody can use again', async () => {
    const { mesh, archive, alice, bob } = await cutMesh('payee', LINE);
    const carol = mesh.node('carol');
    const plain = await alice.pay({ invoice: (await bob.invoice({ amountMsat: 90_000_000n, label: 'a' })).invoice });
    const blind = await alice.pay({ invoice: (await bob.invoice({ amountMsat: 5_000n, blind: true })).invoice });
    await bob.keysend({ nodeId: carol.nodeId, amountMsat: 80_000_000n });
    await mesh.wait(2_000);
    await archive('bob');
    expect((await bob.invoices()).total).toBe(0);
    for (const { paymentHash } of [plain, blind])
      await expect(bob.holdinvoice({ amountMsat: 1n, paymentHash })).rejects.toMatchObject({
        code: 'payment_hash_taken',
      });
    await expect(bob.invoice({ label: 'a' })).rejects.toMatchObject({ code: 'label_taken' });
    const replay = ({ preimage = '' }) => carol.keysend({ nodeId: bob.nodeId, amountMsat: 1_000n, preimage });
    expect((await replay(plain)).status).toBe('failed');
    // A refusal would show which node was behind the blinded paths.
    expect((await replay(blind)).status).toBe('succeeded');
    const [{ paymentHash, preimage = '' } = plain] = (await bob.invoices()).invoices;
    expect([preimage, paymentHash === hexOf(sha256(bytesOf(preimage)))]).toEqual([blind.preimage, false]);
  });
});

describe('an archived sale', () => {
  it('is reported as archived by every call, and found by the id of its order', async () => {
    const { mesh, host, files, archive, alice, bob } = await cutMesh('sale');
    const { orderId, paymentHash, invoice } = await bob.order({
      amountMsat: 6_000n,
      label: 'cart',
      returnUrl: '/thanks',
    });
    await alice.pay({ invoice, purchase: { url: 'https://shop.example/a', challenge: 'L402' } });
    await alice.updatepurchase({ paymentHash, requests: 1, spentMsat: 6_000n, leftMsat: 0n });
    await mesh.wait(2_000);
    const cashier = nodeCashier(host.simulated('bob').node);
    const billed = cashier.statusOf(bytesOf(paymentHash));
    for (const name of ['alice', 'bob']) await archive(name);
    const back = await alice.invoice({ amountMsat: 1_000n });
    const detailsOf = (call: Promise<unknown>) => call.then(String, ({ details }) => details);
    const ofSale = (hash: string) => [
      bob.invoices({ paymentHash: hash }),
      bob.refund({ paymentHash: hash, invoice: back.invoice }),
      bob.cancelinvoice({ paymentHash: hash }),
      bob.settleinvoice({ paymentHash: hash }),
      bob.renewinvoice({ paymentHash: hash }),
      bob.label({ paymentHash: hash, label: 'new' }),
      alice.payment({ paymentHash: hash }),
      alice.onion({ paymentHash: hash, attempt: 0 }),
      alice.payerproof({ paymentHash: hash }),
      alice.label({ paymentHash: hash, label: 'new' }),
    ];
    const whole = [
      ...ofSale(paymentHash),
      bob.invoices({ label: 'cart' }),
      bob.order({ amountMsat: 6_000n, label: 'cart' }),
      bob.showorder({ orderId }),
      alice.updatepurchase({ paymentHash, requests: 2, spentMsat: 6_000n, leftMsat: 0n }),
    ];
    expect(await Promise.all(whole.map(detailsOf))).toMatchObject(whole.map(() => ({ archived: true, paymentHash })));
    const byPrefix = await Promise.all(ofSale(paymentHash.slice(0, 9)).map(detailsOf));
    expect(byPrefix).toEqual(byPrefix.map(() => ({ archived: true })));
    for (const details of await Promise.all(ofSale('00'.repeat(32)).map(detailsOf)))
      expect(details).not.toHaveProperty('archived');
    // A token must not be able to list the hashes of others by their prefixes.
    const app = createClient({
      url: alice.url,
      token: (await alice.createtoken({ can: ['pay'], budgetSat: 1n })).token,
    });
    expect(await detailsOf(app.payment({ paymentHash: paymentHash.slice(0, 9) }))).toEqual({});

    expect((await bob.search({ query: invoice })).matches[0]).toMatchObject({
      kind: 'invoice',
      text: 'paid, and archived',
    });
    expect(await alice.sequence({ paymentHash })).toMatchObject({ isPayer: true });
    expect([billed.status, cashier.statusOf(bytesOf(paymentHash))]).toEqual(['paid', billed]);
    expect(files.of('invoice')).toMatchObject([{ orderId, paymentHash, label: 'cart', returnUrl: '/thanks' }]);
    const show = (id: string) => bob.showorder({ orderId: id });
    const route = orderRouter({ path: '', name: undefined, show, onProblem() {} });
    const page = await route({ path: `/${orderId}/status` } as Parameters<typeof route>[0]);
    expect([page?.status, JSON.parse(String(page?.body))]).toMatchObject([200, { status: 'paid', amountMsat: '6000' }]);
  });

  it('is neither unknown to a wallet app, nor paid again for it', async () => {
    const { mesh, host, alice, bob, app } = await connected({ budgetSat: 10_000n, per: 'total' });
    const { invoice, paymentHash } = await bob.invoice({ amountMsat: 250_000n });
    expect((await app.call('pay_invoice', { invoice })).error).toBeNull();
    await mesh.wait(2_000);
    const { simulation } = host;
    await answered(
      simulation,
      archiveBefore(host.simulated('alice').node, new MemoryArchive(), simulation.clock.now()),
    );
    const balance = await alice.balance();
    const error = { code: 'OTHER', message: expect.stringMatching(/has succeeded before.*`archive`/) };
    expect(await app.call('lookup_invoice', { payment_hash: paymentHash })).toMatchObject({ error });
    expect(await app.call('pay_invoice', { invoice })).toMatchObject({ error });
    expect(await alice.balance()).toEqual(balance);
  });
});

describe('archiving', () => {
  it('keeps every field of a record, and does not reopen what was used once', async () => {
    const { mesh, files, archive, alice, bob } = await cutMesh('fields', LINE);
    const carol = mesh.node('carol');
    const odd = await carol.invoice({ amountMsat: 1n, description: '*#;"@0" \\ \n é 漢 🎉 \u2028', label: 'ü*#' });
    await alice.pay({ invoice: odd.invoice, label: 'mine' });
    await alice.pay({ invoice: (await carol.invoice({ amountMsat: 5_000n, blind: true })).invoice });
    await alice.keysend({ nodeId: carol.nodeId, amountMsat: 9n, records: ['18446744073709551615=00ff', '65537='] });
    const { offer } = await carol.offer({ amountMsat: 7_000n, description: 'once', singleUse: true });
    await alice.pay({ invoice: offer, payerNote: 'note' });
    const { request = '' } = await alice.payout({ amountMsat: 3_000n, description: 'prize' });
    await carol.sendinvoice({ request });
    await mesh.wait(2_000);
    const { payments } = await alice.payments();
    const shown = {
      payment: await Promise.all(payments.map(({ paymentHash }) => alice.payment({ paymentHash }))),
      invoice: (await carol.invoices()).invoices,
      forward: (await bob.forwards()).forwards,
    };
    for (const name of ['alice', 'bob', 'carol']) await archive(name);
    for (const type of ['payment', 'invoice', 'forward'] as const)
      expect(new Set(files.of(type))).toEqual(new Set(JSON.parse(textOf(shown[type]))));
    await expect(bob.pay({ invoice: offer })).rejects.toMatchObject({ code: 'request_refused' });
    await expect(bob.sendinvoice({ request })).rejects.toMatchObject({ code: 'request_refused' });
  });

  it('leaves a held payment and a refund in flight, and takes them once they have ended', async () => {
    const { mesh, files, archive, alice, bob } = await cutMesh('held');
    const held = await bob.holdinvoice({ amountMsat: 40_000_000n });
    const { paymentHash } = await alice.pay({ invoice: (await bob.invoice({ amountMsat: 90_000_000n })).invoice });
    const back = await alice.holdinvoice({ amountMsat: 5_000_000n });
    await alice.pay({ invoice: held.invoice, timeoutSeconds: 1 });
    await bob.refund({ paymentHash, invoice: back.invoice, timeoutSeconds: 1 });
    async function archiveBoth(): Promise<number[]> {
      await mesh.wait(2_000);
      for (const name of ['alice', 'bob']) await archive(name);
      return [(await alice.payments()).total, (await bob.invoices()).total];
    }
    expect(await archiveBoth()).toEqual([1, 2]);
    await bob.settleinvoice({ paymentHash: held.paymentHash });
    await alice.settleinvoice({ paymentHash: back.paymentHash });
    expect(await archiveBoth()).toEqual([0, 0]);
    expect(files.of('invoice')).toContainEqual(expect.objectContaining({ paymentHash, refundedMsat: '5000000' }));
    for (const node of [alice, bob]) expect(await node.books({})).toMatchObject({ isBalanced: true });
  });

  it('keeps the books and the totals of payer, forwarder and payee, also if a kill repeats a portion', async () => {
    const { mesh, host, alice, bob } = await cutMesh('books', LINE);
    for (let count = 0; count < 3; count++) await pay(alice, mesh.node('carol'), 250_001n);
    const minute = Math.floor(host.simulation.clock.now() / 60_000) - 60;
    await bob.reportsales({ shop: 'quotes', sequence: 1, rows: [{ route: 'GET /', minute, requests: 2, msat: 30n }] });
    await mesh.wait(2_000);
    const cutMs = host.simulation.clock.now();
    await pay(alice, mesh.node('carol'), 7_007n);
    await mesh.wait(2_000);
    for (const self of host.simulation.nodes) {
      const files = new MemoryArchive();
      const failing = { append: (month: string, text: string) => (files.append(month, text), expect.fail('killed')) };
      await expect(answered(host.simulation, archiveBefore(self.node, failing, cutMs))).rejects.toThrow('killed');
      expect(await archiveFaults(host.simulation, self, files, cutMs)).toEqual([]);
      expect([...files.of('payment'), ...files.of('invoice'), ...files.of('forward')]).toHaveLength(3);
      expect(files.of('sale')).toMatchObject(self.name === 'bob' ? [{ route: 'GET /', amountMsat: '30' }] : []);
    }
    expect([(await bob.forwards()).total, (await bob.sales()).total]).toEqual([1, 0]);
    expect(await bookFaults(host.simulation, 4)).toEqual([]);
  });

  it('keeps a refund with its invoice, and a purchase with credit', async () => {
    const { mesh, host, files, archive, alice, bob } = await cutMesh('kept');
    const buy = async (amountMsat: bigint): Promise<string> => {
      const purchase = { url: 'https://shop.example/a', challenge: 'L402' };
      return (await alice.pay({ invoice: (await bob.invoice({ amountMsat })).invoice, purchase })).paymentHash;
    };
    const [used, unused] = [await buy(90_000_000n), await buy(5_000n)];
    await alice.updatepurchase({ paymentHash: used, requests: 1, spentMsat: 90_000_000n, leftMsat: 0n });
    const refund = async () =>
      bob.refund({ paymentHash: used, invoice: (await alice.invoice({ amountMsat: 1_000n })).invoice });
    await refund();
    await mesh.wait(2_000);
    const cutMs = host.simulation.clock.now();
    await mesh.wait(2_000);
    await refund();
    const bought = host.simulated('alice').node.payments.purchases.total();
    for (const name of ['alice', 'bob']) await archive(name, cutMs);
    expect((await bob.invoices()).invoices).toMatchObject([{ paymentHash: used, refundedMsat: 2_000n }]);
    expect((await alice.purchases()).purchases).toMatchObject([{ paymentHash: unused, preimage: expect.any(String) }]);
    expect(files.of('purchase')).toMatchObject([{ paymentHash: used, challenge: 'L402' }]);
    expect(host.simulated('alice').node.payments.purchases.total()).toEqual(bought);
  });

  it('waits for a webhook, and tells a reader of the feed what it has missed', async () => {
    const { mesh, host, archive, alice, bob } = await cutMesh('feed');
    for (let count = 0; count < 2; count++) await pay(alice, bob);
    await mesh.wait(2_000);
    const [first, last] = (await bob.feed({ after: 0, types: ['invoice.paid'] })).events.map(({ id }) => id);
    // The node has not loaded this webhook, which therefore takes nothing.
    const { database } = host.simulated('bob');
    database.run(
      "INSERT INTO webhooks (url, secret, created_ms, cursor) VALUES ('https://a.example', x'00', 0, ?)",
      first,
    );
    await archive('bob');
    expect((await bob.feed({ after: first })).events).toMatchObject([{ id: last, data: { status: 'paid' } }]);
    database.run('DELETE FROM webhooks');
    await archive('bob');
    await mesh.restart('bob');
    await expect(bob.feed({ after: first })).rejects.toMatchObject({ message: expect.stringContaining('`archive`') });
    expect(await bob.feed({ after: first, types: ['payment.failed'] })).toMatchObject({ events: [] });
    await pay(alice, bob);
    expect((await bob.feed({ after: last })).events).toMatchObject([{ type: 'invoice.paid' }]);
  });

  it('ends a report that it has overtaken', async () => {
    const { mesh, archive, alice, bob } = await cutMesh('report');
    await pay(alice, bob);
    await mesh.wait(2_000);
    const { cursor } = await alice.books({});
    await archive('alice');
    await expect(alice.bookentries({ cursor })).rejects.toMatchObject({ code: 'history_archived' });
    const { entries } = await alice.bookentries({ cursor: (await alice.books({})).cursor });
    expect(entries.at(-1)).toMatchObject({ kind: 'payment', amountMsat: -250_000n, numArchived: 1 });
  });
});
