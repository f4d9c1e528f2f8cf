import { describe, expect, it } from 'vitest';
import { Waking } from '../../../../src/lightning/chain/waking.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { channelsOf, drained, fake, fakeChannel, notedLog } from '../../../harness/chain/fakes.ts';
import { SettableClock } from '../../../harness/settable-clock.ts';

/** Returns a node that has begun to read blocks. `done` lists what it has asked of its other parts. */
function starting(all = [fakeChannel({}, { isFunded: true })]) {
  const clock = new SettableClock();
  const done: string[] = [];
  const note = (name: string) => () => void done.push(name);
  const world = { isOld: false, isCurrent: true, isUp: false, isSought: true, peers: [] as object[] };
  const waking = new Waking(
    fake({
      clock,
      chain: { refresh: note('refresh chain') },
      logger: notedLog().logger,
      isChainOld: () => world.isOld,
    }),
    fake({
      channels: channelsOf(all),
      dispatcher: { run: (work: () => void) => (done.push('turn'), work()) },
      feed: { height: 490, checkDeadlines: note('check deadlines') },
      follower: world,
      peers: {
        suspend: note('suspend peers'),
        resume: note('resume peers'),
        isUp: () => world.isUp,
        isSought: () => world.isSought,
        isApart: (id: string) =>
          (world.peers as { nodeId: string; isApart?: boolean }[]).some(
            ({ nodeId, isApart }) => isApart && nodeId === id,
          ),
      },
      discovery: { suspend: note('suspend discovery'), resume: note('resume discovery') },
    }),
  );
  waking.start();
  const sleep = (): void => void (clock.aheadMs += 3_600_000);
  return { waking, clock, done, world, sleep, all };
}

function awake(all?: LiveChannel[]) {
  const node = starting(all);
  node.waking.caughtUp();
  node.clock.advance(30_000);
  node.done.length = 0;
  return node;
}

const stateOf = ({ isChainOld, postponesDeadlines, awaitsPeers }: Waking) => ({
  isChainOld,
  postponesDeadlines,
  awaitsPeers,
});

describe('a node that starts', () => {
  it('reads the blocks, dials its peers, and checks deadlines 30 seconds later', () => {
    const { waking, clock, done } = starting();
    expect(stateOf(waking)).toEqual({ isChainOld: false, postponesDeadlines: true, awaitsPeers: false });
    waking.caughtUp();
    clock.advance(29_999);
    expect([done.splice(0), waking.postponesDeadlines]).toEqual([['resume peers', 'resume discovery'], false]);
    clock.advance(1);
    expect([done, waking.currentHeight()]).toEqual([['turn', 'check deadlines'], 490]);
  });

  it('takes the chain for old until the backend has all blocks, and the node has read them', async () => {
    const { waking, clock, world } = starting();
    world.isOld = true;
    waking.caughtUp();
    expect(await waking.awaitChain()).toBe(false);
    const old = [];
    for (const change of [{}, { isOld: false, isCurrent: false }, { isCurrent: true }]) {
      Object.assign(world, change);
      clock.advance(2_000);
      old.push(waking.isChainOld);
    }
    expect(old).toEqual([true, true, false]);
  });

  it.each([
    ['a funded channel that has not been online', {}, [], true],
    [
      'it too if another peer is unreachable',
      {},
      [
        { nodeId: 'other', isApart: true },
        { nodeId: 'peer', isApart: false },
      ],
      true,
    ],
    ['no channel whose peer is kept apart', {}, [{ nodeId: 'other' }, { nodeId: 'peer', isApart: true }], false],
    ['no channel that has been online', { hasBeenOnline: true }, [], false],
    ['no channel that shuts down', { lifecycle: 'shuttingDown' }, [], false],
    ['no channel that is not funded', { isFunded: false }, [], false],
    ['no unknown channel', { index: 2 }, [], false],
  ])('awaits %s', (_name, members, peers, isAwaited) => {
    const { waking, world } = starting([fakeChannel({}, { isFunded: true, ...members })]);
    world.peers = peers;
    expect(waking.isAwaitedAtStart(1)).toBe(isAwaited);
  });

  it('awaits no channel in that way after its first 30 seconds, or after a sleep', () => {
    const slept = starting();
    slept.sleep();
    expect([awake().waking.isAwaitedAtStart(1), slept.waking.isAwaitedAtStart(1), slept.waking.isChainOld]).toEqual([
      false,
      false,
      true,
    ]);
  });

  it.each([
    ['normal', 1],
    ['failed', 0],
  ])('checks an overdue HTLC of a %s channel after two minutes, though the backend is behind', (lifecycle, checks) => {
    const claimed = {
      details: { id: 0n, direction: 'received', amountMsat: 1_000_000n, cltvExpiry: 500 },
      state: 'SENT_REMOVE_COMMIT',
      removal: { kind: 'fulfilled' },
    };
    const overdue = fakeChannel({}, { lifecycle, htlcs: { rows: () => [claimed] } });
    const { waking, clock, world, done } = starting([fakeChannel(), overdue]);
    world.isOld = true;
    waking.caughtUp();
    clock.advance(120_000);
    expect(done.filter((each) => each === 'check deadlines')).toHaveLength(checks);
  });
});

