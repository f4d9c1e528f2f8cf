// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it, vi } from 'vitest';
import { madeUpCommitment } from '../../../../machines/tower/drill.ts';
import { encodeLndMessage } from '../../../../protocols/watchtower/lnd-messages.ts';
import { standingMessages } from '../../../../protocols/watchtower/own-messages.ts';
import { checkDelayMs } from '../../../../src/lightning/towers/check-times.ts';
import { drillCommitment, drillFailure } from '../../../../src/lightning/towers/own/drill.ts';
import { addStandings } from '../../../../src/lightning/towers/own/handshake.ts';
import { OwnTowerClient } from '../../../../src/lightning/towers/own/own-client.ts';
import { TowerKnowledge } from '../../../../src/lightning/towers/own/tower-knowledge.ts';
import {
  addressOf,
  channelWith,
  drilledOf,
  ownTower,
  PAYOUT_SCRIPT,
  towerClient,
} from '../../../harness/towers/fakes.ts';

const HOUR_MS = 3_600_000;
const { data } = channelWith();
const OTHER = { txid: new Uint8Array(32).fill(9), outputIndex: 0 };
const standing = (more = {}) => ({
  funding: data.funding,
  revocationBasepoint: data.local.revocationBasepoint,
  revocations: 3,
  ownRevocations: 3,
  isOpen: true,
  ...more,
});
const unknown = (more) => standing({ funding: OTHER, revocationBasepoint: data.remote.revocationBasepoint, ...more });
const refusal = () => [{ type: 'refused', reason: new TextEncoder().encode('no') }];
const typesOf = (messages) => messages.map(({ type }) => type);

describe("what the owner's tower knows", () => {
  function knowing(standings, live) {
    const client = towerClient(undefined, live);
    const knowledge = new TowerKnowledge(client.options);
    return { ...client, knowledge, excess: knowledge.compare(standings) };
  }

  it.each([
    ['nothing', [], [0, 0, 0], ['watch', 'cover'], 1],
    ['the same state', [standing()], [0, 1, 0], ['cover'], 0],
    ['fewer revocations of the peer', [standing({ revocations: 2 })], [0, 0, 0], ['cover'], 1],
    ['fewer revocations of ours', [standing({ ownRevocations: 2 })], [0, 0, 0], ['cover'], 1],
    ['more revocations of the peer', [standing({ revocations: 4 })], [1, 0, 0], ['cover'], 0],
    ['more revocations of ours', [standing({ ownRevocations: 4 })], [1, 0, 0], ['cover'], 0],
    [
      'more on another funding output',
      [standing(), standing({ funding: OTHER, revocations: 4 })],
      [1, 0, 0],
      ['cover'],
      0,
    ],
    ['an unknown open channel', [standing(), unknown()], [0, 1, 1], ['cover'], 0],
    ['an unknown closed channel', [standing(), unknown({ isOpen: false })], [0, 1, 0], ['cover'], 0],
    ['an unknown splice', [standing(), standing({ funding: OTHER })], [0, 1, 1], ['cover'], 0],
  ])('is compared with the disk if it is %s', (_, standings, counts, types, covers) => {
    const { knowledge, excess } = knowing(standings);
    expect([excess.outdated.length, excess.agreed.length, excess.unknown.length]).toEqual(counts);
    const { messages, confirm } = knowledge.batch();
    expect(typesOf(messages)).toEqual(types);
    expect(messages.at(-1).channels).toHaveLength(covers);
    expect(knowledge.lacksAny).toBe(covers > 0);
    confirm();
    expect(knowledge.lacksAny).toBe(false);
  });

  it('loses a funding output that a spliced channel no longer needs, and keeps the other', () => {
    const { knowledge, live } = knowing(
      [standing(), standing({ funding: OTHER })],
      [channelWith({ formerFundings: [] })],
    );
    expect(knowledge.lacksAny).toBe(true);
    const { messages, confirm } = knowledge.batch();
    expect(messages).toMatchObject([{ type: 'forget', funding: OTHER }, { channels: [] }]);
    confirm();
    expect([knowledge.lacksAny, knowledge.revocationsOf(live[0])]).toEqual([false, 3]);
  });

  it('loses a channel that has closed, also one that closed while the tower was offline', () => {
    const { knowledge, live, ended } = knowing([]);
    ended.push({ ...live.pop(), isEnded: true });
    live.push(channelWith({ local: data.remote, isRecovered: true }, { index: 1 }));
    expect(knowledge.compare([standing(), unknown({ funding: data.funding, revocations: 0 })]).unknown).toEqual([]);
    live.pop();
    expect(knowledge.lacks(ended[0])).toBe(true);
    knowledge.batch().confirm();
    expect(knowledge.lacks(ended[0])).toBe(false);
  });

  it('counts the revocations of the funding output that has the fewest', () => {
    const formerFundings = [{ funding: OTHER }];
    const { knowledge, live } = knowing(
      [standing(), standing({ funding: OTHER, revocations: 1 })],
      [channelWith({ formerFundings, confirmation: undefined })],
    );
    expect(knowledge.revocationsOf(live[0])).toBe(1);
  });

  it.each([{ isRecovered: true }, { fundingSpend: {} }])('gets no new channel with %j', (change) => {
    const { knowledge, live } = knowing([], [channelWith(change)]);
    expect([knowledge.lacksAny, knowledge.revocationsOf(live[0])]).toEqual([false, 0]);
  });

  it('may be at most 100,000 channels', () => {
    const standings = Array(99_999);
    expect(addStandings(standings, { channels: [standing()], isLast: true })).toBe(true);
    expect(() => addStandings(standings, { channels: [standing()] })).toThrow('too many channels');
  });
});

