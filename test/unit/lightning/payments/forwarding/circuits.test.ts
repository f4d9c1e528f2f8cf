import { describe, expect, it, vi } from 'vitest';
import { DEFAULT_PEER_SHARES } from '../../../../../machines/forwarding/peer-share.ts';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { Tasks } from '../../../../../src/common/runtime/tasks.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { Circuits } from '../../../../../src/lightning/payments/forwarding/circuits.ts';
import { acceptedHtlcs } from '../../../../../src/lightning/payments/switch/accepted-htlcs.ts';
import { htlcKey } from '../../../../../src/lightning/payments/switch/htlc-key.ts';
import { fake, fakeRows, fakeTurn, filled, type Fake } from '../../../../harness/fakes.ts';
import { DEFAULT_POLICY } from '../../../../harness/payments/fixtures.ts';

const preimage = filled(9);
const incoming = (id: number) => ({ channelIndex: 1, id: BigInt(id) });
const outgoing = (id: number, channelIndex = 2) => ({ channelIndex, id: BigInt(id) });
const failed = fake({ kind: 'failed', reason: filled(1) });
const fulfilled = fake({ kind: 'fulfilled' });
const requestOf = (id: number, next = {}) =>
  fake({
    channelIndex: 1,
    sharedSecret: filled(3),
    htlc: { id: BigInt(id), amountMsat: 102_000n, cltvExpiry: 700, paymentHash: filled(4) },
    next: { to: 2n, amountMsat: 100_000n, cltvExpiry: 600, onion: filled(id), ...next },
  });

/** HTLCs come over channel 1. The channels 2 and 3 lead to the next node, and each has the id of its index. */
function setUp(slots = 483) {
  const [clock, turn] = [new VirtualClock(1_000), fakeTurn()];
  const channels: Fake[] = ['up', 'next', 'next'].map((peer, at) => ({
    channelIndex: at + 1,
    peer,
    policy: DEFAULT_POLICY,
    olderFees: [],
    isDisabled: false,
    isUsable: true,
  }));
  const world = fake({
    paused: [],
    awaited: [],
    barred: [],
    offered: [],
    mustRejectHtlc: false,
    free: {},
    lacksReserve: [],
  });
  const [done, notices]: [string[], Fake[]] = [[], []];
  const store = fakeRows(({ data }) => htlcKey(data.incoming));
  store.live = () =>
    store.inStates('offering', 'offered', 'waiting', 'held', 'intercepted', 'failing', 'settling', 'stranded');
  store.failedByOutgoingHtlc = (_: number, id: bigint) =>
    store.inStates('failed').find(({ data }: Fake) => data.outgoing.id === id);
  const offers: Fake[] = [];
  const circuits = new Circuits(
    fake({
      clock,
      store,
      peerShares: DEFAULT_PEER_SHARES,
      tasks: new Tasks(clock),
      alarms: { raise: () => {}, clear: () => {} },
      later: (work) => work(),
      publish: (notice) => notices.push(notice),
      onUnexpected: ({ event }) => done.push(`unexpected ${event}`),
      awaitsPeer: (index) => world.awaited.includes(index),
      currentTurn: {
        afterCommit: turn.afterCommit,
        offerHtlc(index: number, offer: Fake) {
          offers.push(offer);
          done.push(`offer ${offer.onionRoutingPacket[0]} to ${index}`);
        },
      },
      upstream: {
        fulfill: ({ id }) => done.push(`fulfill ${id}`),
        fail: ({ id }, _secret, { type }) => done.push(`fail ${id} ${type}`),
        passFailure: ({ id }) => done.push(`pass failure ${id}`),
      },
      maskedFailures: { fail: ({ id }) => done.push(`mask ${id}`) },
      directory: {
        blockHeight: () => 500,
        channels: () => channels,
        byIndex: (index) => channels.find(({ channelIndex }) => channelIndex === index),
        inboundFees: () => [],
        byShortChannelId: (id) => channels[Number(id) - 1],
        toPeer: (peer) => channels.filter((each) => each.peer === peer && each.isUsable),
        peerOf: (index) => channels[index - 1]?.peer,
        hasRouteBlinding: () => true,
        isPaused: (index) => world.paused.includes(index),
        mayForward: (index, forward, _asked, mayWait) =>
          world.lacksReserve.includes(Number(forward.incoming.id))
            ? mayWait === true && 'wait'
            : !world.barred.includes(index),
        mustRejectHtlc: (_index, _htlc, { purpose }) => purpose === 'forward' && world.mustRejectHtlc,
        isCrowdedOut: () => world.isCrowdedOut === true,
        isChainOld: () => world.isChainOld === true,
        lossOf: () => world.loss,
        slotKind: () => 'any',
        slots: (index) => ({ total: slots, free: world.free[index] ?? slots }),
        freeMsat: () => 10n ** 9n,
        channelUpdate: () => filled(0, 0),
        offeredHtlcs: () => world.offered,
      },
    }),
  );
  /** Ends the turn, and returns what has been asked of the channels since the last call. */
  const commit = () => {
    circuits.persist();
    turn.commit();
    return done.splice(0);
  };
  const offer = (id: number, outgoingId = id) => circuits.offered(`forward/1/${id}`, fake({ id: BigInt(outgoingId) }));
  const forwarded = (id: number) => {
    circuits.forward(requestOf(id));
    offer(id);
    commit();
  };
  const told = () => notices.splice(0).map(({ type, forward }) => forward?.state ?? type);
  return { circuits, clock, turn, channels, world, store, notices, offers, commit, offer, forwarded, told };
}

