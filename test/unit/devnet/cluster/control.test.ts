// @module-tag long
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../../../src/api/errors.ts';
import { linkProfiles } from '../../../../src/devnet/link-shaping/shape.ts';
import {
  ask,
  Listener,
  mesh,
  post,
  refusalOf,
  rig,
  startRig,
  stopRig,
} from '../../../harness/cluster/control-server.ts';
import { eventually } from '../../../harness/patience.ts';

const statesIn = (answer: { body: unknown }): unknown =>
  (answer.body as { nodes: { name: string; state: string }[] }).nodes.map(({ name, state }) => `${name} ${state}`);

describe('a request that changes a cluster', () => {
  beforeAll(async () => void (await startRig()));
  afterAll(stopRig);

  const paths = ['/cluster/mesh', '/nodes/alice/v1/info'];
  it.each(paths)('is refused without the token: %s', async (path) => {
    const none = await ask('GET', path, { headers: { authorization: undefined } });
    expect([none.status, none.body.code, none.body.hint]).toEqual([
      401,
      'token_missing',
      expect.stringContaining('open the link'),
    ]);
    const nodes = await ask('GET', path, { headers: { authorization: `Bearer ${rig.alice.api.token}` } });
    expect([nodes.status, nodes.body.code]).toEqual([401, 'token_wrong']);
    const inQuery = await ask('GET', `${path}?token=${rig.server.token}`, { headers: { authorization: undefined } });
    expect(inQuery.status).toBe(401);
    expect(rig.alice.calls('getinfo')).toEqual([]);
  });

  it.each(paths)('is no foreign page, and none that reached this machine by another name: %s', async (path) => {
    expect((await ask('GET', path, { headers: { origin: 'http://evil.example' } })).body.code).toBe('forbidden_origin');
    expect((await ask('GET', path, { headers: { host: `evil.example:${rig.server.port}` } })).body.code).toBe(
      'forbidden_host',
    );
    // Another port of this machine is another origin: a node's own API, say.
    const other = await ask('GET', path, { headers: { origin: `http://127.0.0.1:${rig.alice.apiPort}` } });
    expect([other.status, other.headers['access-control-allow-origin']]).toEqual([403, undefined]);
    expect(rig.alice.calls('getinfo')).toEqual([]);
  });

  it("is accepted from the cluster's own page", async () => {
    const origin = `http://127.0.0.1:${rig.server.port}`;
    expect((await ask('GET', '/cluster/mesh', { headers: { origin } })).status).toBe(200);
    const { status, body, headers } = await ask('GET', '/dashboard.json', { headers: { authorization: undefined } });
    expect([status, body]).toEqual([200, { kind: 'cluster', version: '0.1.0' }]);
    expect(headers['content-security-policy']).toContain("default-src 'none'");
    expect(rig.server.link).toBe(`${origin}/#token=${rig.server.token}`);
  });
});

