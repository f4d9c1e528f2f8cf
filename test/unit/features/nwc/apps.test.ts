/** What honest wallet apps ask of a node, through a real relay. */
// @module-tag long
import type { Nip47Notification } from '@getalby/sdk/nwc';
import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { meshFor, PAIR, pay } from '../../../harness/mesh/test-meshes.ts';
import { albyApp, connected, nowSeconds, rawApp } from '../../../harness/nwc/apps.ts';

const preimage = '17'.repeat(32);
const hash = hexOf(sha256(bytesOf(preimage)));
const codeOf = (call: Promise<unknown>) => call.catch(({ code }: { code: string }) => code);

describe("Alby's client", () => {
  it('pays, is paid, hears of both and lists them, also where the relay drops NIP-04', async () => {
    const { carol, relay, uri } = await connected();
    relay.drops = ({ content }) => content.includes('?iv=');
    const app = albyApp(uri);
    await app.getInfo();
    const heard: Nip47Notification[] = [];
    const unsubscribe = await app.subscribeNotifications((notification) => heard.push(notification));
    expect(await app.getBalance()).toEqual({ balance: 10_000_000 });

    const { invoice, paymentHash } = await carol.invoice({ amountMsat: 1_000_000n, description: 'tea' });
    const paid = await app.payInvoice({ invoice, metadata: { comment: 'thanks' } });
    expect(hexOf(sha256(bytesOf(paid.preimage)))).toBe(paymentHash);
    expect(paid.fees_paid).toBeGreaterThan(0);
    const used = 1_000_000 + paid.fees_paid;
    expect(await app.getBudget()).toEqual({ used_budget: used, total_budget: 10_000_000, renewal_period: 'daily' });

    const made = await app.makeInvoice({ amount: 21_001, description: 'zap ⚡', expiry: 90 });
    expect(made).toMatchObject({ type: 'incoming', state: 'pending', expires_at: made.created_at + 90 });
    expect(made).not.toHaveProperty('preimage');
    await carol.pay({ invoice: made.invoice });
    const { transactions } = await app.listTransactions({});
    expect(transactions).toMatchObject([
      { type: 'incoming', state: 'settled', amount: 21_001, description: 'zap ⚡', settled_at: expect.any(Number) },
      { type: 'outgoing', state: 'settled', invoice, preimage: paid.preimage, metadata: { comment: 'thanks' } },
    ]);
    expect(await app.lookupInvoice({ invoice: `LIGHTNING:${invoice.toUpperCase()}` })).toEqual(transactions[1]);
    await expect
      .poll(() => heard)
      .toEqual([
        { notification_type: 'payment_sent', notification: transactions[1] },
        { notification_type: 'payment_received', notification: transactions[0] },
      ]);
    unsubscribe();
  });

  it('hears of a transfer between own channels only if it made the invoice, and does not list it', async () => {
    const { mesh, alice, bob, uri } = await connected({ can: ['read', 'invoice'] });
    await bob.open({ nodeId: alice.nodeId, amountSat: 500_000n });
    await mesh.mine(6);
    const app = albyApp(uri);
    await app.getInfo();
    const heard: Nip47Notification[] = [];
    const unsubscribe = await app.subscribeNotifications((notification) => heard.push(notification));
    const pay = (invoice: string) => alice.pay({ invoice, circular: true });
    expect((await pay((await alice.invoice({ amountMsat: 1_000n })).invoice)).status).toBe('succeeded');
    const { invoice } = await app.makeInvoice({ amount: 2_000 });
    await pay(invoice);
    await expect
      .poll(() => heard)
      .toMatchObject([{ notification_type: 'payment_received', notification: { invoice } }]);
    expect((await app.listTransactions({})).transactions).toEqual([]);
    unsubscribe();
  });

  it('sends a keysend with records and its own preimage, which pays once', async () => {
    const { alice, carol, uri } = await connected();
    const app = albyApp(uri);
    const boost = { pubkey: carol.nodeId, amount: 5_000, preimage, tlv_records: [{ type: 7_629_169, value: '7b7d' }] };
    expect([await app.payKeysend(boost), await app.payKeysend(boost)]).toMatchObject([{ preimage }, { preimage }]);
    expect(await codeOf(app.payKeysend({ ...boost, amount: 6_000 }))).toBe('OTHER');
    expect(await codeOf(alice.keysend({ nodeId: carol.nodeId, amountMsat: 1n, preimage }))).toBe('preimage_used');
    expect((await carol.invoices()).invoices).toMatchObject([{ paymentHash: hash, records: [{ text: '{}' }] }]);
  });

  it('settles and cancels hold invoices', async () => {
    const { bob, uri, app: watcher } = await connected({});
    const app = albyApp(uri);
    const paying = bob.pay({ invoice: (await app.makeHoldInvoice({ amount: 9_000, payment_hash: hash })).invoice });
    const notification = { state: 'accepted', settle_deadline: expect.any(Number) };
    await expect
      .poll(watcher.notifications)
      .toMatchObject([{ notification_type: 'hold_invoice_accepted', notification }]);
    await app.settleHoldInvoice({ preimage });
    expect(await paying).toMatchObject({ status: 'succeeded', preimage });
    const { invoice, payment_hash } = await app.makeHoldInvoice({ amount: 9_000, payment_hash: 'aa'.repeat(32) });
    await app.cancelHoldInvoice({ payment_hash });
    expect((await bob.pay({ invoice })).status).toBe('failed');
  });

  it("uses a test mesh's own relay, through a restart, a warp and a revert", async () => {
    const mesh = await meshFor({ channels: PAIR, seed: 'own relay' });
    const app = albyApp((await mesh.alice.createnwc({ budgetSat: 100n })).uri);
    const snapshot = await mesh.snapshot();
    for (const change of [() => mesh.restart('alice'), () => mesh.warp('3d'), () => mesh.revert(snapshot)]) {
      await change();
      await app.payKeysend({ pubkey: mesh.bob.nodeId, amount: 1_000 });
    }
    expect(await app.getBalance()).toEqual({ balance: 99_000 });
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
  });
});