describe('a drill', () => {
  const commitment = madeUpCommitment(data, 0);

  it.each([
    [{ height: 498 }, 'passed'],
    [{ height: 497 }, 'at block 497'],
    [{ feeSat: 83n }, 'passed'],
    [{ feeSat: 82n }, 'pays 1.0 sat/vB'],
    [{ feeSat: 164_000n }, 'passed'],
    [{ feeSat: 164_001n }, 'pays 2000.0 sat/vB'],
    [{ change: (penalty) => penalty.addInput(OTHER.txid, 0) }, 'one input and one output'],
    [{ change: (penalty) => penalty.addOutput(PAYOUT_SCRIPT, 1n) }, 'one input and one output'],
    [{ change: ({ ins }) => (ins[0].index = 1) }, 'the wrong output'],
    [{ change: ({ ins }) => (ins[0].hash = OTHER.txid) }, 'the wrong output'],
    [{ change: ({ outs }) => (outs[0].script = new Uint8Array(22)) }, "this node's wallet"],
  ])('judges the penalty %#: %o', async (how, verdict) => {
    expect((await drillFailure(commitment, drilledOf(commitment, how), towerClient().options)) ?? 'passed').toContain(
      verdict,
    );
  });

  it('fails without a penalty that satisfies the script', async () => {
    const options = { ...towerClient().options, loadScriptVerifier: async () => () => 'EVAL_FALSE' };
    const failure = (change) => drillFailure(commitment, { ...drilledOf(commitment), ...change }, options);
    expect(await failure()).toContain('(EVAL_FALSE)');
    expect(await failure({ penalty: Uint8Array.of(1) })).toContain('not a transaction');
    expect(await failure({ penalty: new Uint8Array(), problem: Uint8Array.of(0x78) })).toBe('it says “x”');
  });

  it('draws the commitment from all revoked ones', () => {
    const made = drillCommitment(channelWith(), 3, { randomBytes: () => Uint8Array.of(0, 0, 0, 0, 1, 1) });
    expect(made.getId()).toBe(madeUpCommitment(data, 257 % 3).getId());
  });

  it.each([
    [undefined, HOUR_MS, 23 * HOUR_MS],
    [undefined, 25 * HOUR_MS, 0],
    [undefined, -HOUR_MS, 24 * HOUR_MS],
    ['failed', 1, HOUR_MS - 1],
  ])('is repeated after a day, or an hour after a failure (%s, %i ms ago)', (failure, ageMs, delayMs) => {
    expect(checkDelayMs({ atMs: 7, failure }, 7 + ageMs)).toBe(delayMs);
  });
});