describe('the mesh', () => {
  beforeEach(async () => void (await startRig()));
  afterEach(stopRig);

  it('is returned with all its nodes and channels', async () => {
    expect(await mesh()).toEqual({
      phase: 'ready',
      nodes: [
        { name: 'alice', nodeId: rig.alice.id, state: 'up', apiPort: rig.alice.apiPort },
        { name: 'bob', nodeId: rig.bob.id, state: 'up', apiPort: rig.bob.apiPort },
      ],
      links: [{ a: 'alice', b: 'bob', isCut: false }],
      blockHeight: 100,
      chain: 'embedded',
      blockIntervalSeconds: 500,
      traffic: { perSecond: 0, succeeded: 0, failed: 0 },
    });
  });

  it('returns the result of each action', async () => {
    expect(statesIn(await post('/cluster/nodes/bob/kill'))).toEqual(['alice up', 'bob down']);
    expect(statesIn(await ask('POST', '/cluster/nodes/bob/restart'))).toEqual(['alice up', 'bob up']);
    expect(statesIn(await post('/cluster/nodes/bob/stop'))).toEqual(['alice up', 'bob down']);
    expect(rig.bob.commands).toEqual(['restart', 'kill', 'restart', 'stop']);
    expect((await post('/cluster/mine', { blocks: 7 })).body.blockHeight).toBe(107);
    expect(rig.mined).toEqual([7]);
  });

  it('says what keeps a node from starting', async () => {
    rig.bob.restart = () => Promise.reject(new ApiError('refused', 'process_failed', 'bob ended with exit status 1'));
    const { status, body } = await post('/cluster/nodes/bob/restart');
    expect([status, body]).toEqual([
      422,
      { code: 'process_failed', message: 'bob ended with exit status 1', details: {} },
    ]);
  });

  it('leaves alone what is not ready: payments that are to be checked to the msat', async () => {
    await stopRig();
    await startRig({ isReady: false });
    expect((await mesh()).phase).toBe('preparing');
    for (const [path, body] of [
      ['/cluster/nodes/bob/kill', {}],
      ['/cluster/links/cut', { a: 'alice', b: 'bob' }],
      ['/cluster/links/mend', { a: 'alice', b: 'bob' }],
      ['/cluster/mine', { blocks: 1 }],
      ['/cluster/traffic', { perSecond: 1 }],
      ['/nodes/alice/v1/wallet/addresses', {}],
    ] as const) {
      const { status, body: error } = await post(path, body);
      expect([path, status, error.code]).toEqual([path, 409, 'cluster_preparing']);
    }
    expect((await ask('DELETE', `/nodes/alice/v1/peers/${rig.bob.id}`)).status).toBe(409);
    expect((await ask('GET', '/nodes/alice/v1/info')).status).toBe(200);
    rig.control.setReady();
    expect((await post('/cluster/mine', { blocks: 1 })).body.phase).toBe('ready');
  });

  it('runs demo payments and counts them', async () => {
    expect((await post('/cluster/traffic', { perSecond: 100 })).body.traffic.perSecond).toBe(100);
    await eventually(async () => expect((await mesh()).traffic.succeeded).toBeGreaterThan(3));
    expect((await post('/cluster/traffic', { perSecond: 0 })).body.traffic).toMatchObject({ perSecond: 0, failed: 0 });
    expect([...rig.alice.calls('pay', 'keysend'), ...rig.bob.calls('pay', 'keysend')].length).toBeGreaterThan(3);
  });
});

describe('what is asked of a mesh', () => {
  beforeAll(async () => void (await startRig()));
  afterAll(stopRig);

  it.each([
    ['/cluster/nodes/nobody/kill', {}, 404, 'unknown_node'],
    ['/cluster/nodes/__proto__/kill', {}, 400, 'invalid_request'],
    ['/cluster/nodes/..%2Fbob/kill', {}, 400, 'invalid_request'],
    ['/cluster/nodes/bob/kill', { name: 'alice' }, 400, 'invalid_request'],
    ['/cluster/nodes/bob/kill', { force: true }, 400, 'invalid_request'],
    ['/cluster/nodes/bob/kill?x=1', {}, 400, 'invalid_request'],
    ['/cluster/nodes/bob/kill', [], 400, 'invalid_request'],
    ['/cluster/nodes/bob/explode', {}, 404, 'unknown_route'],
    ['/cluster/links/cut', { a: 'alice' }, 400, 'invalid_request'],
    ['/cluster/links/cut', { a: 'alice', b: 'alice' }, 400, 'invalid_request'],
    ['/cluster/links/cut', { a: 'alice', b: 'carol' }, 404, 'unknown_node'],
    ['/cluster/links/shape', { a: 'alice', b: 'bob', profile: 'moon' }, 400, 'invalid_request'],
    ['/cluster/links/shape', { a: 'alice', b: 'bob', stall: 5 }, 400, 'invalid_request'],
    ['/cluster/links/shape-all', { latency: 5 }, 400, 'invalid_request'],
    ['/cluster/links/partition', { groups: [['alice'], ['alice']] }, 400, 'invalid_request'],
    ['/cluster/links/partition', { groups: [['carol']] }, 404, 'unknown_node'],
    ['/cluster/links/mend', { a: ['alice'], b: 'bob' }, 400, 'invalid_request'],
    ['/cluster/mine', { blocks: 0 }, 400, 'invalid_request'],
    ['/cluster/mine', { blocks: 5_001 }, 400, 'invalid_request'],
    ['/cluster/mine', { blocks: 1.5 }, 400, 'invalid_request'],
    ['/cluster/mine', { blocks: 'one' }, 400, 'invalid_request'],
    ['/cluster/mine', {}, 400, 'invalid_request'],
    ['/cluster/traffic', { perSecond: -1 }, 400, 'invalid_request'],
    ['/cluster/traffic', { perSecond: 101 }, 400, 'invalid_request'],
    ['/cluster/traffic', { perSecond: null }, 400, 'invalid_request'],
  ])('refuses %s with %j', async (path, body, status, code) => {
    const before = await mesh();
    const answer = await post(path, body);
    expect([answer.status, answer.body.code]).toEqual([status, code]);
    expect(await mesh()).toEqual(before);
  });
});