describe('a connection', () => {
  it('spends its budget to the last msat and no further, also with many requests at once', async () => {
    const { mesh, bob, app } = await connected({ budgetSat: 100n, per: 'hour' });
    const send = (amount: number) => app.call('pay_keysend', { pubkey: bob.nodeId, amount });
    const answers = await Promise.all([1, 2, 3, 4, 5].map(() => send(40_000)));
    expect(answers.flatMap(({ error }) => error?.code ?? [])).toEqual(Array(3).fill('QUOTA_EXCEEDED'));
    expect((await send(20_000)).error).toBeNull();
    expect((await send(1)).error.code).toBe('QUOTA_EXCEEDED');
    await mesh.wait(3_600_001);
    expect((await app.call('get_balance')).result).toEqual({ balance: 100_000 });
  });

  it('sees and ends only what it has made, unless it may read', async () => {
    const { alice, bob, relay, app, uri } = await connected();
    const reader = rawApp((await alice.createnwc({ can: ['read'], relays: [relay.url] })).uri, relay);
    await pay(bob, alice);
    const { invoice, paymentHash: spent } = await bob.invoice({ amountMsat: 1_000n });
    await alice.pay({ invoice });
    const { paymentHash: open } = await alice.holdinvoice({ amountMsat: 1_000n });

    expect(await app.call('pay_invoice', { invoice })).toMatchObject({ result: null, error: { code: 'OTHER' } });
    expect((await app.call('list_transactions', { unpaid: true })).result.transactions).toEqual([]);
    for (const payment_hash of [spent, open])
      for (const method of ['lookup_invoice', 'cancel_hold_invoice'])
        expect((await app.call(method, { payment_hash })).error.code).toBe('NOT_FOUND');
    expect(await codeOf(createClient({ url: alice.url, token: uri.slice(-64) }).invoices())).toMatch(/token|unauth/);

    const { transactions } = (await reader.call('list_transactions', { unpaid: true })).result;
    expect(transactions).toMatchObject([{ payment_hash: open }, { payment_hash: spent }, { amount: 250_000 }]);
    expect((await reader.call('get_balance')).result.balance).toBeGreaterThan(10_000_000);
    for (const method of ['make_invoice', 'pay_invoice', 'pay_keysend', 'settle_hold_invoice'])
      expect((await reader.call(method, { invoice })).error.code).toBe('RESTRICTED');
    expect([reader.notifications().length, app.notifications().length, relay.dials]).toEqual([2, 0, 1]);
  });

  it.each(['revokenwc', 'revoketoken', 'expiry'])('ends by %s, and its relay is dialled no more', async (how) => {
    const { mesh, alice, bob, relay, app } = await connected({ budgetSat: 100n, expirySeconds: 120 });
    if (how === 'revokenwc') await alice.revokenwc({ connection: 'app' });
    else if (how === 'revoketoken') await alice.revoketoken({ token: 'app' });
    else await mesh.wait(120_000);
    for (const method of ['pay_keysend', 'make_invoice', 'get_balance'])
      expect((await app.call(method, { pubkey: bob.nodeId, amount: 1_000 })).error.code).toBe('UNAUTHORIZED');
    await mesh.restart(alice);
    await alice.createnwc();
    expect([relay.dials, relay.nodes.size, (await alice.payments()).total]).toEqual([1, 0, 0]);
  });

  it('is told what is wrong with a request', async () => {
    const { alice, bob, app } = await connected({ budgetSat: 100_000_000n });
    const pubkey = bob.nodeId;
    for (const [method, params, code, text] of [
      ['constructor', {}, 'NOT_IMPLEMENTED', 'lacks'],
      ['pay_invoice', { invoice: 'lnbc1nonsense' }, 'OTHER', /invoice|checksum|bech32/],
      ['pay_invoice', { invoice: (await bob.invoice()).invoice }, 'OTHER', 'has no amount'],
      ['pay_keysend', { pubkey, amount: 1.5 }, 'OTHER', 'amount: expected a whole number'],
      ['pay_keysend', { pubkey, amount: 1, tlv_records: [{ type: 2, value: '00' }] }, 'OTHER', '65536'],
      ['pay_keysend', { pubkey, amount: 50_000_000_000 }, 'INSUFFICIENT_BALANCE', /^\D+$/],
      ['pay_invoice', { invoice: (await alice.invoice()).invoice, amount: 1 }, 'PAYMENT_FAILED', 'self'],
      ['make_invoice', { amount: -1 }, 'OTHER', 'amount'],
      ['make_invoice', { description: '⚡'.repeat(300) }, 'OTHER', '639'],
      ['lookup_invoice', null, 'OTHER', 'expected payment_hash or invoice'],
    ] as const) {
      const error = { code, message: expect.stringMatching(text) };
      expect(await app.call(method, params)).toMatchObject({ result_type: method, result: null, error });
    }
    const unknown = app.request('get_info', {}, { tags: [['encryption', 'nip99']] });
    expect((await app.send(unknown)).error.code).toBe('UNSUPPORTED_ENCRYPTION');
    expect((await app.send(app.request('', {}, { content: 'noise' }))).error.message).toContain('expected JSON');
  });

  it('pages through transactions in answers that a relay of 64 kB carries', async () => {
    const app = albyApp((await connected({})).uri);
    const description = 'x'.repeat(639);
    for (let amount = 1; amount <= 30; amount++)
      await app.makeInvoice({ amount, description, metadata: { comment: 'x'.repeat(amount === 1 ? 5_000 : 4_000) } });
    const list = async (query: object) => (await app.listTransactions({ unpaid: true, ...query })).transactions;
    const first = await list({ limit: 300 });
    const all = [...first, ...(await list({ offset: first.length }))];
    expect(first.length).toBeLessThan(30);
    expect(await list({ limit: 20 })).toHaveLength(20);
    expect(all.map(({ amount }) => amount)).toEqual(Array.from({ length: 30 }, (_, index) => 30 - index));
    expect(all.slice(-2).map((each) => 'metadata' in each)).toEqual([true, false]);
    const newest = all[0]!.created_at;
    expect(await list({ from: newest, until: newest, limit: 1 })).toMatchObject([{ amount: 30, description }]);
    for (const query of [{ unpaid: false }, { type: 'outgoing' }, { from: newest + 1 }, { until: 1 }])
      expect(await list(query)).toEqual([]);
  });
});