describe("the link to the owner's tower", () => {
  function linked(prepare = () => {}) {
    const tower = ownTower();
    const client = towerClient(tower.serve);
    const store = { lastCheck: () => ({ atMs: client.clock.now() }), saveCheck: vi.fn() };
    const [onStatus, onAgreed] = [vi.fn(), vi.fn()];
    prepare({ tower, client, store });
    const link = new OwnTowerClient({
      ...client.options,
      tower: { id: 1, name: 'attic', address: addressOf(1) },
      store,
      onStatus,
      onAgreed,
    });
    return { ...client, client, tower, link, store, onStatus, onAgreed };
  }

  it('covers a channel once the tower has confirmed it, and until the channel moves on without the tower', async () => {
    const { link, tower, live, connections, onStatus } = linked();
    expect([link.status.state, link.covers(live[0])]).toEqual(['connecting', false]);
    await link.reach();
    expect(typesOf(tower.heard)).toEqual(['hello', 'watch', 'cover']);
    expect(link.status).toEqual({ state: 'covering', coveredAtMs: 1_000_000 });
    expect(link.covers(channelWith({ remoteRevocations: 4 }))).toBe(true);
    onStatus.mockClear();
    connections[0].handlers.onEnd('it hung up');
    expect(link.status).toMatchObject({ state: 'away', problem: 'it hung up' });
    expect(onStatus).toHaveBeenCalledOnce();
    expect([link.covers(live[0]), link.covers(channelWith({ remoteRevocations: 4 }))]).toEqual([true, false]);
  });

  it('does not count as covering before the first confirmation', async () => {
    const { link, pass } = linked(({ tower }) => (tower.replies.cover = () => []));
    await pass(9_999);
    expect(link.status.state).toBe('connecting');
    await pass(1);
    expect(link.status.state).toBe('away');
  });

  it.each([
    [498, undefined],
    [497, 'it is at block 497, and this node at 500'],
  ])('lets the tower be two blocks behind: %i', async (height, lag) => {
    const { link } = linked(({ tower }) => (tower.height = height));
    await link.reach();
    expect(link.status.lag).toBe(lag);
  });

  it('sends a change after 50 ms, and otherwise only heartbeats', async () => {
    const { link, tower, live, pass } = linked();
    await link.reach();
    link.changed(live[0]);
    await pass(29_000);
    expect(tower.count('cover')).toBe(1);
    link.changed((live[0] = channelWith({ localCommitmentNumber: 4 })));
    await pass(50);
    expect(tower.heard.at(-1).channels).toMatchObject([{ ownRevocations: 4 }]);
    await pass(30_000);
    expect(tower.count('cover')).toBe(3);
  });

  it('sends what changed while a batch was unanswered', async () => {
    const { tower, live, pass } = linked();
    tower.replies.watch = () => void (live[0] = channelWith({ localCommitmentNumber: 4 }));
    await pass(50);
    expect(tower.heard.at(-1).channels).toMatchObject([{ ownRevocations: 4 }]);
  });

  it.each([
    ['hello', refusal, 'refused', 'it says “no”'],
    ['hello', () => [{ type: 'covered', height: 1 }], 'away', 'it sent an unexpected covered'],
    ['cover', () => standingMessages([]), 'away', 'it sent an unexpected standing'],
  ])('disconnects at a bad answer to %s (%#)', async (type, reply, state, problem) => {
    const { link, connections, pass } = linked(({ tower }) => (tower.replies[type] = reply));
    await pass();
    expect(link.status).toMatchObject({ state, problem });
    expect(connections).toMatchObject([{ isClosed: true, signal: { aborted: true } }]);
    expect(await link.check()).toMatchObject({ channels: 0, failure: problem });
  });

  it("explains a tower that speaks lnd's protocol", async () => {
    const { link } = linked(({ client }) => (client.serve = () => [encodeLndMessage({ type: 'delete_session' })]));
    await link.reach();
    expect(link.status).toMatchObject({ state: 'refused', problem: expect.stringContaining('without --own') });
  });

  it('closes a connection that comes too late, and ignores its events', async () => {
    const late = Promise.withResolvers();
    const { link, client, connections, pass } = linked((parts) => (parts.client.dialling = late.promise));
    await pass(10_000);
    client.dialling = undefined;
    await link.reach();
    late.resolve();
    await pass();
    connections[1].handlers.onEnd('it hung up');
    expect(connections.map(({ isClosed }) => isClosed)).toEqual([false, true]);
    expect(link.status.state).toBe('covering');
  });

  it('reports possibly stale state once the whole list has come, until the link stops', async () => {
    const parts = [[standing({ revocations: 4 })], [unknown()]].map((channels, at) => ({
      type: 'standing',
      channels,
      isLast: at === 1,
    }));
    const { link, submitted, alarms, onAgreed } = linked(({ tower }) => (tower.replies.hello = () => parts));
    await link.reach();
    expect(submitted).toEqual([{ to: 'channel', channelIndex: 0, event: { type: 'outdated' } }]);
    expect(onAgreed.mock.calls).toEqual([[[]]]);
    expect([...alarms.keys()]).toEqual(['state_lost']);
    await link.stop();
    expect(alarms.size).toBe(0);
  });

  it('drills each channel with a revocation, and stores the result', async () => {
    const { link, tower, store, alarms } = linked();
    const check = await link.check();
    expect(check).toEqual({ atMs: 1_000_000, channels: 1, failure: undefined });
    expect([tower.count('drill'), alarms.size]).toEqual([1, 0]);
    expect(store.saveCheck.mock.calls).toEqual([[1, check]]);
  });

  it.each([{ remoteRevocations: 0, remoteSecrets: [] }, { fundingSpend: {} }])(
    'has nothing to drill with %j',
    async (change) => {
      const { link, live, store } = linked(({ tower }) => (tower.standings = [standing({ revocations: 0 })]));
      live[0] = channelWith(change);
      expect(await link.check()).toMatchObject({ channels: 0, failure: undefined });
      expect(store.saveCheck).not.toHaveBeenCalled();
    },
  );

  it('drills a new tower at once, and an hour after a failure', async () => {
    const { tower, store, pass } = linked((parts) => (parts.store.lastCheck = () => undefined));
    tower.replies.drill = () => [];
    await pass(10_000);
    expect(store.saveCheck.mock.lastCall[1].failure).toContain('it sent no penalty in time');
    await pass(HOUR_MS - 1);
    expect(tower.count('drill')).toBe(1);
    await pass(1);
    expect(tower.count('drill')).toBe(2);
  });

  const local = { ...data.local, revocationBasepoint: data.remote.revocationBasepoint };
  const secondChannel = () => channelWith({ channelIndex: 1, funding: OTHER, local }, { index: 1 });

  it.each([
    [
      'a funding output that the tower lacks',
      ({ live }) => (live[1].data.funding = { ...OTHER, outputIndex: 1 }),
      undefined,
    ],
    [
      'no connection',
      ({ connections }) => connections[0].handlers.onEnd('gone'),
      'the connection was lost during the check',
    ],
  ])('skips a channel that has %s when its turn in the drill comes', async (_, meanwhile, failure) => {
    const { link, tower, outcome } = linked(({ client }) => {
      client.live.push(secondChannel());
      client.options.loadScriptVerifier = async () => (meanwhile(client), () => undefined);
    });
    expect(await outcome(link.check())).toEqual({ atMs: 1_000_000, channels: 2, failure });
    expect(tower.count('drill')).toBe(1);
  });

  it.each([
    ['kept', [standing(), unknown()]],
    ['lost', []],
  ])('breaks off a drill with its connection, and repeats it if the tower has %s its data', async (_, standings) => {
    const { link, tower, connections, pass } = linked(({ client }) => client.live.push(secondChannel()));
    tower.replies.drill = () => [];
    const check = link.check();
    await pass();
    connections[0].handlers.onEnd('it hung up');
    expect(await check).toMatchObject({ channels: 2, failure: 'the connection was lost during the check' });
    Object.assign(tower, { replies: {}, standings });
    await pass(500);
    expect(tower.count('drill')).toBe(3);
  });

  it('sends the last change when it stops, and leaves no timer, connection or check behind', async () => {
    const { link, tower, live, clock, open, store, pass } = linked();
    tower.replies.drill = () => [];
    const check = link.check();
    await pass();
    live[0] = channelWith({ localCommitmentNumber: 4 });
    await link.stop();
    await check;
    expect(tower.heard.at(-1).channels).toMatchObject([{ ownRevocations: 4 }]);
    expect([clock.pending, open().length, store.saveCheck.mock.calls.length]).toEqual([0, 0, 0]);
  });

  it('has the tower forget its channels when it leaves', async () => {
    const { link, tower, open, connections } = linked();
    await link.reach();
    tower.replies.hello = () => [{ type: 'standing', channels: [], isLast: false }, ...standingMessages([standing()])];
    tower.heard.length = 0;
    expect(await link.leave()).toBe(true);
    expect(typesOf(tower.heard)).toEqual(['hello', 'forget', 'cover']);
    expect([open().length, connections[1].signal.aborted]).toEqual([0, true]);
  });

  it.each([
    ['is down', ({ client }) => (client.isDown = () => true)],
    ['refuses', ({ tower }) => (tower.replies.hello = refusal)],
    ['is silent', ({ tower }) => (tower.replies.hello = () => [])],
    [
      'disconnects',
      ({ tower, client }) => (tower.replies.cover = () => void client.connections.at(-1).handlers.onEnd('gone')),
    ],
  ])('leaves unconfirmed if the tower %s', async (_, prepare) => {
    const { link, outcome } = linked(prepare);
    expect(await outcome(link.leave())).toBe(false);
  });
});