describe('a forward', () => {
  it('is stored and published once for each turn that changes it, and leaves no trace in memory', () => {
    const { circuits, forwarded, commit, told, store, clock } = setUp();
    forwarded(0);
    expect([
      circuits.received(incoming(0), () => undefined),
      commit(),
      told(),
      circuits.incomingOf(outgoing(0))?.cltvExpiry,
    ]).toEqual([true, [], ['offered'], 700]);
    expect([circuits.fulfilled(outgoing(0), preimage), commit()]).toEqual([true, ['fulfill 0']]);
    clock.advance(5);
    expect([circuits.ended(incoming(0), fulfilled), commit(), told()]).toEqual([true, [], ['settling', 'settled']]);
    expect([store.saved, store.rows.get('1/0').finishedAtMs]).toEqual([['offered', 'settling', 'settled'], 1_005]);
    const answers = [
      circuits.received(incoming(0), () => undefined),
      circuits.refused('forward/1/0'),
      circuits.fulfilled(outgoing(0), preimage),
      circuits.failed(outgoing(0), failed),
      circuits.returned(outgoing(0), 'temporary_channel_failure'),
    ];
    expect([answers.includes(true), circuits.live.size, circuits.incomingOf(outgoing(0))?.cltvExpiry]).toEqual([
      false,
      0,
      undefined,
    ]);
  });

  it('tries a parallel channel after a refusal, and fails when all have refused', () => {
    const { circuits, commit } = setUp();
    circuits.forward(requestOf(0));
    expect([circuits.refused('forward/1/0'), circuits.asked().map((each) => each.channelIndex)]).toEqual([true, [3]]);
    circuits.refused('forward/1/0');
    expect([commit(), circuits.asked()]).toEqual([
      ['offer 0 to 2', 'offer 0 to 3', 'fail 0 temporary_channel_failure'],
      [],
    ]);
  });

  it('fails on a refusal after a restart, since its onion is gone, and is not offered again after a late one', () => {
    const { circuits, commit, forwarded } = setUp();
    forwarded(1);
    circuits.refused('forward/1/1');
    circuits.forward(requestOf(0));
    expect(commit()).toEqual(['unexpected htlcRefused', 'offer 0 to 2']);
    circuits.reset();
    circuits.refused('forward/1/0');
    expect(commit()).toEqual(['fail 0 temporary_channel_failure']);
  });

  it.each<Fake[]>([
    [[2], 'offer 0 to 3'],
    [[2, 3], 'fail 0 temporary_channel_failure'],
  ])('keeps out of channels at their limit of risk: %j', (barred, result) => {
    const { circuits, commit, world } = setUp();
    world.barred = barred;
    circuits.forward(requestOf(0));
    expect(commit()).toEqual([result]);
  });

  it('of a discarded turn is forgotten, and the others are as on disk', () => {
    const { circuits, commit, forwarded, offer, turn, store } = setUp();
    forwarded(0);
    for (const id of [1, 2]) circuits.forward(requestOf(id));
    offer(1);
    turn.discard();
    circuits.reset();
    commit();
    expect([
      [...circuits.live.keys()],
      circuits.asked(),
      circuits.incomingOf(outgoing(1))?.cltvExpiry,
      store.saved,
    ]).toEqual([['1/0'], [], undefined, ['offered']]);
    expect([circuits.queue.lanes.of('up', 2, 100_000n).count, circuits.failed(outgoing(0), failed), commit()]).toEqual([
      1,
      true,
      ['pass failure 0'],
    ]);
  });

  it('without an answer finds its HTLC by the onion, or else fails', () => {
    const { circuits, commit, world } = setUp();
    for (const id of [0, 1]) circuits.forward(requestOf(id));
    commit();
    world.offered = [{ id: 8n, onionRoutingPacket: filled(1) }];
    circuits.reconcile();
    expect([commit(), circuits.incomingOf(outgoing(8))?.cltvExpiry]).toEqual([
      ['fail 0 temporary_channel_failure'],
      700,
    ]);
  });

  it('masks its failure at the introduction node, and passes a path key on', () => {
    const { circuits, commit, offer, offers } = setUp();
    circuits.forward({ ...requestOf(0, { pathKey: filled(2, 33) }), introducedOnionHash: filled(5) });
    offer(0);
    circuits.failed(outgoing(0), failed);
    expect([commit(), offers[0].pathKey, 'extraFeeMsat' in offers[0]]).toEqual([
      ['offer 0 to 2', 'mask 0'],
      filled(2, 33),
      false,
    ]);
  });

  it.each<Fake[]>([
    [697, [2], ['fail 0 permanent_channel_failure']],
    [696, [2], []],
    [697, [], []],
    [697, [1, 2], []],
  ])(
    'is given up three blocks before its expiry, if only the outgoing channel is on chain (%i, closed: %j)',
    (height, closed, result) => {
      const { circuits, commit, forwarded, channels } = setUp();
      forwarded(0);
      for (const index of closed) channels[index - 1].isDisabled = true;
      circuits.blockHeight(height);
      circuits.blockHeight(height);
      expect(commit()).toEqual(result);
    },
  );

  it('warns of a possible loss, again after a restart, and withdraws the warning if the outgoing HTLC fails', () => {
    const { circuits, commit, forwarded, told, notices } = setUp();
    forwarded(0);
    circuits.ended(incoming(0), failed);
    commit();
    circuits.repeatWarnings();
    commit();
    circuits.failed(outgoing(0), failed);
    commit();
    expect(notices.filter(({ key }) => key)).toMatchObject([
      { key: 'forward/1/0', isCertain: false },
      {},
      { key: 'forward/1/0' },
    ]);
    expect(told()).toEqual(['offered', 'stranded', 'loss', 'loss', 'failed', 'lossAverted']);
  });

  it('that has failed is a certain loss if a reorg brings its preimage', () => {
    const { circuits, commit, forwarded, told, notices } = setUp();
    forwarded(0);
    circuits.returned(outgoing(0), 'permanent_channel_failure');
    circuits.ended(incoming(0), failed);
    commit();
    expect([circuits.incomingOf(outgoing(0))?.cltvExpiry, circuits.fulfilled(outgoing(0), preimage), commit()]).toEqual(
      [700, true, []],
    );
    expect(notices.at(-1)).toMatchObject({ isCertain: true, amountMsat: 100_000n });
    expect(told()).toEqual(['offered', 'failed', 'lost', 'loss']);
  });

  it('is at risk without its fee, on both channels while it passes, and not once it fails', () => {
    const { circuits, forwarded } = setUp();
    for (const id of [0, 1, 2, 3]) forwarded(id);
    for (const id of [1, 3]) circuits.fulfilled(outgoing(id), preimage);
    circuits.failed(outgoing(2), failed);
    circuits.ended(incoming(3), fulfilled);
    const invoice = fake({ actor: { data: { parts: [{ id: 7n, amountMsat: 5n }] } } });
    const accepted = acceptedHtlcs(circuits.live.values(), [invoice]).map((each) => [
      each.incoming.id,
      each.valueMsat,
      each.outgoing?.id,
    ]);
    expect(accepted).toEqual([
      [0n, 100_000n, 0n],
      [1n, 100_000n, undefined],
      [7n, 5n, undefined],
    ]);
  });

  it('stays at stake while it settles, like the parts of a complete MPP set', () => {
    const { circuits, forwarded } = setUp();
    forwarded(0);
    circuits.fulfilled(outgoing(0), preimage);
    const invoices = ['collecting', 'settled'].map((state) => fake({ actor: { state, data: { parts: [{}] } } }));
    expect(acceptedHtlcs(circuits.live.values(), invoices).map(({ isUndecided }) => isUndecided)).toEqual([
      false,
      true,
      false,
    ]);
  });
});