describe('a node that wakes', () => {
  it('notices that at the first question, disconnects, and names no height', () => {
    const { waking, sleep, done } = awake();
    sleep();
    expect(stateOf(waking)).toEqual({ isChainOld: true, postponesDeadlines: true, awaitsPeers: true });
    expect(done).toEqual(['suspend peers', 'suspend discovery', 'refresh chain']);
    expect(() => waking.currentHeight()).toThrow('lacks the latest blocks');
  });

  it('notices it by itself within ten seconds', () => {
    const { sleep, clock, done } = awake();
    sleep();
    clock.advance(10_000);
    expect(done).toContain('suspend peers');
  });

  it('does not believe an answer of the backend from before the sleep', () => {
    const { waking, sleep, done } = awake();
    sleep();
    waking.caughtUp();
    expect(done).toContain('suspend peers');
    expect(waking.isChainOld).toBe(true);
  });

  it('checks no deadline by a timer from before the sleep', () => {
    const { waking, clock, sleep, done } = starting();
    clock.advance(500);
    waking.caughtUp();
    clock.advance(29_999);
    sleep();
    clock.advance(1);
    expect(done).not.toContain('check deadlines');
  });

  it.each([true, false])('holds payments for 30 seconds for a channel whose peer it dials (%s)', (isSought) => {
    const { waking, sleep, clock, world, all, done } = awake();
    world.isSought = isSought;
    sleep();
    expect([waking.isChainOld, all[0]!.isAwaitedAfterSleep]).toEqual([true, isSought]);
    waking.caughtUp();
    expect(done.slice(-3)).toEqual(['resume peers', 'resume discovery', 'turn']);
    expect(stateOf(waking)).toEqual({ isChainOld: false, postponesDeadlines: true, awaitsPeers: true });
    clock.advance(30_000);
    expect(stateOf(waking)).toEqual({ isChainOld: false, postponesDeadlines: false, awaitsPeers: false });
    expect(all[0]!.isAwaitedAfterSleep).toBe(false);
  });

  it.each([
    ['has no channel', [], false],
    ['has met a peer', [fakeChannel()], true],
  ])('awaits no peer once it has read the blocks, if it %s', (_name, all, isUp) => {
    const { waking, sleep, world } = awake(all);
    world.isUp = isUp;
    sleep();
    expect(waking.awaitsPeers).toBe(true);
    waking.caughtUp();
    expect(waking.awaitsPeers).toBe(false);
  });

  it.each([
    ['until it has read the blocks', 1, (waking: Waking) => waking.caughtUp(), true],
    ['until it stops', 1, (waking: Waking) => waking.stop(), false],
    ['for 30 seconds at most', 120, () => {}, false],
  ])('lets a call wait %s', async (_name, looks, act, answer) => {
    const { waking, sleep, clock } = awake();
    const answers: boolean[] = [];
    sleep();
    void waking.awaitChain().then((each) => answers.push(each));
    act(waking);
    for (let look = 0; look < looks; look++) {
      expect(answers).toEqual([]);
      clock.advance(250);
      await drained();
    }
    expect(answers).toEqual([answer]);
  });

  it('lets no call wait for a backend that falls behind later', async () => {
    const { waking, sleep, clock, world } = awake();
    sleep();
    for (const _ of [1, 2]) waking.caughtUp();
    clock.advance(30_000);
    world.isOld = true;
    expect(await waking.awaitChain()).toBe(false);
  });
});

it('a node that has stopped keeps no timer, and does nothing more', () => {
  const { waking, clock, done } = starting();
  waking.caughtUp();
  waking.stop();
  const reading = starting();
  reading.waking.stop();
  reading.waking.caughtUp();
  expect([clock.pending, done.length, reading.done]).toEqual([0, 2, []]);
});
