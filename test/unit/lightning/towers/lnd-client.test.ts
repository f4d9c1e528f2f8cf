// @module-tag long
// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it, vi } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { TOWER_FEATURES } from '../../../../protocols/watchtower/lnd-messages.ts';
import { encodeOwnMessage } from '../../../../protocols/watchtower/own-messages.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { LndTowerClient } from '../../../../src/lightning/towers/lnd/lnd-client.ts';
import { RevokedStates } from '../../../../src/lightning/towers/lnd/revoked-states.ts';
import { SessionStore } from '../../../../src/lightning/towers/lnd/session-store.ts';
import { TowerStore } from '../../../../src/lightning/towers/tower-store.ts';
import { REGTEST_CHAIN_HASH } from '../../../harness/channel/pair.ts';
import {
  addressOf,
  channelWith,
  created,
  lndTower,
  revokingChannel,
  towerClient,
} from '../../../harness/towers/fakes.ts';

const [HIGH, LOW] = [25_000, 2_500];
const HOUR_MS = 3_600_000;
const stateAt = (feeratePerKw, more) => ({
  commitmentNumber: 0,
  txid: new Uint8Array(32),
  outputIndex: 0,
  amountSat: 500_000n,
  feeratePerKw,
  ...more,
});

/** The tower was added before the channel had revoked a commitment. */
function setUp(minGainSat = 0n) {
  const tower = lndTower();
  const client = towerClient(tower.serve);
  const { options, clock } = client;
  const store = new TowerStore(options.database);
  const record = store.add({ name: 'attic', address: addressOf(1), isOwn: false });
  const parts = {
    ...client,
    client,
    tower,
    store,
    onStatus: vi.fn(),
    onQueued: vi.fn((feerate) => parts.link?.queued(feerate)),
  };
  const revoked = new RevokedStates({ ...options, minGainSat, isWanted: () => true, onQueued: parts.onQueued });
  const sessions = new SessionStore(options.database, revoked.store, record.id, []);
  const numbers = () => tower.heard.flatMap(({ sequenceNumber }) => sequenceNumber ?? []);
  return Object.assign(parts, {
    revoked,
    sessions,
    numbers,
    start: () =>
      (parts.link = new LndTowerClient({ ...options, tower: record, store, onStatus: parts.onStatus }, revoked)),
    waiting: (feerate = HIGH) => revoked.store.next(feerate, 0, 1_000).length,
    queue(count, feerate = HIGH, channelIndex = 0) {
      for (let i = 0; i < count; i++) revoked.store.queue(channelIndex, stateAt(feerate), clock.now());
      parts.link?.queued(feerate);
    },
    /** Makes a session in which the tower has confirmed so many updates, and has `atTower`. */
    used(applied, { atTower = applied, isOpen = false, channelIndex = 0, feerate = HIGH } = {}) {
      const added = sessions.add(feerate, options.randomBytes(32));
      const session = sessions.confirm(sessions.number(added, [{ id: 0, channelIndex }]), applied);
      if (!isOpen) sessions.close(session);
      if (atTower > 0) tower.sessions.set(hexOf(secp256k1.publicKey(session.secretKey)), atTower);
      return session;
    },
  });
}

