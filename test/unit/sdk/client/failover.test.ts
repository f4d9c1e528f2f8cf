/** A client with several addresses, in front of daemons that hand over, die and freeze. */
// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ALICE, BOB } from '../../../../src/api/contract/examples.ts';
import { ApiError } from '../../../../src/api/errors.ts';
import { contract, type Api } from '../../../../src/features/all/contract.ts';
import type { Methods } from '../../../../src/sdk/client/client-methods.ts';
import { createClient, type Client, type NodeEvent } from '../../../../src/sdk/client/client.ts';
import { fakeDaemon, LEADER, STANDBY, type FakeDaemon } from '../../../harness/api/fake-daemons.ts';
import { exampleOutput, TOKEN } from '../../../harness/api/fake-node.ts';

const KEYSEND = { nodeId: BOB, amountMsat: 1_000n };
/** A tip takes no idempotency key. */
const TIP = contract.tip.input.decode(contract.tip.example.input);
const OTHER_TOKEN = 'b2'.repeat(32);

const never = (): Promise<never> => new Promise(() => {});
const failing = (code: string) => (): Promise<never> => Promise.reject(new ApiError('unavailable', code, code));
const alarm = (code: string): NodeEvent => ({ type: 'alarm', code, message: code, raised: true, timeMs: 1 });

async function pair(ofFirst: Partial<Api> = {}, ofSecond: Partial<Api> = {}, takeoverSeconds = 30) {
  const [first, second] = await Promise.all([fakeDaemon(LEADER, ofFirst), fakeDaemon(STANDBY, ofSecond)]);
  return { first, second, client: createClient({ urls: [second.url, first.url], token: TOKEN, takeoverSeconds }) };
}

const faults: Readonly<Record<string, (daemon: FakeDaemon) => void>> = {
  dies: (daemon) => daemon.kill(),
  freezes: (daemon) => daemon.freeze(),
};

const ways: Readonly<Record<string, (client: Client) => Promise<Methods>>> = {
  HTTP: async (client) => client,
  async 'a stream of calls'(client) {
    const calls = await client.calls();
    onTestFinished(() => calls.close());
    return calls;
  },
};

describe.each(Object.entries(ways))('over %s', (_, open) => {
  it('calls the leader, and waits with a refused change until the next one is up', async () => {
    const newaddress = vi.fn<Api['newaddress']>(async () => exampleOutput('newaddress'));
    newaddress.mockImplementationOnce(failing('node_starting'));
    const { first, second, client } = await pair({}, { newaddress });
    const node = await open(client);
    await node.newaddress();
    first.become(STANDBY);
    const waiting = node.newaddress();
    setTimeout(() => second.become(LEADER), 300);
    expect(await waiting).toEqual(exampleOutput('newaddress'));
    expect([first, second].map((daemon) => daemon.inputsOf('newaddress').length)).toEqual([1, 2]);
  });

  it.each(Object.entries(faults))('repeats only reads and keyed calls when the leader %s', async (__, fault) => {
    const { first, second, client } = await pair({ balance: never, keysend: never, tip: never });
    const node = await open(client);
    const tip = node.tip(TIP).catch((error: unknown) => error);
    const repeated = Promise.all([node.balance(), node.keysend(KEYSEND)]);
    await expect.poll(() => first.node.calls.length).toBe(3);
    fault(first);
    second.become(LEADER);
    expect(await repeated).toMatchObject([exampleOutput('balance'), { status: 'succeeded' }]);
    expect(first.inputsOf('keysend')).toMatchObject([{ idempotencyKey: expect.stringMatching(/^[\da-f-]{36}$/) }]);
    expect(second.inputsOf('keysend')).toEqual(first.inputsOf('keysend'));
    expect(await tip).toMatchObject({ code: expect.stringMatching(/^(unreachable|stream_closed)$/) });
    expect(second.inputsOf('tip')).toEqual([]);
  });

  it('follows a payment that is in flight at a handover, with the key of the caller', async () => {
    const inFlight = async () => ({ ...exampleOutput('keysend'), status: 'inFlight' as const });
    const { first, second, client } = await pair({ keysend: inFlight });
    const paying = (await open(client)).keysend({ ...KEYSEND, idempotencyKey: 'mine' });
    await expect.poll(() => first.inputsOf('keysend')).toHaveLength(1);
    first.become(STANDBY);
    second.become(LEADER);
    expect(await paying).toMatchObject({ status: 'succeeded' });
    expect(second.inputsOf('keysend')).toMatchObject([{ idempotencyKey: 'mine' }]);
  });

  it('stops waiting when the caller aborts', async () => {
    const { first, client } = await pair();
    const node = await open(client);
    first.become(STANDBY);
    await expect(node.balance({}, AbortSignal.timeout(50))).rejects.toMatchObject({ name: 'TimeoutError' });
  });
});

it('sends no new change to a leader that has been silent', async () => {
  const { first, second, client } = await pair();
  await client.balance();
  first.freeze();
  second.become(LEADER);
  await new Promise((resolve) => setTimeout(resolve, 1_100));
  await client.tip(TIP);
  expect(second.inputsOf('tip')).toHaveLength(1);
});

it('passes on an answer of the node, and a lost leadership during a change', async () => {
  const { first, client } = await pair({ keysend: failing('chain_old'), tip: failing('leadership_lost') });
  await expect(client.keysend(KEYSEND)).rejects.toMatchObject({ code: 'chain_old' });
  await expect(client.tip(TIP)).rejects.toMatchObject({ code: 'leadership_lost' });
  expect(first.node.calls.map(({ name }) => name)).toEqual(['keysend', 'tip']);
});

