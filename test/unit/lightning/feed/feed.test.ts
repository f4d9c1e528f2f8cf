// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { followFeed } from '../../../../src/cli/feed.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { createClient, type Client, type Input } from '../../../../src/sdk/client/client.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, paid } from '../../../harness/offers/offer-mesh.ts';
import { eventually } from '../../../harness/patience.ts';

const amountMsat = 5_000_000n;
const pay = async (payer: Client, payee: Client) =>
  payer.pay({ invoice: (await payee.invoice({ amountMsat })).invoice });

/** Returns a function that lists the events from now on. */
async function fromNow(node: Client) {
  const { next } = await node.feed();
  return async () => (await node.feed({ after: next })).events;
}

async function pair() {
  const mesh = await startMesh({ seed: 'feed', channels: [['alice', 'bob']] });
  onTestFinished(() => mesh.stop());
  const { alice, bob } = mesh;
  const hold = async () => {
    const { invoice, paymentHash } = await bob.holdinvoice({ amountMsat });
    await Promise.all([alice.pay({ invoice, timeoutSeconds: 1 }), mesh.wait(3_000)]);
    return { paymentHash };
  };
  return { mesh, alice, bob, hold, ofAlice: await fromNow(alice), ofBob: await fromNow(bob) };
}

it('has payments, keysends and refunds, and nothing of unpaid invoices or probes', async () => {
  const { mesh, alice, bob, ofAlice, ofBob } = await pair();
  await bob.invoice({ temporary: true, expirySeconds: 1 });
  await bob.cancelinvoice({ paymentHash: (await bob.holdinvoice({ amountMsat })).paymentHash });
  await alice.probe({ target: bob.nodeId, amountMsat });
  await mesh.wait(5_000);
  expect([await ofAlice(), await ofBob()]).toEqual([[], []]);

  const { paymentHash } = await pay(alice, bob);
  const [paid] = (await bob.invoices({ paymentHash })).invoices;
  expect((await ofBob()).map(({ data }) => data)).toEqual([{ ...paid, htlcs: undefined }]);
  expect((await ofAlice()).map(({ data }) => data)).toEqual([await alice.payment({ paymentHash })]);
  await alice.keysend({ nodeId: bob.nodeId, amountMsat: 7n });
  await bob.refund({ paymentHash, invoice: (await alice.invoice({ amountMsat: 1_000n })).invoice });
  expect(await ofBob()).toMatchObject([
    { type: 'invoice.paid' },
    { type: 'invoice.paid', data: { receivedMsat: 7n } },
    { type: 'payment.succeeded', data: { refundOf: paymentHash } },
  ]);
});

it('shows a failed payment and a hold invoice as they were', async () => {
  const { mesh, alice, bob, hold, ofAlice, ofBob } = await pair();
  await bob.cancelinvoice(await hold());
  const held = await hold();
  const { invoice } = await bob.invoice({ amountMsat });
  await mesh.kill(bob);
  await Promise.all([alice.pay({ invoice, timeoutSeconds: 1 }), mesh.wait(3_000)]);
  await mesh.restart(bob);
  await bob.settleinvoice(held);
  await alice.pay({ invoice });
  expect((await ofAlice()).slice(1)).toMatchObject([
    { type: 'payment.failed', data: { invoice, status: 'failed' } },
    { type: 'payment.succeeded', data: held },
    { type: 'payment.succeeded', data: { invoice } },
  ]);
  const accepted = { type: 'invoice.accepted', data: { status: 'accepted', heldMsat: amountMsat } };
  expect(await ofBob()).toMatchObject([
    accepted,
    { type: 'invoice.canceled' },
    accepted,
    { type: 'invoice.paid', data: held },
    { type: 'invoice.paid' },
  ]);
});

it('reports a payment that the chain gives back, and the money of the closed channel', async () => {
  const { mesh, alice, bob, hold, ofBob } = await pair();
  const held = await hold();
  await mesh.kill(alice);
  await bob.settleinvoice(held);
  await mesh.kill(bob);
  await mesh.restart(alice);
  for (let round = 0; round < 25; round++) await mesh.mine(10);
  await mesh.settle();
  const events = await ofBob();
  expect(events.filter(({ type }) => type.startsWith('invoice.'))).toMatchObject([
    { type: 'invoice.accepted' },
    { type: 'invoice.paid', data: { status: 'paid', receivedMsat: amountMsat } },
    { type: 'invoice.reversed', data: { status: 'canceled', reversedMsat: amountMsat } },
  ]);
  expect(events.find(({ type }) => type === 'onchain.received')).toMatchObject({ data: { kind: 'sweep' } });
});

it("has on-chain events that add up to the wallet's balance, through a reorg and a restart", async () => {
  const { mesh, alice, bob, ofAlice, ofBob } = await pair();
  const { address } = await bob.newaddress();
  const { txid } = await alice.withdraw({ address, amountSat: 20_000n });
  await mesh.mine();
  expect(await ofAlice()).toMatchObject([{ type: 'onchain.sent', data: { txid, kind: 'withdrawal' } }]);
  await mesh.reorg(1);
  await mesh.restart(bob);
  await mesh.mine(2);
  const data = { txid, kind: 'deposit', inSat: 20_000n, outputs: [{ address, amountSat: 20_000n }] };
  expect(await ofBob()).toMatchObject(
    ['received', 'reversed', 'received'].map((type) => ({ type: `onchain.${type}`, data })),
  );
  let sumSat = 0n;
  for (const event of (await alice.feed({ after: 0 })).events)
    if ('txid' in event.data)
      sumSat += (event.data.inSat - event.data.outSat) * (event.type === 'onchain.reversed' ? -1n : 1n);
  expect(sumSat).toBe((await alice.balance()).onchain.confirmedSat);
});