describe('a forward that has to wait', () => {
  function waiting(reason: string, index = 2) {
    const all = setUp();
    all.channels.pop();
    all.world[reason] = [index];
    if (reason === 'awaited') Object.assign(all.channels[index - 1], { isOffline: true, isUsable: false });
    all.circuits.forward(requestOf(0));
    all.circuits.queue.continuePaused();
    expect([all.commit(), all.circuits.queue.waitsForPause, all.circuits.laneCounts.waiting]).toEqual([[], true, 1]);
    return all;
  }

  it.each<Fake[]>([
    ['paused', 2],
    ['awaited', 2],
    ['awaited', 1],
  ])('goes on when its channel is back (%s: %i)', (reason, index) => {
    const { circuits, commit, world, channels, clock } = waiting(reason, index);
    world[reason] = [];
    channels[index - 1].isUsable = true;
    circuits.queue.continuePaused();
    expect([commit(), circuits.queue.waitsForPause, circuits.laneCounts.waiting, clock.pending]).toEqual([
      ['offer 0 to 2'],
      false,
      0,
      0,
    ]);
  });

  it('waits for 30 seconds at most, and is checked again then', () => {
    const [usual, unwelcome] = [waiting('paused'), waiting('paused')];
    unwelcome.world.mustRejectHtlc = true;
    usual.clock.advance(29_999);
    expect(usual.commit()).toEqual([]);
    usual.clock.advance(1);
    unwelcome.clock.advance(30_000);
    expect([usual.commit(), unwelcome.commit()]).toEqual([['offer 0 to 2'], ['fail 0 temporary_channel_failure']]);
  });

  it('has no timer after a stop', () => {
    const { circuits, clock } = waiting('paused');
    circuits.stop();
    expect([clock.pending, circuits.queue.waitsForPause]).toEqual([0, false]);
  });

  it.each<Fake[]>([
    ['both peers are back', undefined, 100_000n, 'offer 0 to 2'],
    ['the incoming peer is offline', 1, 100_000n, 'fail 0 temporary_channel_failure'],
    ['the outgoing peer is offline', 2, 100_000n, 'fail 0 temporary_channel_failure'],
    ["an LSP's fee was deducted", undefined, 100_001n, 'fail 0 temporary_channel_failure'],
  ])(
    'since a restart withdrew its HTLC is offered again only on the same channel: %s',
    (_, offline, amountMsat, result) => {
      const { circuits, commit, forwarded, world, channels } = setUp();
      forwarded(0);
      circuits.reset();
      world.awaited = [2];
      circuits.received(incoming(0), () => requestOf(0, { amountMsat }));
      circuits.returned(outgoing(0), 'temporary_channel_failure');
      expect([commit(), circuits.incomingOf(outgoing(0))?.cltvExpiry]).toEqual([[], undefined]);
      world.awaited = [];
      if (offline) channels[offline - 1].isOffline = true;
      circuits.queue.continuePaused();
      if (result.startsWith('offer')) circuits.refused('forward/1/0');
      expect(commit()).toEqual([...new Set([result, 'fail 0 temporary_channel_failure'])]);
    },
  );

  it("beyond its peer's share of the slots gets the next free one, and else reports a jam until that is over", () => {
    const { circuits, commit, forwarded, channels, clock, told } = setUp(4);
    channels.pop();
    forwarded(0);
    forwarded(1);
    const ids = [2, 3, 4];
    for (const id of ids) circuits.forward(requestOf(id));
    commit();
    circuits.fulfilled(outgoing(0), preimage);
    const next = commit();
    expect(next).toEqual(['fulfill 0', 'offer 2 to 2']);
    told();
    clock.advance(30_000);
    commit();
    expect([told(), circuits.laneCounts.refused.slots]).toEqual([['failing', 'jam', 'failing', 'jam'], 2]);
    circuits.ended(incoming(3), failed);
    commit();
    clock.advance(60_000);
    expect([told(), circuits.laneCounts]).toMatchObject([['failed'], { heldCount: 2, heldMsat: 200_000n, waiting: 0 }]);
    circuits.failed(outgoing(1), failed);
    commit();
    expect([told(), circuits.laneCounts.heldMsat]).toEqual([['failing'], 100_000n]);
    circuits.refused('forward/1/2');
    commit();
    expect([told(), circuits.queue.lanes.of('up', 2, 100_000n).amountMsat]).toEqual([['failing', 'jamOver'], 0n]);
  });

  it('counts in the share of the channel that it really takes', () => {
    const { circuits, offer } = setUp();
    circuits.forward(requestOf(0));
    circuits.refused('forward/1/0');
    const counts = () => [2, 3].map((index) => circuits.queue.lanes.of('up', index, 100_000n).count);
    expect(counts()).toEqual([0, 1]);
    offer(0);
    circuits.failed(outgoing(0, 3), failed);
    expect(counts()).toEqual([0, 0]);
  });
});

