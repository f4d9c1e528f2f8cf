// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf } from '../../../harness/offers/offer-mesh.ts';
import { eventually } from '../../../harness/patience.ts';
import { startReceiver } from '../../../harness/webhook-receiver.ts';

const terms = { amountMsat: 5_000_000n, expirySeconds: 20 };

it('only those hear of an expired order who name the type', async () => {
  const mesh = await startMesh({ seed: 'expired orders', channels: [['alice', 'bob']] });
  onTestFinished(() => mesh.stop());
  const { alice, bob } = mesh;
  const shop = createClient({ url: bob.url, token: (await bob.createtoken({ can: ['invoice'] })).token });
  const [plain, stock] = [await startReceiver(), await startReceiver()];
  const old = await bob.createwebhook({ url: plain.url });
  const { secret } = await bob.createwebhook({ url: stock.url, types: ['order.expired'] });
  const { orderId, paymentHash } = await shop.order({ label: 'cart', ...terms });
  await shop.invoice({ temporary: true, ...terms });
  await shop.cancelinvoice({ paymentHash: (await shop.order(terms)).paymentHash });
  await alice.pay({ invoice: (await shop.order(terms)).invoice });
  const before = [await bob.feed(), await shop.feed()];
  await mesh.wait(21_000);
  await shop.order({ label: 'cart', ...terms, expirySeconds: 900 });

  const expired = [{ type: 'order.expired', data: { orderId, paymentHash, label: 'cart', status: 'expired' } }];
  const { events, next } = await shop.feed({ types: ['order.expired'] });
  expect(events).toMatchObject(expired);
  await eventually(() => expect(stock.verified(secret)).toMatchObject(expired));
  expect([await bob.feed(), await shop.feed()]).toEqual(before);
  expect(await bob.feed({ after: next })).toEqual({ events: [], next });
  await expect(bob.replaywebhook({ id: old.id, event: next })).rejects.toMatchObject({ code: 'event_not_wanted' });
  await eventually(() => expect(plain.verified(old.secret)).toMatchObject([{ type: 'invoice.paid' }]));
  expect((await bob.webhooks()).webhooks[0]).toMatchObject({ waiting: 0 });
});

it('an order has one event through crashes, discarded turns and a long stop, and it outlasts the order', async () => {
  const mesh = await meshOf('ab', 'expired orders');
  const node = mesh.named('b');
  const orderIds: string[] = [];
  for (const mishap of [
    () => node.crashAfter(1),
    () => node.crashAfter(2),
    () => node.failCommit(1, 'storage_constraint'),
    () => (node.crash(), (node.clockSkewMs = 7_200_000)),
  ]) {
    orderIds.push((await apiOf(mesh, node).order({ ...terms, expirySeconds: 2 })).orderId);
    await mesh.runFor(500);
    mishap();
    await mesh.runFor(3_000);
    await mesh.settle();
  }
  await expect(apiOf(mesh, node).showorder({ orderId: orderIds[3]! })).rejects.toMatchObject({ code: 'order_unknown' });
  const { events } = await apiOf(mesh, node).feed({ after: 0, types: ['order.expired'] });
  expect(events).toMatchObject(orderIds.map((orderId) => ({ data: { orderId } })));
  expect(node.mishaps.failedCommits).toBe(1);
});