it('says that nothing was done only if that is so, when no daemon takes over', async () => {
  const { first, second, client } = await pair({ keysend: never }, {}, 0.3);
  const paying = client.keysend(KEYSEND);
  await expect.poll(() => first.inputsOf('keysend')).toHaveLength(1);
  first.kill();
  await expect(paying).rejects.toMatchObject({ code: 'unreachable' });
  const error = await client.keysend(KEYSEND).catch((each: unknown) => each);
  expect(error).toMatchObject({ code: 'no_leader', message: expect.stringContaining(`${second.url} does not lead`) });
  expect(error).toMatchObject({ message: expect.stringContaining(`no node answers at ${first.url}`) });
});

it('gives up a call at a frozen leader also if no daemon takes over', async () => {
  const { first, client } = await pair({ tip: never }, {}, 0.3);
  const tipping = client.tip(TIP);
  await expect.poll(() => first.inputsOf('tip')).toHaveLength(1);
  first.freeze();
  await expect(tipping).rejects.toMatchObject({ code: 'unreachable', hint: expect.stringMatching(/may have/) });
});

it.each([
  ['the owner of the same node', true, ALICE, 1],
  ['the owner of another node', true, BOB, 0],
  ['another token with limits', false, ALICE, 0],
])('with a token for each address, repeats a payment only for the same caller: %s', async (_, all, nodeId, repeats) => {
  const first = await fakeDaemon(LEADER, { keysend: never, showtoken: async () => ({ all: true }) });
  const getinfo = async () => ({ ...exampleOutput('getinfo'), nodeId });
  const second = await fakeDaemon(STANDBY, { showtoken: async () => ({ all }), getinfo }, OTHER_TOKEN);
  const client = createClient({ urls: [first.url, { url: second.url, token: OTHER_TOKEN }], token: TOKEN });
  const paying = client.keysend(KEYSEND).then(
    ({ status }) => status,
    ({ code }: ApiError) => code,
  );
  await expect.poll(() => first.inputsOf('keysend')).toHaveLength(1);
  first.kill();
  second.become(LEADER);
  expect(await paying).toBe(repeats === 1 ? 'succeeded' : 'unreachable');
  expect(second.inputsOf('keysend')).toHaveLength(repeats);
});

it.each(Object.entries({ ...faults, 'hands over': (daemon: FakeDaemon) => daemon.become(STANDBY) }))(
  'hears the events of the next leader when the first %s',
  async (_, fault) => {
    const { first, second, client } = await pair();
    const onResumed = vi.fn<() => void>(() => second.node.events.publish(alarm('after')));
    const events = await client.events(['alarm'], onResumed);
    first.node.events.publish(alarm('before'));
    expect((await events.next()).value).toMatchObject({ code: 'before' });
    fault(first);
    second.become(LEADER);
    for await (const event of events) if (event.type === 'alarm' && event.code === 'after') break;
    expect(onResumed).toHaveBeenCalledOnce();
  },
);

it('ends a subscription with an error when no daemon takes over', async () => {
  const { first, client } = await pair({}, {}, 0.3);
  const events = await client.events(['block']);
  first.kill();
  await expect(events.next()).rejects.toMatchObject({ code: 'no_leader' });
});

it('ends the subscription of a client with one address when its daemon stops leading', async () => {
  const { first } = await pair();
  const events = await createClient({ url: first.url, token: TOKEN }).events(['alarm']);
  first.become(STANDBY);
  expect((await events.next()).value).toMatchObject({ code: 'not_leader', raised: true });
  await expect(events.next()).rejects.toThrow('this daemon no longer leads');
});

it('follows the feed at the next leader from where it was', async () => {
  const page = exampleOutput('feed');
  const { first, second, client } = await pair({
    feed: ({ after }) => (after === 0 ? Promise.resolve(page) : never()),
  });
  const feed = client.follow();
  for (const event of page.events) expect((await feed.next()).value).toEqual(event);
  const next = feed.next();
  await expect.poll(() => first.inputsOf('feed')).toHaveLength(2);
  first.kill();
  second.become(LEADER);
  await next;
  expect(second.inputsOf('feed')).toMatchObject([{ after: page.next }]);
});

it('repeats nothing after a stream of calls is closed', async () => {
  const { first, client } = await pair({ balance: never });
  const calls = await client.calls();
  const waiting = calls.balance();
  await expect.poll(() => first.inputsOf('balance')).toHaveLength(1);
  calls.close();
  await expect(waiting).rejects.toMatchObject({ code: 'stream_closed' });
  await expect(calls.balance()).rejects.toMatchObject({ code: 'stream_closed' });
  expect(first.inputsOf('balance')).toHaveLength(1);
});

it.each([
  [{ urls: [], token: TOKEN }, /at least one/],
  [{ urls: ['http://127.0.0.1:1', 'berlin-2:9738'], token: TOKEN }, /got "berlin-2:9738"/],
  [{ urls: ['http://127.0.0.1:1'] }, /token: expected one/],
  [{ urls: ['http://127.0.0.1:1'], token: TOKEN, takeoverSeconds: Number.NaN }, /takeoverSeconds/],
])('refuses the options %j at once', (options, message) => {
  expect(() => createClient(options)).toThrow(message);
});