describe('a forward to a full channel, or beyond the fee reserve,', () => {
  const failure = 'fail 0 temporary_channel_failure';
  function blocked(world: object, ids = [0]) {
    const all = setUp();
    all.channels.pop();
    Object.assign(all.world, world);
    for (const id of ids) all.circuits.forward(requestOf(id));
    const nextTurn = () => {
      all.circuits.queue.continuePaused();
      return all.commit();
    };
    return { ...all, nextTurn };
  }

  it.each([{ free: { 2: 0 } }, { lacksReserve: [0, 1] }])(
    'waits, and goes on in order when there is room: %j',
    (given) => {
      const { circuits, world, nextTurn, clock } = blocked(given, [0, 1]);
      expect([nextTurn(), nextTurn(), circuits.laneCounts.waiting]).toEqual([[], [], 2]);
      Object.assign(world, { free: {}, lacksReserve: [] });
      expect([nextTurn(), circuits.queue.waitsForPause, clock.pending]).toEqual([
        ['offer 0 to 2', 'offer 1 to 2'],
        false,
        0,
      ]);
    },
  );

  it('is not overtaken by a later one that waits for less of the fee reserve', () => {
    const { world, nextTurn } = blocked({ lacksReserve: [0, 1] }, [0, 1]);
    world.lacksReserve = [0];
    expect(nextTurn()).toEqual([]);
  });

  it('is not at stake while it waits', () => {
    const { circuits, world, nextTurn } = blocked({ lacksReserve: [0, 1] });
    const accepted = () => acceptedHtlcs(circuits.live.values(), []);
    expect(accepted()).toMatchObject([{ isUndecided: true, acceptedAtMs: 1_000 }]);
    world.lacksReserve = [];
    nextTurn();
    expect(accepted().map(({ isUndecided }) => isUndecided === true)).toEqual([false]);
  });

  it('counts the slots that other forwards have asked for in this turn', () => {
    const { circuits, commit } = blocked({ free: { 2: 2 } }, [0, 1, 2]);
    expect([commit(), circuits.laneCounts.waiting]).toEqual([['offer 0 to 2', 'offer 1 to 2'], 1]);
  });

  it('takes a parallel channel that has a free slot', () => {
    const { circuits, commit, world } = setUp();
    world.free = { 2: 0 };
    circuits.forward(requestOf(0));
    expect(commit()).toEqual(['offer 0 to 3']);
  });

  it('waits for the same channel if a payment of ours has taken the last slot', () => {
    const { circuits, world, nextTurn } = blocked({});
    world.free = { 2: 0 };
    circuits.refused('forward/1/0');
    expect([nextTurn(), circuits.laneCounts.waiting]).toEqual([['offer 0 to 2'], 1]);
    world.free = {};
    expect(nextTurn()).toEqual(['offer 0 to 2']);
  });

  it('fails after 30 seconds without a free slot', () => {
    const { circuits, clock, nextTurn } = blocked({ free: { 2: 0 } });
    clock.advance(29_999);
    expect(nextTurn()).toEqual([]);
    clock.advance(1);
    circuits.refused('forward/1/0');
    expect(nextTurn()).toEqual(['offer 0 to 2', failure]);
  });

  it('fails after 30 seconds without room in the fee reserve', () => {
    const { clock, nextTurn } = blocked({ lacksReserve: [0, 1] });
    clock.advance(29_999);
    expect(nextTurn()).toEqual([]);
    clock.advance(1);
    expect(nextTurn()).toEqual([failure]);
  });
});

