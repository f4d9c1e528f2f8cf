// @module-tag long
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ControlMessage } from '../../../../src/devnet/cluster/control/contract.ts';
import type { Playground, PlaygroundMesh, Progress, Step } from '../../../../src/devnet/playground/contract.ts';
import { MAX_HEIGHT, MAX_NODES, MAX_STEPS, MAX_TEXT, MAX_TIMERS } from '../../../../src/devnet/playground/limits.ts';
import { startPlayground } from '../../../../src/devnet/playground/playground.ts';
import { World } from '../../../../src/devnet/playground/world.ts';
import { contract, methodNames } from '../../../../src/features/all/contract.ts';

const started: Playground[] = [];

afterEach(async () => {
  vi.useRealTimers();
  await Promise.all(started.splice(0).map((playground) => playground.stop()));
});

async function visit(steps?: readonly Step[]) {
  const heard = {
    steps: [] as readonly Step[],
    warnings: [] as string[],
    progress: [] as Progress[],
    messages: [] as ControlMessage[],
  };
  const playground = await startPlayground({
    seed: 'class',
    steps: steps && JSON.parse(JSON.stringify(steps)),
    onSteps: (all) => (heard.steps = all),
    onWarning: (text) => heard.warnings.push(text),
    onProgress: (progress) => heard.progress.push(progress),
    onMessage: (message) => heard.messages.push(message),
  });
  started.push(playground);
  const ask = async (method: string, path: string, body?: object) => {
    const { status, text } = await playground.request({ method, path, body: JSON.stringify(body) });
    expect(status, `${path}: ${text}`).toBe(200);
    return JSON.parse(text);
  };
  const get = (path: string) => ask('GET', path);
  const post = (path: string, body = {}) => ask('POST', path, body);
  const mesh = (): Promise<PlaygroundMesh> => get('/cluster/mesh');
  return { ...playground, heard, ask, get, post, mesh };
}
type Visit = Awaited<ReturnType<typeof visit>>;

async function situationOf({ get, mesh }: Visit): Promise<unknown[]> {
  const shown = await mesh();
  const facts: unknown[] = [shown];
  for (const { name } of shown.nodes.filter(({ state }) => state === 'up')) {
    const api = `/nodes/${name}/v1`;
    for (const list of ['channels', 'balance', 'payments', 'invoices']) facts.push(await get(`${api}/${list}`));
    for (const { channelId } of (await get(`${api}/channels`)).channels)
      facts.push(await get(`${api}/channels/${channelId}/audit`), await get(`${api}/channels/${channelId}/journal`));
  }
  return facts;
}

/** Calls each method of alice's API that reads. Those that need more input than this refuse. */
async function readAll({ get, post, mesh, request }: Visit): Promise<void> {
  const api = '/nodes/alice/v1';
  const [{ channelId }] = (await get(`${api}/channels`)).channels;
  const [{ paymentHash }] = (await get(`${api}/payments`)).payments;
  const fields: Record<string, string> = { channel: channelId, paymentHash };
  const paths = methodNames
    .flatMap((name) => (contract[name].http.method === 'GET' ? contract[name].http.path : []))
    .map((path) => `/nodes/alice${path.replace(/\{(\w+)\}/g, (_, field: string) => fields[field] ?? '1')}`);
  const route = `${api}/route?nodeId=${(await mesh()).nodes[3]?.nodeId}&amountMsat=5000`;
  for (const path of [...paths, route, '/cluster/chain', '/cluster/topology/yaml'])
    await request({ method: 'GET', path });
  await post(`${api}/backup/verify`, { backup: (await get(`${api}/backup`)).backup });
}

const firstPayment = ({ get }: Visit) =>
  expect.poll(async () => (await get('/nodes/alice/v1/payments')).payments[0]?.status).toBe('succeeded');