describe('the sessions', () => {
  it('begin with one at the highest feerate, and others come only with states', async () => {
    const { start, tower, queue, pass, open, onStatus } = setUp();
    const link = start();
    expect(link.status.state).toBe('connecting');
    await pass();
    expect(tower.heard).toMatchObject([
      { type: 'init' },
      { type: 'create_session', blobType: 6, maxUpdates: 1_024, feeratePerKw: HIGH },
    ]);
    expect([link.status, open()]).toEqual([{ state: 'covering', coveredAtMs: 1_000_000 }, []]);
    expect(onStatus).toHaveBeenCalled();
    await pass(5);
    queue(1, LOW);
    await pass();
    expect(tower.heard.slice(3)).toMatchObject([
      { feeratePerKw: LOW },
      { type: 'init' },
      { sequenceNumber: 1, lastApplied: 0, isComplete: false },
    ]);
    expect(link.status.coveredAtMs).toBe(1_000_005);
  });

  it('take portions of 32, and a state is deleted once its whole portion is confirmed', async () => {
    const { start, tower, queue, waiting, pass, sessions, open } = setUp();
    queue(65);
    const link = start();
    await pass();
    expect([tower.count('state_update'), waiting(), sessions.open(HIGH).applied]).toEqual([64, 1, 64]);
    await pass(100);
    expect([waiting(), open().length, link.status.coveredAtMs]).toEqual([0, 1, 1_000_100]);
    expect(tower.heard.at(-1)).toMatchObject({ sequenceNumber: 65, lastApplied: 64 });
    await pass(10_000);
    expect(open()).toEqual([]);
  });

  it('end with update 1,024', async () => {
    const { start, queue, used, pass, numbers } = setUp();
    used(1_022, { isOpen: true });
    queue(3);
    start();
    await pass(100);
    expect(numbers()).toEqual([1_023, 1_024, 1]);
  });

  it('resume after the last update that the tower stored without a reply', async () => {
    const { start, tower, queue, waiting, pass, numbers } = setUp();
    tower.replies.state_update = (update, key, store) => (update.sequenceNumber <= 2 && store(update, key), []);
    queue(3);
    const link = start();
    await pass(10_000);
    expect([link.status.state, waiting()]).toEqual(['away', 3]);
    tower.replies = {};
    await pass(500);
    expect([numbers(), waiting(), link.status.state]).toEqual([[1, 2, 3, 3], 0, 'covering']);
  });

  it('skip no state behind one of a closed channel, and wait until that is deleted', async () => {
    const { start, queue, pass, numbers, revoked } = setUp();
    for (const channelIndex of [0, 7, 0]) queue(1, HIGH, channelIndex);
    const link = start();
    await pass(300);
    expect([numbers(), link.status.state]).toEqual([[1], 'covering']);
    revoked.tidy();
    await pass(200);
    expect(numbers()).toEqual([1, 2]);
  });

  const init = (more) => ({ type: 'init', features: TOWER_FEATURES, chainHash: REGTEST_CHAIN_HASH, ...more });
  const updated = (code, lastApplied) => ({ type: 'state_update_reply', code, lastApplied });
  it.each([
    ['init', init({ chainHash: new Uint8Array(32) }), 'refused', 'a different network'],
    ['init', init({ features: Uint8Array.of(0x40) }), 'refused', 'demands a feature'],
    ['init', created(0), 'away', 'unexpected create_session_reply'],
    ['init', { type: 'error', code: 50, data: new Uint8Array() }, 'refused', '(code 50)'],
    ['init', encodeOwnMessage({ type: 'refused', reason: Uint8Array.of(0x78) }), 'refused', 'it says “x”'],
    ['init', encodeOwnMessage({ type: 'covered', height: 1 }), 'refused', "does not speak lnd's"],
    ['create_session', updated(0, 0), 'away', 'unexpected state_update_reply'],
    ['create_session', created(63), 'refused', 'feerate'],
    ['create_session', created(60, 1), 'away', 'it has 1 updates of a session, but this node sent 0'],
    ['state_update', created(0), 'away', 'sent an unexpected'],
    ['state_update', updated(71, 1), 'refused', 'session is full'],
    ['state_update', updated(0, 2), 'refused', 'confirms update 2 instead of 1'],
  ])('keep their states at a bad answer to %s (%#)', async (type, reply, state, problem) => {
    const { start, tower, queue, waiting, pass, open, connections } = setUp();
    tower.replies[type] = () => [reply];
    queue(1);
    const link = start();
    await pass();
    expect(link.status).toMatchObject({ state, problem: expect.stringContaining(problem) });
    expect([waiting(), open(), connections.at(-1).signal.aborted]).toEqual([1, [], true]);
  });

  it('take no reply to an update that was not sent', async () => {
    const { start, tower, queue, pass, sessions } = setUp();
    tower.replies.state_update = () => [updated(0, 1), updated(0, 2)];
    queue(1);
    start();
    await pass();
    expect(sessions.open(HIGH).applied).toBe(1);
  });

  it('close a connection that comes after its timeout, and ignore its end', async () => {
    const { start, client, pass, connections, tower } = setUp();
    const late = Promise.withResolvers();
    client.dialling = late.promise;
    const link = start();
    await pass(10_000);
    late.resolve();
    await pass();
    connections[0].handlers.onEnd('gone');
    expect([tower.heard, link.status.problem]).toEqual([[], 'it has not answered within 10 s']);
  });

  it('go on later if the disk fails', async () => {
    const { start, queue, waiting, pass, options } = setUp();
    queue(1);
    const link = start();
    vi.spyOn(options.database, 'transaction').mockImplementationOnce(() => {
      throw new Error('disk full');
    });
    await pass();
    expect(link.status.problem).toBe('this node could not send to it: disk full');
    await pass(500);
    expect(waiting()).toBe(0);
  });

  it.each([
    ['it is unused', () => {}, 'covering'],
    ['its channels have closed', ({ used }) => used(1, { isOpen: true, feerate: LOW, channelIndex: 7 }), 'covering'],
    ['it has an update of an open channel', ({ used }) => used(1, { isOpen: true, feerate: LOW }), 'refused'],
  ])('on demand are kept without states only for an open channel: %s', async (_, prepare, state) => {
    const parts = setUp();
    const { start, tower, queue, revoked, pass } = parts;
    prepare(parts);
    tower.replies.create_session = ({ feeratePerKw }) => [created(feeratePerKw === LOW ? 40 : 0)];
    queue(1, LOW, 7);
    const link = start();
    await pass();
    expect(link.status.state).toBe('refused');
    revoked.tidy();
    await pass(100);
    expect(link.status.state).toBe(state);
  });

  it('that the tower knows further than the disk are kept until the tower is removed', async () => {
    const { start, used, pass, outcome, tower, sessions } = setUp();
    const { id } = used(1, { atTower: 2, isOpen: true, channelIndex: 7 });
    const link = start();
    await pass(500);
    await outcome(link.check());
    expect([tower.count('delete_session'), sessions.open(HIGH).id]).toEqual([0, id + 1]);
    expect([await outcome(link.leave()), tower.sessions.size, sessions.all(9)]).toEqual([true, 0, []]);
    expect(link.gaps.lostChannels).toBe(1);
  });

  it('are deleted when all of their channels have closed', async () => {
    const { start, used, pass, tower, live } = setUp();
    used(1, { isOpen: true });
    used(1);
    const link = start();
    await pass();
    const channel = live.pop();
    link.changed(channel);
    link.changed(channelWith({ remoteRevocations: 0 }, { isEnded: true }));
    await pass(1_000);
    expect(tower.sessions.size).toBe(2);
    link.changed({ ...channel, isEnded: true });
    await pass(399);
    expect(tower.sessions.size).toBe(1);
    await pass(1);
    expect(tower.sessions.size).toBe(0);
  });

  it.each([
    ['cannot delete now', [{ type: 'delete_session_reply', code: 40 }], false],
    ['answers out of turn', [created(0)], false],
    ['is silent', [], false],
    ['knows none', [{ type: 'delete_session_reply', code: 80 }], true],
  ])('count as deleted or not when the tower %s', async (_, replies, isTold) => {
    const { start, used, tower, outcome, clock, open, sessions } = setUp();
    used(1);
    tower.replies.delete_session = () => replies;
    expect(await outcome(start().leave())).toBe(isTold);
    expect([sessions.all(9).length, clock.pending, open()]).toEqual([isTold ? 0 : 2, 0, []]);
  });

  it('are deleted for at most 25 s', async () => {
    const { start, used, outcome, clock } = setUp();
    for (let i = 0; i < 125; i++) used(1, { atTower: 0 });
    expect([await outcome(start().leave()), clock.now(), clock.pending]).toEqual([false, 1_025_000, 0]);
  });

  it.each([
    [false, 0, 100],
    [true, 1, 5_000],
  ])('send their last states for at most 5 s at a stop (silent: %s)', async (isSilent, left, ms) => {
    const { start, queue, waiting, tower, pass, outcome, clock, open } = setUp();
    const link = start();
    await pass();
    if (isSilent) tower.replies.state_update = () => [];
    queue(1);
    await outcome(link.stop());
    expect([waiting(), clock.now(), clock.pending, open()]).toEqual([left, 1_000_000 + ms, 0, []]);
  });
});