describe('a link', () => {
  const both = { a: 'alice', b: 'bob' };
  const isCut = (answer: { body: { links: { isCut: boolean }[] } }): unknown =>
    answer.body.links.map((link) => link.isCut);
  beforeEach(async () => void (await startRig()));
  afterEach(stopRig);

  it('that is mended is connected again, once', async () => {
    expect(isCut(await post('/cluster/links/cut', both))).toEqual([true]);
    expect(rig.alice.calls('connect')).toEqual([]);
    expect(isCut(await post('/cluster/links/mend', { a: 'bob', b: 'alice' }))).toEqual([false]);
    expect(rig.alice.calls('connect')).toEqual([{ nodeId: rig.bob.id, address: rig.bob.address }]);
    await post('/cluster/links/mend', both);
    expect(rig.alice.calls('connect')).toHaveLength(1);
  });

  it('is cut and mended while an end is down, and stays so over a restart', async () => {
    await post('/cluster/nodes/bob/kill');
    await post('/cluster/links/cut', both);
    await post('/cluster/nodes/bob/restart');
    expect((await mesh()).links).toEqual([{ ...both, isCut: true }]);
    await post('/cluster/nodes/bob/kill');
    expect(isCut(await post('/cluster/links/mend', both))).toEqual([false]);
    expect(rig.alice.calls('connect')).toEqual([]);
  });

  it('is cut and mended in the order in which it was asked', async () => {
    const answers = await Promise.all(
      ['cut', 'mend', 'cut', 'mend', 'cut'].map((what) => post(`/cluster/links/${what}`, both)),
    );
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
    expect(isCut({ body: await mesh() })).toEqual([true]);
  });

  it('keeps its shape through a one-way cut and a partition', async () => {
    await post('/cluster/links/shape-all', { profile: 'lan' });
    await post('/cluster/links/shape', { ...both, profile: 'tor', latencyMs: 900 });
    await post('/cluster/links/cut', { a: 'bob', b: 'alice', oneWay: true });
    await post('/cluster/links/partition', { groups: [['bob']] });
    const shape = { ...linkProfiles.tor, latencyMs: 900 };
    expect((await mesh()).links).toEqual([{ ...both, isCut: true, muted: ['bob'], shape }]);
    await post('/cluster/links/heal');
    const { links, allLinks } = await mesh();
    expect([links, allLinks]).toEqual([[{ ...both, isCut: false, shape }], linkProfiles.lan]);
  });

  it('that cannot be mended is reported with the reason', async () => {
    await stopRig();
    const refuse = (): never => {
      throw new ApiError('unavailable', 'peer_unreachable', 'nobody there');
    };
    await startRig({ overrides: { connect: refuse } });
    await post('/cluster/links/cut', both);
    const { status, body } = await post('/cluster/links/mend', both);
    expect([status, body.code]).toEqual([503, 'peer_unreachable']);
  });
});

describe('a stream', () => {
  beforeAll(async () => void (await startRig()));
  afterAll(stopRig);

  it.each([
    ['without a token', '/cluster/events', ['runnel'], 401],
    ["with a node's token", '/cluster/events', ['runnel', `token.${'a1'.repeat(32)}`], 401],
    ['elsewhere', '/cluster/mesh', undefined, 404],
    ["as a node's", '/nodes/alice/v1/events', undefined, 404],
    ['with a query', '/cluster/events?types=block', undefined, 400],
  ])('is refused %s', async (_, path, protocols, status) => {
    expect(await refusalOf(new Listener(path, protocols))).toBe(status);
  });

  it('says that it wants an upgrade', async () => {
    expect((await ask('GET', '/cluster/events')).body.code).toBe('upgrade_required');
  });
});

