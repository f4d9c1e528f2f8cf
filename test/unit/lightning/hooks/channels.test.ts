// @module-tag long
import { afterEach, expect, test, vi } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import type { ChannelRequest, Hook } from '../../../../src/sdk/client/client.ts';

const begin = async (bob: object = {}, alice: object = {}, first: [string, string] = ['alice', 'bob']) => {
  const made = await startMesh({
    nodes: [
      { name: 'alice', ...alice },
      { name: 'bob', ...bob },
    ],
    channels: [[...first, 100_000n]],
  });
  stop = () => made.stop();
  const open = (amountSat = 500_000n) =>
    made.alice.open({ nodeId: made.bob.nodeId, amountSat }).then(
      () => 'opened',
      (error: Error) => error.message,
    );
  const poll = async (hookId = 'a', waitSeconds = 0) =>
    (await made.bob.pollhook({ kind: 'channels', hookId, waitSeconds })).channels;
  const decide = async ({ id }: ChannelRequest, accept: boolean) =>
    (await made.bob.decidechannel({ id, accept })).applied;
  const count = async () => (await made.bob.channels()).channels.length - 1;
  return { mesh: made, open, poll, decide, count };
};
let stop: () => Promise<void>;
const hooks: Hook[] = [];
afterEach(async () => {
  await Promise.all(hooks.splice(0).map((hook) => hook.close()));
  await stop();
});

test.each([false, true])('a hook accepts and rejects channels (dual-funded: %s)', async (dualFunding) => {
  const settings = { channel: { dualFunding } };
  const { mesh, open, count } = await begin(settings, settings);
  const decide = vi.fn(({ capacitySat }: ChannelRequest) =>
    capacitySat >= 500_000n ? ('accept' as const) : { reject: 'at least 500 k, please\n' },
  );
  hooks.push(await mesh.bob.acceptChannels(decide));
  expect(await open(400_000n)).toMatch(/at least 500 k, please\?/);
  expect([await open(), await count()]).toEqual(['opened', 1]);
  expect(decide.mock.calls[1]).toMatchObject([
    { nodeId: mesh.alice.nodeId, capacitySat: 500_000n, announced: true, dualFunded: dualFunding, minimumDepth: 3 },
  ]);
  await mesh.bob.open({ nodeId: mesh.alice.nodeId, amountSat: 100_000n });
  expect(decide).toHaveBeenCalledTimes(2);
});

test('a channel needs the consent of every hook, and only the first answer of each counts', async () => {
  const { open, poll, decide } = await begin();
  await Promise.all([poll('a'), poll('b')]);
  for (const secondAccepts of [false, true]) {
    const opening = open();
    const [[first], [second]] = [await poll('a', 5), await poll('b', 5)];
    expect([await decide(first!, true), await decide(first!, true), await decide(first!, false)]).toEqual([
      true,
      false,
      false,
    ]);
    await decide(second!, secondAccepts);
    expect(await opening).toMatch(secondAccepts ? 'opened' : 'channel rejected');
  }
});

test('a function that throws rejects the channel', async () => {
  const { mesh, open } = await begin();
  hooks.push(await mesh.bob.acceptChannels(() => Promise.reject(new Error('a secret')), { onError: () => {} }));
  expect(await open()).toMatch(/channel rejected/);
});

test.each(['hangs', 'goes'])('a channel is rejected if its hook %s', async (fault) => {
  const { mesh, open, poll, decide, count } = await begin();
  await poll();
  const opening = open();
  const [request] = await poll('a', 5);
  if (fault === 'goes') await mesh.bob.closehook({ hookId: 'a' });
  else for (const waitMs of [8_000, 7_000]) await poll().then(() => mesh.wait(waitMs));
  expect(await opening).toMatch('channel rejected');
  expect([await decide(request!, true), await count()]).toEqual([false, 0]);
});

test('a request ends with its connection', async () => {
  const { mesh, open, poll, decide, count } = await begin();
  await poll();
  const opening = open();
  const [request] = await poll('a', 5);
  await mesh.restart('alice');
  await opening;
  expect([await decide(request!, true), await count()]).toEqual([false, 0]);
});

test("a hook cannot accept more than the node's limit of pending channels", async () => {
  const { mesh, open, poll, decide, count } = await begin();
  for (let deposits = 0; deposits < 5; deposits++) await mesh.faucet('alice', 1_000_000n);
  expect([await open(), await open(), await open()]).toEqual(Array(3).fill('opened'));
  await poll();
  const openings = [open(), open()];
  const requests: ChannelRequest[] = [];
  while (requests.length < 2) requests.push(...(await poll('a', 5)));
  for (const request of requests) await decide(request, true);
  expect((await Promise.all(openings)).toSorted()).toEqual(['opened', expect.stringMatching('at most 4 channels')]);
  expect(await count()).toBe(4);
});

test('with hooks.required, channels are rejected while no hook is attached', async () => {
  const { mesh, open } = await begin({ hooks: { required: ['channels'] } }, {}, ['bob', 'alice']);
  expect(await open()).toMatch('channel rejected');
  expect((await mesh.bob.overview()).alarms).toMatchObject([{ code: 'hook_missing' }]);
  hooks.push(await mesh.bob.acceptChannels(() => 'accept'));
  expect([await open(), (await mesh.bob.overview()).alarms]).toEqual(['opened', []]);
});