it('shows a token only what its rights allow, and nothing once it is revoked', async () => {
  const { alice, bob } = await pair();
  const clientWith = async (limits: Input<'createtoken'>) =>
    createClient({ url: bob.url, token: (await bob.createtoken(limits)).token });
  const [shop, agent] = [
    await clientWith({ name: 'shop', can: ['invoice'] }),
    await clientWith({ can: ['pay'], budgetSat: 10_000n, per: 'day' }),
  ];
  await pay(alice, bob);
  await pay(bob, alice);
  const { paymentHash } = await pay(agent, alice);
  expect((await agent.feed({ after: 0 })).events).toMatchObject([{ data: { paymentHash } }]);
  const { events, next } = await shop.feed();
  expect(events).toMatchObject([{ type: 'invoice.paid' }]);
  await expect(shop.feed({ types: ['onchain.received'] })).rejects.toMatchObject({ code: 'right_missing' });
  const waiting = shop.feed({ after: next, waitSeconds: 60 }).catch((error: unknown) => error);
  await shop.showtoken();
  await bob.revoketoken({ token: 'shop' });
  await pay(alice, bob);
  expect(await waiting).toMatchObject({ kind: 'unauthorized' });
});

it('is followed from the last id through a kill, and refuses an id that it does not have', async () => {
  const { mesh, alice, bob } = await pair();
  await pay(alice, bob);
  const { next: after } = await bob.feed();
  for (const wrong of [1, after - 1, after + 1])
    await expect(bob.follow({ after: wrong }).next()).rejects.toMatchObject({ code: 'feed_cursor_unknown' });
  const missed = await pay(alice, bob);
  const seen: string[] = [];
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const following = (async () => {
    for await (const { data } of createClient(bob).follow({ after, types: ['invoice.paid'], signal: stopping.signal }))
      seen.push(data.paymentHash);
  })();
  await eventually(() => expect(seen).toHaveLength(1));
  await mesh.restart(bob);
  const later = await pay(alice, bob);
  await eventually(() => expect(seen).toEqual([missed.paymentHash, later.paymentHash]));
  stopping.abort();
  await following;
});

it.each(['a', 'b'])('has each payment once, if node %s dies or discards its turn at each step', async (name) => {
  const mesh = await meshOf('ab', 'feed kills');
  const [payer, payee, victim] = [mesh.named('a'), mesh.named('b'), mesh.named(name)];
  const hashes: string[] = [];
  for (const fault of ['crashes', 'failedCommits'] as const) {
    for (let step = 1; victim.mishaps[fault] === step - 1; step++) {
      const { invoice, paymentHash } = await apiOf(mesh, payee).invoice({ amountMsat });
      if (fault === 'crashes') victim.crashAfter(step);
      else victim.failCommit(step, 'storage_constraint');
      nodeApi(payer.node)
        .pay({ invoice })
        .catch(() => {});
      await mesh.runFor(1_000);
      await mesh.settle();
      expect((await paid(mesh, payer, { invoice })).status).toBe('succeeded');
      await mesh.settle();
      hashes.push(paymentHash);
    }
    expect(victim.mishaps[fault]).toBeGreaterThan(2);
  }
  for (const node of [payer, payee]) {
    const { events } = await apiOf(mesh, node).feed({ after: 0, types: ['invoice.paid', 'payment.succeeded'] });
    expect(events).toMatchObject(hashes.map((paymentHash) => ({ data: { paymentHash } })));
  }
});

it('reports no transaction again when the node reads old blocks once more', async () => {
  const mesh = await meshOf('ab', 'feed rescan');
  const node = mesh.named('a');
  const before = await apiOf(mesh, node).feed({ after: 0 });
  expect(before.events).not.toEqual([]);
  node.crash();
  node.recovery = { scanFromHeight: 1 };
  await mesh.settle();
  expect(await apiOf(mesh, node).feed({ after: 0 })).toEqual(before);
});

it("`feed --follow` prints old and new events, with a stranger's text as text", async () => {
  const { alice, bob } = await pair();
  await pay(alice, bob);
  const lines: string[] = [];
  const following = followFeed(alice, { types: ['payment.succeeded'] }, false, (line) => {
    if (lines.push(line) === 2) throw new Error('the reader has gone');
  }).catch(String);
  await eventually(() => expect(lines).toHaveLength(1));
  await alice.pay({ invoice: (await bob.invoice({ amountMsat: 1_500n, description: 'a\u001b[2J\nb' })).invoice });
  expect(await following).toContain('has gone');
  expect(lines[1]).toMatch(/^\d{15} .* payment\.succeeded +1\.50* sat {2}[0-9a-f]{12} {2}a\ufffd\[2J\ufffdb\n$/);
});