describe('the stream', () => {
  beforeEach(async () => void (await startRig()));
  afterEach(stopRig);
  const block = (height: number) => ({ type: 'block', timeMs: 1, height, hash: '00'.repeat(32) }) as const;

  /** A node tells each time in ISO 8601 as well. */
  const told = <Event extends { readonly timeMs: number }>(event: Event): object => ({
    ...event,
    timeIso: new Date(event.timeMs).toISOString(),
  });

  it('begins with the mesh, and tells the events of every node as it told them, with amounts as text', async () => {
    const listener = await Listener.open();
    // The change to 'ready' is told with a delay, so a second mesh may follow at once.
    await eventually(() => expect(listener.meshes[0]).toBeDefined());
    expect(listener.meshes[0]).toMatchObject({ links: [{ a: 'alice', b: 'bob' }] });
    const payment = {
      type: 'payment',
      timeMs: 2,
      paymentHash: '11'.repeat(32),
      status: 'succeeded',
      attempt: 1,
    } as const;
    await eventually(() => {
      // Until the server listens to them.
      rig.alice.fake.events.publish({ ...payment, amountMsat: 5n, feeMsat: 1n });
      rig.bob.fake.events.publish(block(107));
      expect(listener.events).toEqual(
        expect.arrayContaining([
          { node: 'alice', event: told({ ...payment, amountMsat: '5', feeMsat: '1' }) },
          { node: 'bob', event: told(block(107)) },
        ]),
      );
    });
  });

  it('tells the mesh when it changes, and only then', async () => {
    const listener = await Listener.open();
    await rig.bob.kill();
    await eventually(() => expect(listener.meshes.at(-1)?.nodes[1]?.state).toBe('down'));
    await rig.bob.restart();
    await eventually(() =>
      expect(listener.meshes.at(-1)?.nodes[1]).toMatchObject({ state: 'up', apiPort: rig.bob.apiPort }),
    );
    await post('/cluster/links/cut', { a: 'alice', b: 'bob' });
    await eventually(() => expect(listener.meshes.at(-1)?.links[0]?.isCut).toBe(true));
    await post('/cluster/mine', { blocks: 2 });
    await eventually(() => expect(listener.meshes.at(-1)?.blockHeight).toBe(102));
    const told = listener.meshes.map((told) => JSON.stringify(told));
    expect(new Set(told).size).toBe(told.length);
  });

  it('follows a node that is restarted: what it tells after it is said to be up is heard', async () => {
    const listener = await Listener.open();
    await rig.bob.kill();
    await eventually(() => expect(listener.meshes.at(-1)?.nodes[1]?.state).toBe('down'));
    await rig.bob.restart();
    await eventually(() => expect(listener.meshes.at(-1)?.nodes[1]?.state).toBe('up'));
    rig.bob.fake.events.publish(block(200));
    rig.alice.fake.events.publish(block(201));
    await eventually(() =>
      expect(listener.events).toEqual([
        { node: 'bob', event: told(block(200)) },
        { node: 'alice', event: told(block(201)) },
      ]),
    );
  });

  it('takes no messages', async () => {
    const listener = await Listener.open();
    listener.socket.send('{"kill":"bob"}');
    expect(await listener.closed).toBe(1008);
  });

  it('leaves behind whoever reads too slowly, and goes on for the others', async () => {
    const [slow, quick] = [await Listener.open(), await Listener.open()];
    slow.socket.pause();
    const message = 'x'.repeat(10_000);
    let told = 0;
    const tell = async (): Promise<void> => {
      for (let index = 0; index < 100; index++) {
        rig.alice.fake.events.publish({ type: 'alarm', timeMs: told++, code: 'loud', message, raised: true });
      }
      // On a busy machine the quick listener would fall behind too.
      await eventually(() => expect(quick.events.length).toBeGreaterThanOrEqual(told));
    };
    for (let round = 0; round < 200 && !rig.log.includes('read too slowly'); round++) await tell();
    expect(rig.log).toContain('read too slowly');
    await tell();
    slow.socket.resume();
    expect(await slow.closed).toBe(1013);
    expect(quick.socket.readyState).toBe(quick.socket.OPEN);
  });

  it('ends with the cluster', async () => {
    const listener = await Listener.open();
    await rig.server.close();
    expect(await listener.closed).toBe(1001);
  });
});