describe("what BTCPay's plug-in and LNbits demand", () => {
  it("an info event with BTCPay's four methods, and its name for the network", async () => {
    const { host, relay, app } = await connected({});
    const { content, tags } = relay.events.find(({ kind }) => kind === 13_194)!;
    const needed = ['get_info', 'make_invoice', 'lookup_invoice', 'list_transactions'];
    expect(content.split(' ')).toEqual(expect.arrayContaining(needed));
    expect(content).not.toContain('pay_');
    expect(Object.fromEntries(tags)).toEqual({
      encryption: 'nip44_v2 nip04',
      notifications: 'payment_received hold_invoice_accepted',
      extensions: '02 03 05 06',
    });
    for (const [chainName, network] of Object.entries({ main: 'mainnet', test: 'testnet', regtest: 'regtest' })) {
      Object.assign(host.simulated('alice').node.options, { chainName });
      expect((await app.call('get_info')).result.network).toBe(network);
    }
  });

  it('null for what is left out, a long text beside its hash, and no answer dated before its request', async () => {
    const { app } = await connected({});
    const plain = await app.call('make_invoice', { amount: 0, description: '', description_hash: null, expiry: null });
    expect(plain).toMatchObject({ result_type: 'make_invoice', error: null, result: { amount: 0 } });
    expect(plain.result).not.toHaveProperty('settled_at');
    const params = { amount: 1_000, description: 'x'.repeat(5_000), description_hash: hash };
    const ahead = app.request('make_invoice', params, { created_at: nowSeconds() + 300 });
    expect(await app.send(ahead)).toMatchObject({ createdAt: ahead.created_at, result: { description_hash: hash } });
  });

  it('an `expires_at` that passes only when the payment has failed', async () => {
    const { mesh, host, carol, relay, app } = await connected();
    const { invoice, paymentHash } = await carol.holdinvoice({ amountMsat: 1_000n, expirySeconds: 60 });
    const request = app.request('pay_invoice', { invoice });
    relay.deliver(request);
    await expect.poll(async () => (await carol.invoices({ status: 'accepted' })).total).toBe(1);
    await mesh.wait(300_000);
    const lookUp = async () => {
      const { state, expires_at } = (await app.call('lookup_invoice', { payment_hash: paymentHash })).result;
      return [state, expires_at * 1_000 > host.simulation.clock.now()];
    };
    expect(await lookUp()).toEqual(['pending', true]);
    await carol.cancelinvoice({ paymentHash });
    expect((await app.answer(request)).error.code).toBe('PAYMENT_FAILED');
    expect(await lookUp()).toEqual(['failed', false]);
  });
});