describe('the playground', () => {
  it('plays the lesson on liquidity again after its shop was removed, and replays that', async () => {
    const { ask, post, mesh, heard } = await visit();
    for (const shop of ['shop', 'shop2']) {
      await post('/cluster/lessons/liquidity/play', { stepSeconds: 0 });
      await expect.poll(async () => (await mesh()).lesson?.state).toMatch(/done|failed/);
      expect((await mesh()).lesson?.failure).toBeUndefined();
      await ask('DELETE', `/cluster/nodes/${shop}`);
    }
    expect((await visit(heard.steps)).heard.warnings).toEqual([]);
  });

  it('replays a visit on another day, without its delays and reads, up to a paused message in a lesson', async () => {
    const author = await visit();
    const { post, mesh, heard } = author;
    await firstPayment(author);
    await post('/cluster/links/shape', { a: 'bob', b: 'carol', latencyMs: 10, jitterMs: 5 });
    await post('/cluster/traffic', { perSecond: 3 });
    await expect.poll(async () => (await mesh()).traffic.succeeded).toBeGreaterThan(0);
    await readAll(author);
    await post('/cluster/traffic', { perSecond: 0 });
    await sleep(300);
    await post('/cluster/nodes/dave/kill');
    await post('/cluster/nodes/dave/restart');
    await Promise.all([post('/cluster/nodes', { name: 'erin', channels: [['erin', 'dave']] }), readAll(author)]);
    await post('/cluster/lessons/cheat/play', { stepSeconds: 600 });
    await expect.poll(async () => (await mesh()).lesson?.steps).toHaveLength(1);
    await post('/cluster/messages/pause');
    await post('/cluster/lesson/next');
    const step = async () => (await post('/cluster/messages/step')).messages.last;
    await expect.poll(step).toEqual({ from: 'alice', to: 'bob', type: 'commitment_signed' });
    expect((await mesh()).messages.waiting).toContainEqual({ from: 'bob', to: 'alice', type: 'revoke_and_ack' });
    expect(heard.steps.filter(({ path }) => path?.startsWith('/nodes/'))).toEqual([]);
    expect(heard.messages).toContainEqual({ node: 'erin', event: expect.objectContaining({ type: 'block' }) });

    vi.setSystemTime(Date.now() + 400 * 86_400_000);
    const reader = await visit(heard.steps);
    expect(await situationOf(reader)).toEqual(await situationOf(author));
    expect(reader.heard.progress.at(-1)).toMatchObject({ done: heard.steps.length - 1, total: heard.steps.length });

    await reader.post('/cluster/messages/resume');
    expect(reader.heard.steps.slice(0, -2)).toEqual(heard.steps.slice(0, -1));
    const next = async () => (await reader.post('/cluster/lesson/next')).lesson.steps[3]?.title;
    await expect.poll(next).toBe('bob punishes');
    expect([...heard.warnings, ...reader.heard.warnings]).toEqual([]);
  });

  it('says after which step a changed link goes another way', async () => {
    const { post, heard } = await visit();
    for (const blocks of [1, 2, 3]) await post('/cluster/mine', { blocks });
    const reader = await visit(
      heard.steps.map((step, index) => (index === 1 ? { ...step, body: '{"blocks":4}' } : step)),
    );
    expect(reader.heard.warnings).toEqual([expect.stringContaining('The outcome differs after step 2')]);
  });

  it('loses paused messages with their link, and refuses what it cannot do', async () => {
    const visitor = await visit();
    const { post, mesh, request, stop } = visitor;
    await post('/cluster/messages/pause');
    expect((await mesh()).messages.waiting).toContainEqual({ from: 'alice', to: 'bob', type: 'update_add_htlc' });
    expect((await post('/cluster/links/cut', { a: 'alice', b: 'bob' })).messages.waiting).toEqual([]);
    await post('/cluster/links/heal');
    const codeOf = async (path: string, body = '{}') =>
      JSON.parse((await request({ method: 'POST', path, body })).text).code;
    expect(await codeOf('/cluster/lessons/payment/play')).toBe('messages_paused');
    await post('/cluster/messages/resume');
    await firstPayment(visitor);

    await post('/cluster/nodes/dave/stop');
    expect(await codeOf('/nodes/dave/v1/invoices')).toBe('node_down');
    expect(await codeOf('/nodes/zoe/v1/invoices')).toBe('unknown_node');
    expect(await codeOf('/nodes/%/v1/invoices')).toBe('invalid_request');
    expect(await codeOf('/nodes/bob/v1/webhooks')).toBe('not_in_playground');
    expect(await codeOf('/cluster/warp', '{"by":"1 day"}')).toBe('not_in_playground');
    expect(await codeOf('/cluster/nodes', '{"name":"zoe","implementation":"lnd"}')).toBe('not_in_playground');
    expect(await codeOf('/cluster/mine', '{')).toBe('invalid_request');
    expect(await codeOf('/cluster/mine', ' '.repeat(MAX_TEXT + 1))).toBe('request_too_large');
    await stop();
    expect(await codeOf('/cluster/mine')).toBe('playground_stopped');
  });

  it('refuses nodes and blocks above its limits', async () => {
    const world = new World('1', { onMessages() {}, onError() {} });
    for (let count = 0; count < MAX_NODES; count++) world.simulation.add(`node${count}`);
    await expect(world.add({ name: 'zoe' })).rejects.toThrow('at most 20 nodes');
    await expect(world.rpc.call('generatetoaddress', [MAX_HEIGHT])).rejects.toThrow('at most 20000 blocks');
    world.stop();
  });

  it.each([
    ['no list of steps', { at: 1 }],
    ['step 2 is damaged', [{ at: 1 }, { at: 2, method: 'POST' }]],
    ['step 2 is earlier', [{ at: 2 }, { at: 1 }]],
    ['beyond the limit', [{ at: MAX_TIMERS + 1 }]],
    ['the limit is 2000', Array.from({ length: MAX_STEPS + 1 }, () => ({ at: 1 }))],
  ])('refuses a link before it starts a node: %s', async (why, steps) => {
    const onProgress = vi.fn();
    await expect(startPlayground({ seed: '1', steps, onProgress })).rejects.toThrow(why);
    expect(onProgress).not.toHaveBeenCalled();
  });
});