describe('the cover of a channel', () => {
  it('lacks the states before the tower was added, and those of a channel from a backup', () => {
    const { start, live, options, revoked, store } = setUp();
    const link = start();
    expect([link.covers(live[0]), link.covers(channelWith({ isRecovered: true }))]).toEqual([true, false]);
    live.push(
      channelWith({ remoteRevocations: 0 }, { index: 1 }),
      channelWith({}, { index: 2 }),
      channelWith({}, { index: 3 }),
    );
    const tower = store.add({ name: 'late', address: addressOf(2), isOwn: false });
    const late = new LndTowerClient({ ...options, tower, store, onStatus() {} }, revoked);
    live.pop();
    expect(live.map((channel) => late.covers(channel))).toEqual([false, true, false]);
    revoked.store.noteMissed(1);
    expect(late.gaps).toEqual({ earlierStates: 6, earlierChannels: 2, lostChannels: 1 });
  });

  it.each([
    [32, 9_999, undefined],
    [33, 0, 'it lacks more than 32 states'],
    [1, 10_000, 'it lacks states of the last 10 s'],
  ])('allows for a backlog of %i states that is %i ms old: %s', async (count, ageMs, lag) => {
    const { start, revoked, live, pass, clock } = setUp();
    const link = start();
    await pass();
    for (let i = 0; i < count; i++) revoked.store.queue(0, stateAt(HIGH), clock.now() - ageMs);
    expect(link.status).toEqual({ state: 'covering', lag, coveredAtMs: clock.now() - ageMs });
    expect([link.covers(live[0]), link.covers(channelWith({}, { index: 1 }))]).toEqual([lag === undefined, true]);
  });

  it('ends with the first state that an offline tower lacks', async () => {
    const { start, client, queue, live, pass } = setUp();
    client.isDown = () => true;
    const link = start();
    await pass();
    expect(link.covers(live[0])).toBe(true);
    queue(1);
    expect(link.covers(live[0])).toBe(false);
    expect(await link.check()).toMatchObject({ channels: 0, failure: 'it is down' });
  });

  it('is restored if the tower loses states that the node still has', async () => {
    const { start, queue, pass, tower, numbers, options, revoked, store, live } = setUp();
    const slow = store.add({ name: 'slow', address: addressOf(2), isOwn: false });
    expect(new SessionStore(options.database, revoked.store, slow.id, []).cursor(HIGH)).toBe(0);
    queue(2);
    const link = start();
    await pass();
    tower.sessions.clear();
    await link.reach();
    expect(link.status.problem).toBe('it has 0 updates of a session, but had acknowledged 2');
    await pass(500);
    expect([numbers(), link.covers(live[0]), store.lastCheck(1)]).toEqual([[1, 2, 1, 2], true, undefined]);
  });

  it('is lost with states that the node has deleted, and every closed session is then asked for once', async () => {
    const { start, queue, pass, tower, store, live, used, sessions } = setUp();
    live.push(channelWith({}, { index: 1 }));
    queue(1);
    const link = start();
    await pass();
    tower.sessions.clear();
    used(1, { atTower: 0, channelIndex: 1 });
    for (let i = 0; i < 17; i++) used(1);
    await link.reach();
    expect(store.lastCheck(1)).toMatchObject({ channels: 1, failure: expect.stringContaining('states of 1 of') });
    await pass(10_000);
    expect([link.gaps.lostChannels, sessions.unverified(99), tower.count('delete_session')]).toEqual([2, [], 2]);
    expect(tower.count('create_session')).toBe(3 + 18);
  });
});

