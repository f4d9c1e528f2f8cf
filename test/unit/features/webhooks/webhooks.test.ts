// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { eventually } from '../../../harness/patience.ts';
import { startReceiver, status } from '../../../harness/webhook-receiver.ts';

async function shop() {
  const mesh = await startMesh({ seed: 'webhooks', channels: [['alice', 'bob']] });
  onTestFinished(() => mesh.stop());
  const receiver = await startReceiver();
  const { id, secret } = await mesh.bob.createwebhook({ url: receiver.url, types: ['invoice.paid'] });
  const sell = async (description = 'tea') =>
    mesh.alice.pay({ invoice: (await mesh.bob.invoice({ amountMsat: 5_000n, description })).invoice });
  const shows = (facts: object) =>
    eventually(async () => expect((await mesh.bob.webhooks()).webhooks).toMatchObject([facts]));
  return { mesh, bob: mesh.bob, receiver, id, secret, sell, shows };
}

it("a paid invoice is posted as the feed's JSON, signed with the webhook's secret alone", async () => {
  const { mesh, bob, receiver, secret, sell } = await shop();
  // The signature's time must be the receiver's, whatever the mesh's clock shows.
  await mesh.wait(900_000);
  const { paymentHash } = await sell('thé ☕ "</script>"\n');
  await eventually(() => expect(receiver.requests).toHaveLength(1));
  const data = { paymentHash, status: 'paid', receivedMsat: '5000', description: 'thé ☕ "</script>"\n' };
  expect(receiver.verified(secret)).toMatchObject([{ type: 'invoice.paid', data }]);
  const feed = await fetch(`${bob.url}/v1/feed?types=invoice.paid`, {
    headers: { authorization: `Bearer ${bob.token}` },
  });
  expect(await feed.json()).toMatchObject({ events: receiver.verified(secret) });
  const other = await bob.createwebhook({ url: `${receiver.url}/other` });
  expect(() => receiver.verified(other.secret)).toThrow(/signature/);
});

it('a retry after a kill has the same id and body, although the invoice has changed', async () => {
  const { mesh, bob, receiver, secret, sell, shows } = await shop();
  receiver.answer = status(500);
  const { paymentHash } = await sell();
  await shows({ waiting: 1, lastError: expect.stringContaining('status 500') });
  await bob.label({ paymentHash, label: 'later' });
  await mesh.kill('bob');
  receiver.answer = status(200);
  await mesh.restart('bob');
  await shows({ waiting: 0, delivered: 1 });
  expect((await bob.webhooks()).webhooks[0]).not.toHaveProperty('lastError');
  expect(receiver.verified(secret).length).toBeGreaterThan(1);
  expect(new Set(receiver.requests.map(({ headers, body }) => headers['webhook-id'] + body)).size).toBe(1);
});

it('a test that only watches its receiver gets the retry', async () => {
  const { receiver, sell } = await shop();
  receiver.answer = (response) => status(receiver.requests.length === 1 ? 500 : 200)(response);
  await sell();
  await eventually(() => expect(receiver.requests).toHaveLength(2));
});

it('payments go on while the receiver hangs, and deleting the webhook ends its request', async () => {
  const { bob, receiver, id, sell, shows } = await shop();
  receiver.answer = () => {};
  for (let count = 0; count < 5; count++) expect((await sell()).status).toBe('succeeded');
  await shows({ waiting: 5, delivered: 0 });
  await eventually(() => expect(receiver.connections.open).toBeGreaterThan(0));
  await bob.deletewebhook({ id });
  await eventually(() => expect(receiver.connections.open).toBe(0));
  expect((await bob.webhooks()).webhooks).toEqual([]);
  expect((await bob.createwebhook({ url: receiver.url })).id).toBe(id + 1);
});

it('the owner tests a webhook, and replays one event or all', async () => {
  const { bob, receiver, id, secret, sell, shows } = await shop();
  await sell();
  await sell();
  await shows({ delivered: 2 });
  const [first, second] = receiver.verified(secret).map((event) => event.id);
  await bob.replaywebhook({ id, event: second });
  await shows({ delivered: 3, waiting: 0 });
  await bob.replaywebhook({ id, after: 0 });
  await shows({ delivered: 5, waiting: 0 });
  expect(
    receiver
      .verified(secret)
      .map((event) => event.id)
      .toSorted(),
  ).toEqual([first, first, second, second, second]);
  expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(2);
  await expect(bob.replaywebhook({ id, event: 7 })).rejects.toMatchObject({ code: 'event_unknown' });
  await expect(bob.replaywebhook({ id, after: 7 })).rejects.toMatchObject({ code: 'feed_cursor_unknown' });

  expect(await bob.testwebhook({ id })).toEqual({ status: 204 });
  expect(receiver.verified(secret).at(-1)).toMatchObject({ type: 'webhook.test' });
  receiver.answer = status(404);
  await expect(bob.testwebhook({ id })).rejects.toMatchObject({ code: 'webhook_failed', details: { status: 404 } });
  await expect(bob.testwebhook({ id: 9 })).rejects.toMatchObject({ code: 'webhook_unknown' });
});

it('only the owner makes webhooks, one for each URL', async () => {
  const { bob, receiver, id, secret } = await shop();
  const { token } = await bob.createtoken({ can: ['read', 'invoice'] });
  const limited = createClient({ url: bob.url, token });
  await expect(limited.createwebhook({ url: receiver.url })).rejects.toMatchObject({ code: 'right_missing' });
  await expect(limited.webhooks()).rejects.toMatchObject({ code: 'right_missing' });

  const again = await bob.createwebhook({ url: ` ${receiver.url}#top\n`, types: ['payment.failed'] });
  expect(again).toMatchObject({ id, secret, types: ['payment.failed'] });
  expect(JSON.stringify(await bob.webhooks())).not.toContain(secret);
  for (const url of ['', 'http://', receiver.url.replace('http://', ''), receiver.url.replace('http', 'ftp')])
    await expect(bob.createwebhook({ url })).rejects.toThrow(/begins with https/);
  await expect(bob.createwebhook({ url: receiver.url.replace('//', '//me:pw@') })).rejects.toThrow(/password/);
  const many = Array.from({ length: 32 }, (_, at) => bob.createwebhook({ url: `${receiver.url}/${at}` }));
  const refused = (await Promise.allSettled(many)).filter((result) => result.status === 'rejected');
  expect(refused).toMatchObject([{ reason: { code: 'too_many_webhooks' } }]);
});
