/** A relay repeats, holds back, forges and floods, and the node is killed in between. */
// @module-tag long
import { expect, it, vi } from 'vitest';
import { connected, listening, nowSeconds, rawApp } from '../../../harness/nwc/apps.ts';
import { startRelay } from '../../../harness/nwc/relay.ts';
import { whenTruthy } from '../../../harness/patience.ts';

it('a request acts once, although two relays deliver it again and again, also after a kill', async () => {
  const second = await startRelay();
  const { alice, bob, relay, app, uri, restart } = await connected({ budgetSat: 100n, relays: [second.url] });
  const requests = [
    app.request('pay_keysend', { pubkey: bob.nodeId, amount: 1_000 }),
    app.request('pay_invoice', { invoice: (await bob.invoice({ amountMsat: 2_000n })).invoice }),
    app.request('make_invoice', { amount: 3_000 }),
  ];
  const deliverAll = async (): Promise<void> => {
    for (const each of [relay, second, relay]) requests.forEach(each.deliver);
    await Promise.all([app.drain(), rawApp(uri, second).drain(), ...requests.map(app.answer)]);
  };
  await deliverAll();
  expect(requests.map(app.answers)).toMatchObject(requests.map(() => [{ error: null }]));
  await restart();
  await deliverAll();
  for (const [first, ...later] of requests.map(app.answers)) {
    expect(later.length).toBeGreaterThan(0);
    for (const { result } of later) expect(result).toEqual(first.result);
  }
  expect([(await alice.payments()).total, (await alice.invoices()).total]).toEqual([2, 1]);
});

it.each(['pay_keysend', 'make_invoice'])('%s acts at most once wherever the node is killed', async (method) => {
  const { mesh, host, alice, bob, relay, app, restart } = await connected();
  const simulated = host.simulated(alice);
  const maker = method === 'pay_keysend' ? bob : alice;
  const outcomes = new Set<boolean>();
  for (let boundary = 1, wasKilled = true; wasKilled; boundary++) {
    const amount = 1_000 * boundary;
    const request = app.request(method, { pubkey: bob.nodeId, amount });
    simulated.crashAfter(boundary);
    relay.deliver(request);
    await whenTruthy(() => !simulated.isUp || app.answers(request).length > 0);
    wasKilled = !simulated.isUp;
    await restart();
    const { error } = await app.send(request);
    await app.drain();
    const made = (await maker.invoices()).invoices.filter(
      (each) => Number(each.receivedMsat ?? each.amountMsat) === amount,
    );
    // An invoice that was made just before the kill may stay unknown to the app. A payment never does.
    expect(error === null ? [1] : maker === bob ? [0] : [0, 1]).toContain(made.length);
    for (const answer of app.answers(request)) expect(answer.error).toEqual(error);
    outcomes.add(error === null);
  }
  expect(outcomes.size).toBe(2);
  await mesh.settle();
  expect(await mesh.faults()).toEqual([]);
});

it('a payment in flight gets no error from time, a second request, revocation or a kill', async () => {
  const { mesh, alice, carol, relay, app, restart } = await connected();
  const { invoice, paymentHash } = await carol.holdinvoice({ amountMsat: 9_000_000n, expirySeconds: 60 });
  const requests = [1, 2, 3].map(() => app.request('pay_invoice', { invoice }));
  relay.deliver(requests[0]);
  await expect.poll(async () => (await carol.invoices({ status: 'accepted' })).total).toBe(1);
  await mesh.wait(300_000);
  relay.deliver(requests[1]);
  await app.drain();
  await alice.revokenwc({ connection: 'app' });
  relay.deliver(requests[2]);
  await app.drain();
  await restart();
  expect(requests.flatMap(app.answers)).toEqual([]);
  const { preimage } = await carol.settleinvoice({ paymentHash });
  expect(await Promise.all(requests.map(app.answer))).toMatchObject(requests.map(() => ({ result: { preimage } })));
});

it('a payment that was refused or has failed is not made when the relay repeats it in better times', async () => {
  const { mesh, alice, bob, carol, relay, app, restart } = await connected({ budgetSat: 10n, per: 'hour' });
  await mesh.kill(carol);
  const failed = app.request('pay_keysend', { pubkey: carol.nodeId, amount: 1_000 });
  expect((await app.send(failed)).error.code).toBe('PAYMENT_FAILED');
  await app.call('pay_keysend', { pubkey: bob.nodeId, amount: 10_000 });
  const refused = app.request('pay_keysend', { pubkey: bob.nodeId, amount: 1_000 });
  expect((await app.send(refused)).error.code).toBe('QUOTA_EXCEEDED');
  await mesh.restart(carol);
  await mesh.wait(3_600_001);
  await restart();
  [failed, refused].forEach(relay.deliver);
  await app.drain();
  expect((await alice.payments()).total).toBe(2);
});