describe('a check', () => {
  it('asks for 16 closed sessions in turn, and counts the open channels in them', async () => {
    const { start, used, live, outcome, store, onStatus, open } = setUp();
    for (let index = 1; index <= 18; index++) {
      live.push(channelWith({}, { index }));
      used(1, { channelIndex: index, isOpen: index === 18 });
    }
    const link = start();
    onStatus.mockImplementation(() => store.lastCheck(1));
    const check = await outcome(link.check());
    expect(check).toEqual({ atMs: 1_003_200, channels: 17, failure: undefined });
    expect([onStatus.mock.results.at(-1).value, open()]).toEqual([check, []]);
    expect(await outcome(link.check())).toMatchObject({ channels: 17 });
  });

  it('comes after an hour, and after a day once a session is used', async () => {
    const { start, used, clock, pass, store } = setUp();
    const link = start();
    // The heartbeats of a day would only cost time.
    const heartbeats = vi.spyOn(clock, 'setTimer');
    heartbeats.mockImplementation((ms, run) =>
      ms === 60_000 ? () => {} : VirtualClock.prototype.setTimer.call(clock, ms, run),
    );
    const lastAfter = async (ms) => (await pass(ms), store.lastCheck(1)?.atMs - 1_000_000);
    expect(await lastAfter(HOUR_MS)).toBe(HOUR_MS);
    used(1);
    expect(await lastAfter(24 * HOUR_MS)).toBe(2 * HOUR_MS + 200);
    expect(await lastAfter(2 * HOUR_MS)).toBe(26 * HOUR_MS + 400);
    await link.stop();
  });

  it.each([
    ['is silent', [], 'it has not answered within 10 s', 1],
    ['answers out of turn', [{ type: 'delete_session' }], 'it sent an unexpected delete_session', 1],
    ['has lost it and grants no other', [created(40)], 'it lacks states of 1 of the open channels', 0],
  ])('fails if the tower is asked for a closed session and %s', async (_, replies, failure, kept) => {
    const { start, used, tower, outcome, sessions } = setUp();
    const { id } = used(1);
    tower.replies.create_session = (_message, key) => (tower.sessions.has(key) ? replies : [created(0)]);
    expect((await outcome(start().check())).failure).toContain(failure);
    expect(sessions.all(9).filter((each) => each.id === id)).toHaveLength(kept);
  });

  it('fails if the tower grants no session, and ends when the node stops', async () => {
    const { start, tower, used, outcome, pass, store } = setUp();
    used(1);
    tower.replies.create_session = (_, key) => [tower.sessions.has(key) ? created(60, 1) : created(40)];
    const link = start();
    expect((await outcome(link.check())).failure).toContain('(code 40)');
    const check = link.check();
    await pass(100);
    await link.stop();
    expect([(await check).failure, store.lastCheck(1)]).toEqual(['the node is stopping', undefined]);
  });
});