describe('a forward to a just-in-time channel', () => {
  const release = { channelIndex: 2, cltvExpiryDelta: 100, extraFeeMsat: 7n };

  function held() {
    const all = setUp();
    const holder = {
      isReserved: (id: bigint) => id === 9n,
      isUnpaid: vi.fn(() => true),
      partHeld: vi.fn(),
      partEnded: vi.fn(),
    };
    all.circuits.held.holder = holder;
    all.circuits.forward(requestOf(0, { to: 9n }));
    expect([all.commit(), holder.partHeld.mock.calls.length]).toEqual([[], 1]);
    return { ...all, holder };
  }

  it('is held only for a reserved id outside a blinded path, for 90 seconds, and no other takes an unpaid channel', () => {
    const { circuits, commit, clock } = held();
    circuits.forward(requestOf(1, { to: 8n }));
    circuits.forward(requestOf(2, { to: 9n, pathKey: filled(2, 33) }));
    circuits.forward(requestOf(3));
    clock.advance(89_999);
    expect(commit()).toEqual([
      'fail 1 unknown_next_peer',
      'fail 2 unknown_next_peer',
      'fail 3 temporary_channel_failure',
    ]);
    clock.advance(1);
    expect([commit(), circuits.held.size]).toEqual([['fail 0 temporary_channel_failure'], 0]);
  });

  it('is released less the opening fee, also after a discarded turn, and its end is reported', () => {
    const { circuits, commit, offers, offer, holder, clock, world } = held();
    world.paused = [2];
    circuits.reset();
    expect(circuits.held.parts().map(({ key }) => key)).toEqual(['1/0']);
    circuits.held.release('1/0', release);
    circuits.held.release('1/0', release);
    offer(0);
    expect([commit(), offers, clock.pending, holder.partEnded.mock.calls]).toMatchObject([
      ['offer 0 to 2'],
      [{ amountMsat: 99_993n, extraFeeMsat: 7n }],
      0,
      [],
    ]);
    circuits.fulfilled(outgoing(0), preimage);
    circuits.ended(incoming(0), fulfilled);
    expect(holder.partEnded.mock.calls).toEqual([[2, true]]);
  });

  it.each(['barred', 'paused'])('fails if a paid channel is %s', (reason) => {
    const { circuits, commit, holder, world } = held();
    world[reason] = [2];
    holder.isUnpaid.mockReturnValue(false);
    circuits.held.release('1/0', release);
    expect([commit(), holder.partEnded.mock.calls]).toEqual([['fail 0 temporary_channel_failure'], [[2, false]]]);
  });

  it('is missing after a restart until its onion is read again', () => {
    const { circuits, clock } = held();
    circuits.live.get('1/0')!.request = undefined;
    expect(circuits.held.parts()).toEqual([]);
    circuits.received(incoming(0), () => requestOf(0, { to: 9n }));
    expect(circuits.held.parts()).toHaveLength(1);
    circuits.stop();
    expect([circuits.held.size, clock.pending]).toEqual([0, 0]);
  });
});