it('a request that is held back until the app has heard NOT_FOUND is not paid', async () => {
  const { bob, app, restart } = await connected();
  const { invoice } = await bob.invoice({ amountMsat: 1_000n });
  const held = app.request('pay_invoice', { invoice }, { created_at: nowSeconds() - 10 });
  expect((await app.call('lookup_invoice', { invoice })).error.code).toBe('NOT_FOUND');
  await restart();
  expect((await app.send(held)).error.message).toContain('came late');
  expect((await bob.invoices({ status: 'paid' })).total).toBe(0);
  expect((await app.call('pay_invoice', { invoice })).error).toBeNull();
});

it('a second try that is held back until a look-up has shown the failure of the first is not paid', async () => {
  const { mesh, bob, app } = await connected();
  const { invoice } = await bob.invoice({ amountMsat: 1_000n });
  const dated = (age: number) => app.request('pay_invoice', { invoice }, { created_at: nowSeconds() - age });
  const [first, held] = [dated(20), dated(10)];
  await mesh.kill(bob);
  expect((await app.send(first)).error.code).toBe('PAYMENT_FAILED');
  await mesh.restart(bob);
  expect((await app.call('lookup_invoice', { invoice })).result.state).toBe('failed');
  expect(await app.send(held)).toMatchObject({ result: null, error: { message: expect.stringContaining('late') } });
  expect((await bob.invoices({ status: 'paid' })).total).toBe(0);
  expect((await app.call('pay_invoice', { invoice })).error).toBeNull();
});

it('old requests are deleted, and pay no second time if the clock is set back', async () => {
  const { host, alice, bob, relay, app, restart } = await connected();
  const { database, nostr } = host.simulated(alice).node.options;
  const request = app.request('pay_keysend', { pubkey: bob.nodeId, amount: 1_000 }, { created_at: nowSeconds() - 5 });
  await app.send(request);
  const clock = vi.spyOn(nostr!.clock, 'now').mockImplementation(() => Date.now() + 700_000);
  await app.send(app.request('make_invoice', {}, { created_at: nowSeconds() + 700 }));
  expect(database.all('SELECT method FROM nwc_requests')).toEqual([{ method: 'make_invoice' }]);
  clock.mockRestore();
  await restart();
  relay.deliver(request);
  await app.drain();
  expect((await alice.payments()).total).toBe(1);
});

it('expired, old, early, oversized, foreign and malformed requests get no answer and pay nothing', async () => {
  const { mesh, alice, bob, relay, app } = await connected();
  const params = { pubkey: bob.nodeId, amount: 1_000 };
  const requests = [
    app.request('pay_keysend', params, { tags: [['expiration', String(nowSeconds() - 1)]] }),
    app.request('pay_keysend', params, { created_at: nowSeconds() - 601 }),
    app.request('pay_keysend', params, { created_at: nowSeconds() + 900 }),
    app.request('pay_keysend', params, { kind: 4 }),
    app.request('pay_keysend', { ...params, padding: 'x'.repeat(40_000) }),
    app.request('pay_keysend', params, {}, new Uint8Array(32).fill(9)),
  ];
  [...requests, null, 7, { ...requests[0], tags: [null] }].forEach(relay.deliver);
  for (const socket of relay.nodes.keys())
    ['{', '[]', '["OK"]', '['.repeat(30_000)].forEach((text) => socket.send(text));
  await app.send(app.request('get_info', {}, { tags: [['expiration', String(nowSeconds() + 60)]] }));
  expect([requests.flatMap(app.answers), (await alice.payments()).total, relay.dials]).toEqual([[], 0, 1]);
  expect(mesh.story().match(/check the clocks/g)).toHaveLength(1);
});

it('a relay that forges is dropped, and cannot hide the true request that another one brings', async () => {
  const liar = await startRelay();
  const { mesh, alice, bob, app } = await connected({ budgetSat: 100n, relays: [liar.url] });
  const [real, other] = [1_000, 9_000].map((amount) => app.request('pay_keysend', { pubkey: bob.nodeId, amount }));
  for (let count = 0; count < 500; count++) liar.deliver({ ...real, content: other!.content });
  await expect.poll(mesh.story).toContain('it passed on a forged request');
  expect((await app.send(real!)).error).toBeNull();
  expect((await alice.payments()).payments).toMatchObject([{ amountMsat: 1_000n }]);
});

it('a relay that sends a huge message is dropped, and hears later what it has missed', async () => {
  const { mesh, alice, bob, relay, app } = await connected();
  const { invoice } = (await app.call('make_invoice', { amount: 1_000 })).result;
  relay.deliver('x'.repeat(300_000));
  await expect.poll(mesh.story).toContain('a Nostr relay failed');
  await bob.pay({ invoice });
  await listening(alice);
  await expect.poll(app.notifications).toMatchObject([{ notification: { invoice, state: 'settled' } }]);
});