describe('a revoked state', () => {
  /** Takes a turn in which the channel accepts or refuses a `revoke_and_ack`. */
  function turn({ revoked, live }, { isAccepted = true, isFaulty = false } = {}) {
    const channel = (live[0] = revokingChannel());
    const { htlcs } = channel;
    if (isFaulty) channel.htlcs = undefined;
    revoked.revoking(channel);
    Object.assign(channel, { htlcs, data: { ...channel.data, remoteRevocations: isAccepted ? 4 : 3 } });
    revoked.persist();
    revoked.committed();
  }

  it.each([
    [{}, 1, false],
    [{ isAccepted: false }, 0, false],
    [{ isFaulty: true }, 0, true],
    [{ isFaulty: true, isAccepted: false }, 0, false],
  ])('is queued once, or noted as a gap, only if the channel took the revocation: %j', (how, count, hasGap) => {
    const parts = setUp();
    turn(parts, how);
    parts.live[0].data = { ...parts.live[0].data, remoteRevocations: 4 };
    parts.revoked.persist();
    expect([parts.waiting(), parts.onQueued.mock.calls.length, parts.sessions.hasGap(0)]).toEqual([
      count,
      count,
      hasGap,
    ]);
  });

  it('leaves no trace of a discarded turn', () => {
    const { revoked, waiting, sessions } = setUp();
    const channels = [revokingChannel(), { ...revokingChannel(), htlcs: undefined }];
    for (const channel of channels) revoked.revoking(channel);
    for (const channel of channels) channel.data = { ...channel.data, remoteRevocations: 4 };
    revoked.reset();
    revoked.persist();
    expect([waiting(), sessions.hasGap(0)]).toEqual([0, false]);
  });

  it.each([
    [30_000n, 1],
    [30_001n, 0],
  ])('that gains the peer 30,000 sat is held back by a minimum gain above that: %i', async (minGainSat, count) => {
    const parts = setUp(minGainSat);
    const link = parts.start();
    await parts.pass();
    turn(parts);
    expect([parts.waiting(), link.covers(parts.live[0]), link.status.lag]).toEqual(
      count === 0 ? [0, true, undefined] : [0, false, 'it lacks states that were held back'],
    );
    parts.link = undefined;
    await parts.pass(10);
    expect([parts.waiting(), parts.revoked.hasOverdue, parts.revoked.store.holds(0, 0n)]).toEqual([
      count,
      false,
      count === 0,
    ]);
  });

  it('is released in portions of 256 once the minimum gain is off, and a minute after a failure', async () => {
    const { revoked, waiting, pass, options, onQueued, clock } = setUp();
    for (let i = 0; i < 600; i++) revoked.store.hold(0, stateAt(HIGH, { worthSat: BigInt(-i) }));
    revoked.tidy();
    await pass(10);
    expect([waiting(), onQueued.mock.calls.flat()]).toEqual([256, [HIGH, 7_500, LOW]]);
    vi.spyOn(options.database, 'transaction').mockImplementationOnce(() => {
      throw new Error('disk full');
    });
    await pass(60_009);
    expect(waiting()).toBe(256);
    await pass(1);
    expect(waiting()).toBe(512);
    revoked.stop();
    expect([waiting(), clock.pending]).toEqual([600, 0]);
  });

  it('is deleted with its channel, whether queued or held, and then the tidying rests', async () => {
    const { revoked, queue, pass, clock } = setUp();
    revoked.tidy();
    expect(clock.pending).toBe(0);
    queue(1, HIGH, 7);
    queue(1);
    for (const index of [7, 8]) revoked.store.hold(index, stateAt(HIGH, { worthSat: 1n }));
    revoked.tidy();
    await pass(40);
    expect([[...revoked.store.channels()], clock.pending]).toEqual([[0], 0]);
  });
});