describe('a forward for which a hook is attached', () => {
  function intercepted(htlc = {}, next = {}, given = {}) {
    const parts = setUp();
    const hook = parts.circuits.hook.point.attach();
    const request = requestOf(0, next);
    Object.assign(parts.world, given);
    parts.circuits.forward({ ...request, htlc: { ...request.htlc, paymentHash: sha256(preimage), ...htlc } });
    return { ...parts, hook };
  }
  const refused = ['fail 0 temporary_channel_failure'];

  it.each([
    ['expires in 21 blocks', { cltvExpiry: 521 }, {}, {}, []],
    ['expires in 20 blocks', { cltvExpiry: 520 }, {}, {}, refused],
    ['expires in 2,016 blocks', { cltvExpiry: 2_516 }, {}, {}, []],
    ['expires in 2,017 blocks', { cltvExpiry: 2_517 }, {}, {}, refused],
    ['brings what its onion names', {}, { amountMsat: 102_000n }, {}, []],
    ['brings less than its onion names', {}, { amountMsat: 102_001n }, {}, refused],
    ['has no room in the fee reserve', {}, {}, { isCrowdedOut: true }, refused],
  ])('is shown only if it can be settled safely: one that %s', (_, htlc, next, world, done) => {
    const { hook, commit } = intercepted(htlc, next, world);
    expect(hook.hasUnread).toBe(false);
    expect([commit(), hook.hasUnread]).toEqual([done, done.length === 0]);
  });

  it('counts against the fee reserve with its whole incoming amount, until it is resumed', () => {
    const { circuits, commit } = intercepted({}, { amountMsat: 1_000n });
    const stakes = () => acceptedHtlcs(circuits.live.values(), []).map((each) => [each.valueMsat, each.isUndecided]);
    expect([commit(), stakes()]).toEqual([[], [[102_000n, undefined]]]);
    circuits.hook.decide('1/0', { action: 'settle', preimage });
    expect([commit(), stakes()]).toEqual([['fulfill 0'], [[102_000n, undefined]]]);
  });

  it.each([[{ mustRejectHtlc: true }], [{ barred: [2, 3] }]])('is not resumed past the limits on risk: %o', (limit) => {
    const { circuits, commit, world } = intercepted();
    commit();
    Object.assign(world, limit);
    circuits.hook.decide('1/0', { action: 'resume' });
    expect(commit()).toEqual(refused);
  });

  it('may still wait for its outgoing channel, however long the hook has taken', () => {
    const { circuits, commit, world, clock, told } = intercepted();
    commit();
    clock.advance(60_000);
    world.paused = [2, 3];
    circuits.hook.decide('1/0', { action: 'resume' });
    expect([commit(), told()]).toEqual([[], ['intercepted', 'waiting']]);
  });

  it('is not settled while the node lacks the latest blocks', () => {
    const { circuits, commit } = intercepted({}, {}, { isChainOld: true });
    expect(() => circuits.hook.decide('1/0', { action: 'settle', preimage })).toThrow('lacks the latest blocks');
    expect(commit()).toEqual([]);
  });

  it('is not shown to the next hook while the node lacks the latest blocks, or once its HTLC is lost', () => {
    const { circuits, commit, hook, world, clock } = intercepted();
    commit();
    world.isChainOld = true;
    hook.detach();
    clock.advance(120_000);
    const next = circuits.hook.point.attach();
    expect([commit(), next.hasUnread]).toEqual([[], false]);
    world.isChainOld = false;
    clock.advance(1_000);
    expect([commit(), next.hasUnread]).toEqual([[], true]);
    next.detach();
    world.loss = 'unconfirmed';
    expect(circuits.hook.point.attach().hasUnread).toBe(false);
  });

  it.each([{ isOffline: true }, { isDisabled: true }])(
    'is not resumed after a restart while another channel with the next node could have carried it: %o',
    (state) => {
      const { circuits, commit, channels } = intercepted();
      commit();
      circuits.live.get('1/0')!.request = undefined;
      circuits.received(incoming(0), () => requestOf(0));
      channels[0].isOffline = false;
      Object.assign(channels[2], state);
      circuits.hook.decide('1/0', { action: 'resume' });
      expect(commit()).toEqual(refused);
    },
  );

  it('is held for a just-in-time channel for 90 seconds from its resumption', () => {
    const { circuits, commit, clock } = intercepted({}, { to: 9n });
    circuits.held.holder = fake({ isReserved: () => true, partHeld: () => {} });
    commit();
    clock.advance(100_000);
    circuits.hook.decide('1/0', { action: 'resume' });
    clock.advance(89_999);
    expect([commit(), circuits.held.size]).toEqual([[], 1]);
    clock.advance(1);
    expect(commit()).toEqual(refused);
  });

  it.each([
    ['comes back', 2n, false, ['offer 0 to 2']],
    ['stays offline', 2n, true, refused],
    ['stays offline', 9n, true, refused],
  ])('is resumed after a restart only if its incoming peer %s (to %d)', (_, to, staysOffline, done) => {
    const { circuits, commit, clock, world, channels } = intercepted({}, { to });
    circuits.held.holder = fake({ isReserved: (id: bigint) => id === 9n, isUnpaid: () => false, partHeld: () => {} });
    commit();
    circuits.live.get('1/0')!.request = undefined;
    circuits.received(incoming(0), () => requestOf(0, { to }));
    [world.awaited, channels[0].isOffline] = [[1], true];
    circuits.hook.decide('1/0', { action: 'resume' });
    [world.awaited, channels[0].isOffline] = [[], staysOffline];
    clock.advance(30_000);
    expect(commit()).toEqual(done);
  });

  it('outlasts a discarded turn, and is then resumed without its hook', () => {
    const { circuits, commit, hook, clock } = intercepted();
    commit();
    hook.detach();
    circuits.reset();
    clock.advance(60_000);
    expect(commit()).toEqual(['offer 0 to 2']);
  });
});
